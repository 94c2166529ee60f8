import { expect, test } from 'vitest';
import { eventBytes, frameBatches } from '../../../src/node/clients/frame-batches.ts';
import type { ServerFrame } from '../../../src/wire/frames.ts';

const results = (count: number, bytes: number): readonly ServerFrame[] =>
  Array.from({ length: count }, (_, at) => ({
    kind: 'result',
    request: at + 1,
    result: new Uint8Array(bytes),
    revision: 0,
    index: 0,
    staleMs: undefined,
  }));

const sizes = (frames: readonly ServerFrame[], batchBytesMax: number, batchFramesMax: number): number[] => {
  const batches = [...frameBatches(frames, { batchBytesMax, batchFramesMax })];
  expect(batches.flat()).toEqual(frames);
  return batches.map((batch) => batch.length);
};

test('a batch has at most the given number of frames, in order', () => {
  expect(sizes(results(10, 1), 1_000_000, 4)).toEqual([4, 4, 2]);
  expect(sizes(results(8, 1), 1_000_000, 4)).toEqual([4, 4]);
  expect(sizes([], 1_000_000, 4)).toEqual([]);
});

test('a batch has at most the given number of bytes, unless a single frame is larger', () => {
  expect(sizes(results(5, 400), 1_000, 64)).toEqual([2, 2, 1]);
  expect(sizes([...results(1, 1), ...results(1, 5_000), ...results(1, 1)], 1_000, 64)).toEqual([1, 1, 1]);
});

test('the size of events counts keys, texts and bytes at any depth, and 8 bytes for everything else', () => {
  const values = [null, 1, 'abc', new Uint8Array(3), ['abc', 1], { list: [], text: 'abc' }];
  const events = values.map((value) => ({ revision: 1, machine: 'kv', kind: 'put', key: 'a', value }));
  expect(events.map((event) => eventBytes([event]) - 1)).toEqual([8, 8, 3, 3, 19, 19]);
  const frames = [
    { kind: 'pong' },
    { kind: 'watch-events', requests: [1, 2], after: 0, revision: 1, events },
  ] as const;
  const bytes = 2 * 64 + 2 * 8 + eventBytes(events);
  expect([sizes(frames, bytes, 9), sizes(frames, bytes - 1, 9)]).toEqual([[2], [1, 1]]);
});
