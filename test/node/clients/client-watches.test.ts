import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Input } from '../../../src/core/replica/shared/input.ts';
import type { ClientRequestsOptions } from '../../../src/node/clients/client-requests.ts';
import { ClientWatches, SHARED_BYTES_MIN } from '../../../src/node/clients/client-watches.ts';
import type { WatchFrame } from '../../../src/wire/client-frames.ts';
import type { Untyped } from '../../support/untyped.ts';
import { HELLO, MemoryConnection, resultOf } from './memory-connection.ts';

/** A connection that may have two watches. */
async function setUp(refusal?: object) {
  const memory = new MemoryConnection({ bufferedBytesLow: 40_000 });
  onTestFinished(() => void memory.socket.destroy());
  memory.receive(HELLO);
  await setImmediate();
  const { connection } = memory;
  const seen: string[] = [];
  const options = {
    limits: { watchesPerConnectionMax: 2 },
    refusal: () => refusal,
    root: { machines: ['kv', 'other'] },
    onInput: ({ kind }: Input) => seen.push(kind),
  };
  const watches = new ClientWatches(options as unknown as ClientRequestsOptions, memory.sendBudget);
  const push = vi.spyOn(connection, 'push');
  /** Returns the inputs for the replica, or the code with which the watch has ended. */
  const open = (request: number, fields: Partial<WatchFrame> = {}): readonly string[] => {
    push.mockClear();
    watches.open(connection, { kind: 'watch', request, machine: 'kv', key: 'a', ...fields } as WatchFrame);
    return [
      ...seen.splice(0),
      ...push.mock.calls.map(([frame]) => ('code' in frame ? frame.code : frame.kind)),
    ];
  };
  return { connection, watches, open, seen };
}

test('a watch is refused for its reason, and an ended one frees its slot', async () => {
  const { connection, watches, open, seen } = await setUp();
  expect(open(1, { machine: 'unknown' })).toEqual(['UNKNOWN_MACHINE']);
  expect(open(1, { machine: 'other', previous: true })).toEqual(['BAD_REQUEST']);
  expect([open(1, { machine: 'other' }), open(2, { previous: true }), open(3)].flat()).toEqual([
    'watch',
    'watch',
    'WATCH_LIMIT',
  ]);
  expect(() => open(1)).toThrow('open already');
  watches.deliver({ kind: 'ended', watch: 1, code: 'DENIED', message: 'no' }, new Set());
  watches.close(connection, 1);
  expect(open(3)).toEqual(['watch']);
  watches.closeAll(connection);
  expect([seen, [...watches.ids], connection.watches.size]).toEqual([['unwatch', 'unwatch'], [], 0]);
});

test('a node that accepts no requests refuses watches too', async () => {
  const { open } = await setUp({ code: 'SHUTTING_DOWN', message: 'stops' });
  expect(open(1)).toEqual(['SHUTTING_DOWN']);
});

test('the watch of a slow client begins paused', async () => {
  const { connection, open } = await setUp();
  connection.push(resultOf(100_000));
  connection.flush();
  expect(open(1)).toEqual(['watch', 'watch-pause']);
});

test.for([
  [[1, 2, 3], SHARED_BYTES_MIN, ['a shared 1,2', 'b shared 3']],
  [[1, 2, 3], SHARED_BYTES_MIN - 1, ['a 1,2', 'b 3', 'flush a', 'flush b']],
  [[1, 2, 9], SHARED_BYTES_MIN, ['a 1,2', 'flush a']],
  [[1], 0, ['a 1', 'a soon']],
] as const)('for the watches %j, events of %i bytes are sent as %j', async ([ids, bytes, expected]) => {
  const { watches } = await setUp();
  const log: string[] = [];
  const [a, b]: Untyped = ['a', 'b'].map((name) => ({
    name,
    account: name,
    client: {},
    watches: new Map(),
    push: ({ requests }: Untyped) => log.push(`${name} ${requests}`),
    sendEvents: ({ requests }: Untyped) => log.push(`${name} shared ${requests}`),
    flushSoon: () => log.push(`${name} soon`),
  }));
  for (const [at, connection] of [a, a, b].entries())
    watches.open(connection, { kind: 'watch', request: at + 1, machine: 'kv', key: 'a' } as WatchFrame);
  a.account = 'a later caller';
  const events =
    bytes === 0 ? [] : [{ revision: 1, machine: 'kv', kind: 'put', key: '', value: new Uint8Array(bytes) }];
  const touched = new Set<Untyped>();
  watches.deliver({ kind: 'started', watch: 9, fromRevision: 1 }, touched);
  watches.deliver({ kind: 'events', watches: ids, after: 0, revision: 1, events }, touched);
  expect([...log, ...Array.from(touched, ({ name }) => `flush ${name}`)]).toEqual(expected);
  expect(a.recipient).toBe('a');
});
