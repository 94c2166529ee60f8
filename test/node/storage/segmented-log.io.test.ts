import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Entry } from '../../../src/core/raft/entry.ts';
import type { LogWrite } from '../../../src/core/raft/log-writer.ts';
import { InvariantError } from '../../../src/lib/base/assert.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import type { LogContents } from '../../../src/node/storage/log-storage.ts';
import { encodeRecords } from '../../../src/node/storage/log/log-records.ts';
import type { DiskCall } from '../../../src/testing/simulation/disk/memory-disk.ts';
import { MemoryDisk } from '../../../src/testing/simulation/disk/memory-disk.ts';
import {
  append,
  codeOf,
  command,
  logOn,
  reopened,
  SEGMENT_BYTES,
  segment,
  threeSegments,
} from './log-fixture.ts';
import { LogModel, nextWrite, seeds } from './log-model.ts';

test('a new log is empty, but a missing log is reported as AMNESIA', () => {
  expect(codeOf(() => logOn(new MemoryDisk(), { create: false }).open())).toContain('AMNESIA');
  const disk = new MemoryDisk();
  const empty = { hardState: { term: 0, vote: undefined }, base: { index: 0, term: 0 }, entries: [] };
  expect(logOn(disk).open()).toStrictEqual(empty);
  expect(reopened(disk)).toStrictEqual(empty);
});

test('all entries can be read back from one or many segments', () => {
  const { contents } = threeSegments();
  expect(contents.hardState).toStrictEqual({ term: 1, vote: 2 });
  expect(contents.entries).toStrictEqual(Array.from({ length: 17 }, (_, at) => command(at + 1)));
});

test('a frame that is larger than a segment gets its own segment', () => {
  const disk = new MemoryDisk();
  const log = logOn(disk);
  log.open();
  append(log, { id: 1, entries: [command(1)] });
  append(log, { id: 2, entries: [command(2, 1, 3 * SEGMENT_BYTES)] });
  append(log, { id: 3, entries: [command(3)] });
  expect(reopened(disk).entries).toStrictEqual([command(1), command(2, 1, 3 * SEGMENT_BYTES), command(3)]);
});

test('the entries of an opened log do not share memory', () => {
  const { contents } = threeSegments();
  for (const { data } of contents.entries) expect(data.buffer.byteLength).toBe(data.length);
});

test('compacted segments are reused, and their number is limited', () => {
  const disk = new MemoryDisk();
  const log = logOn(disk);
  log.open();
  const model = new LogModel();
  for (let id = 1; id <= 300; id++) {
    const write: LogWrite = { id, entries: [command(id)], ...(id > 5 ? { compactTo: id - 5 } : {}) };
    model.apply(write);
    append(log, write);
    while (log.maintain());
    expect(disk.list('/log').length).toBeLessThanOrEqual(5);
  }
  expect(reopened(disk)).toStrictEqual(model.contents());
});

test('segments that were compacted together are reused after a restart, up to a limit', () => {
  const disk = new MemoryDisk();
  const log = logOn(disk);
  log.open();
  for (let index = 1; index <= 40; index++) append(log, { id: index, entries: [command(index)] });
  expect(usedOn(disk)).toStrictEqual([]);
  append(log, { id: 41, entries: [], compactTo: 40 });
  while (log.maintain());
  log.close();
  const used = ['used-1.segment', 'used-2.segment'];
  expect(usedOn(disk)).toStrictEqual(used);
  disk.create('/log/used-3.segment').close();
  const again = logOn(disk);
  again.open();
  expect(usedOn(disk)).toStrictEqual(used);
  for (let index = 41; index <= 52; index++) append(again, { id: index, entries: [command(index)] });
  expect(usedOn(disk)).toStrictEqual([]);
  again.close();
  const { entries } = reopened(disk);
  expect(entries).toStrictEqual(Array.from({ length: 12 }, (_, at) => command(at + 41)));
});

function usedOn(disk: MemoryDisk): readonly string[] {
  return disk.list('/log').filter((name) => name.startsWith('used-'));
}

test.each([
  ['at once', [{ truncateFrom: 3, compactTo: 2, entries: [] }]],
  [
    'later',
    [
      { truncateFrom: 3, entries: [] },
      { compactTo: 2, entries: [] },
    ],
  ],
  [
    'behind new entries',
    [
      { truncateFrom: 3, entries: [command(3, 9)] },
      { compactTo: 2, entries: [] },
    ],
  ],
] as const)(
  "a log that was truncated below its oldest segment's terms and compacted %s can be opened",
  (_, cut) => {
    const disk = new MemoryDisk();
    const log = logOn(disk);
    log.open();
    const model = new LogModel();
    const write = (each: Omit<LogWrite, 'id'>): void => {
      model.apply({ id: 1, ...each });
      append(log, { id: 1, ...each });
    };
    const entries = (count: number, term: number): Entry[] =>
      Array.from({ length: count }, (__, at) => command(model.last.index + 1 + at, term, 4));
    for (let frame = 1; frame <= 13; frame++) {
      const term = 1 + Math.floor(frame / 2);
      write({ hardState: { term, vote: undefined }, entries: entries(1, term) });
    }
    // The third segment starts where four terms are known. It contains the write that truncates the log to before all
    // of them.
    write({ hardState: { term: 9, vote: undefined }, entries: [] });
    for (const each of cut) write(each);
    write({ entries: entries(20, 9) });
    for (let frame = 1; frame <= 8; frame++) write({ entries: entries(1, 9) });
    write({ compactTo: 14, entries: [] });
    while (log.maintain());
    log.close();
    expect(disk.list('/log')[0]).toBe('log-00000003.segment');
    expect(reopened(disk)).toStrictEqual(model.contents());
  },
);

test('after power failures the log contains every acknowledged write, and nothing that was never written', async () => {
  await fc.assert(
    fc.property(seeds, (seed) => {
      const random = new SeededRandom(seed);
      const disk = new MemoryDisk();
      const model = new LogModel();
      let log = logOn(disk, { random });
      log.open();
      for (let id = 1; id <= 60; id++) {
        const batch = Array.from({ length: random.integer(1, 3) }, () => {
          const write = nextWrite(model, id, random);
          model.apply(write);
          return write;
        });
        append(log, ...batch);
        for (let steps = random.integer(0, 3); steps > 0; steps--) log.maintain();
        if (!random.chance(0.15)) continue;
        disk.crash(random);
        log = logOn(disk, { random });
        expect(log.open()).toStrictEqual(model.contents());
      }
    }),
    { numRuns: 40, examples: [[1969955940]] },
  );
});

test('a power failure loses no acknowledged write, and leaves the last write complete or absent', async () => {
  await fc.assert(
    fc.property(seeds, (seed) => {
      const random = new SeededRandom(seed);
      const dies = new Error('power cut');
      let callsLeft = random.integer(0, 150);
      let during: DiskCall['kind'] | undefined;
      const disk = new MemoryDisk({
        fault: (call) => {
          if (callsLeft-- > 0) return undefined;
          during ??= call.kind;
          throw dies;
        },
      });
      const acknowledged = new LogModel();
      let proposed = acknowledged.copy();
      try {
        const log = logOn(disk, { random });
        log.open();
        for (let id = 1; id <= 100; id++) {
          const write = nextWrite(acknowledged, id, random);
          proposed.apply(write);
          append(log, write);
          acknowledged.apply(write);
          proposed = acknowledged.copy();
          log.maintain();
        }
      } catch (error) {
        if (!(error instanceof StoreError && error.cause === dies)) throw error;
      }
      callsLeft = Number.POSITIVE_INFINITY;
      // The process crashes and reads what is still in the page cache. Then the power fails, twice.
      if (random.chance(0.5)) checkRecovered(reopened(disk), acknowledged, proposed);
      const before = random.chance(0.5) ? reopened(disk) : undefined;
      disk.crash(random);
      const after = reopened(disk);
      checkRecovered(after, acknowledged, proposed);
      if (before !== undefined) expect(after).toStrictEqual(before);
      disk.crash(random);
      expect(reopened(disk)).toStrictEqual(after);
    }),
    { numRuns: 300 },
  );
});

function checkRecovered(contents: LogContents, acknowledged: LogModel, proposed: LogModel): void {
  const isProposed = contents.entries.length === proposed.entries.length;
  const options = [acknowledged.contents(), proposed.contents()];
  expect(isProposed ? options.toReversed() : options).toContainEqual(contents);
}

test.each(['EIO', 'ENOSPC'] as const)(
  'after %s from fdatasync the log accepts no more writes, and loses nothing',
  (code) => {
    let failing = false;
    const disk = new MemoryDisk({ fault: ({ kind }) => (failing && kind === 'sync' ? code : undefined) });
    const log = logOn(disk);
    log.open();
    append(log, { id: 1, entries: [command(1)] });
    failing = true;
    const expected = code === 'EIO' ? 'DISK_FAILED' : 'DISK_FULL';
    expect(codeOf(() => append(log, { id: 2, entries: [command(2)] }))).toContain(expected);
    failing = false;
    expect(codeOf(() => append(log, { id: 2, entries: [command(2)] }))).toContain(expected);
    const { entries } = reopened(disk);
    expect([[command(1)], [command(1), command(2)]]).toContainEqual(entries);
    disk.crash(new SeededRandom(1));
    expect(reopened(disk).entries).toStrictEqual(entries);
  },
);

test('with a full disk the log continues until its reserved space is used up', () => {
  let full = false;
  const disk = new MemoryDisk({
    fault: ({ kind }) => (full && kind === 'create' ? 'ENOSPC' : undefined),
  });
  const log = logOn(disk);
  log.open();
  full = true;
  expect(log.maintain()).toBe(true);
  expect(log.maintain()).toBe(false);
  for (let index = 1; index <= 6; index++) append(log, { id: index, entries: [command(index)] });
  const next = encodeRecords({ id: 7, entries: [command(7)] });
  const large = encodeRecords({ id: 7, entries: [command(7, 1, 2 * SEGMENT_BYTES)] });
  for (let times = 0; times < 3; times++) {
    expect(log.append([next])).toBe('full');
    expect(log.append([large])).toBe('full');
    expect(reopened(disk.copy()).entries.length).toBe(6);
  }
  full = false;
  expect(log.append([next])).toBe('written');
  log.seal();
  expect(reopened(disk).entries.length).toBe(7);
});

test('a log can retain one preallocated file, or none to leave space for the state', () => {
  const disk = new MemoryDisk();
  const log = logOn(disk);
  log.open();
  for (let id = 1; id <= 60; id++) {
    append(log, { id, entries: [command(id)], ...(id > 5 ? { compactTo: id - 5 } : {}) });
    while (log.maintain());
  }
  const others = (): number => disk.list('/log').filter((name) => /^(used-|spare)/.test(name)).length;
  expect(others()).toBeGreaterThan(1);
  log.setPreallocation('one');
  expect(others()).toBe(1);
  log.setPreallocation('none');
  while (log.maintain());
  expect(others()).toBe(0);
  log.setPreallocation('one');
  while (log.maintain());
  expect(others()).toBe(1);
  append(log, { id: 61, entries: [command(61)] });
  expect(reopened(disk).entries.at(-1)).toStrictEqual(command(61));
});

test('a log that cannot create another file reports low space, and later a full disk', () => {
  let full = false;
  const disk = new MemoryDisk({ fault: ({ kind }) => (full && kind === 'create' ? 'ENOSPC' : undefined) });
  const log = logOn(disk, { segmentBytes: 64 * SEGMENT_BYTES });
  log.open();
  full = true;
  log.maintain();
  const levels = new Set<string>();
  for (let id = 1; log.append([encodeRecords({ id, entries: [command(id)] })]) === 'written'; id++) {
    levels.add(log.diskLevel);
  }
  expect([...levels]).toEqual(['low', 'full']);
});

/** Encodes a write whose entry fills more than half of a segment. */
function half(id: number): Uint8Array {
  return encodeRecords({ id, entries: [command(id, 1, SEGMENT_BYTES / 2)] });
}

test('a long log leaves disk space to the state until it can be compacted', () => {
  let free = Infinity;
  const disk = new MemoryDisk({ free: () => free });
  const log = logOn(disk);
  log.open();
  for (let id = 1; id <= 3; id++) expect(log.append([half(id)])).toBe('written');
  free = 3 * SEGMENT_BYTES;
  log.maintain();
  expect([log.append([half(4)]), log.diskLevel]).toEqual(['full', 'low']);
  expect(log.append([half(4)], [], { willShorten: true })).toBe('written');
  expect(log.append([half(5)])).toBe('full');
  append(log, { id: 5, entries: [], compactTo: 4 });
  while (log.maintain());
  expect(log.append([half(5)])).toBe('written');
});

test('a node that starts on a full disk removes its preallocated files, and can vote', () => {
  let free = Infinity;
  const disk = new MemoryDisk({ free: () => free });
  const before = logOn(disk);
  before.open();
  for (let index = 1; index <= 40; index++) append(before, { id: index, entries: [command(index)] });
  while (before.maintain());
  before.close();
  const spares = (): number => disk.list('/log').filter((name) => /^(used-|spare)/.test(name)).length;
  expect(spares()).toBeGreaterThan(0);
  free = 0;
  const log = logOn(disk);
  log.open();
  expect(spares()).toBe(0);
  const vote = encodeRecords({
    id: 1,
    hardState: { term: 2, vote: 1 },
    entries: [command(41, 1, SEGMENT_BYTES / 2)],
  });
  expect(log.append([vote])).toBe('written');
});

test('a write that contradicts the log is rejected as a violated invariant', () => {
  const wrong: readonly LogWrite[] = [
    { id: 3, entries: [command(4)] },
    { id: 3, entries: [command(3, 1)] },
    { id: 3, hardState: { term: 1, vote: 1 }, entries: [] },
    { id: 3, hardState: { term: 2, vote: 2 }, entries: [] },
    { id: 3, truncateFrom: 1, entries: [] },
    { id: 3, compactTo: 3, entries: [] },
  ];
  for (const write of wrong) {
    const disk = new MemoryDisk();
    const log = logOn(disk);
    log.open();
    append(log, {
      id: 1,
      hardState: { term: 2, vote: 1 },
      entries: [command(1, 2), command(2, 2)],
      compactTo: 1,
    });
    expect(() => append(log, write)).toThrow(InvariantError);
    expect(reopened(disk).entries).toStrictEqual([command(2, 2)]);
  }
});

test('a segment of a later release is rejected, not repaired', () => {
  const { disk } = threeSegments();
  const file = disk.open(segment(1));
  const bytes = new Uint8Array(512);
  file.read(bytes, 0);
  bytes[4] = 3;
  new DataView(bytes.buffer).setUint32(508, crc32(bytes.subarray(0, 508)), true);
  file.write(bytes, 0);
  expect(codeOf(() => reopened(disk))).toContain('DIRECTORY_MISMATCH');
});
