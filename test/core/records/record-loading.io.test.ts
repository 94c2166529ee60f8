import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { DeferredReleases } from '../../../src/core/records/deferred-releases.ts';
import { RecordChunks } from '../../../src/core/records/record-chunks.ts';
import { RecordPacker } from '../../../src/core/records/record-packer.ts';
import { RecordSpace } from '../../../src/core/records/record-space.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { sizeOf } from '../../../src/core/records/size-of.ts';
import { binaryBytes, byteOrder } from '../../../src/lib/base/binary-string.ts';
import type { ByteRange } from '../../../src/lib/base/byte-range.ts';
import { hashOf } from '../../../src/lib/base/hash.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';

interface Loaded {
  readonly value: unknown;
  readonly bytes: number;
  readonly stamp: number;
}

const keys = fc.oneof(
  fc.nat(80).map((number) => `k${number}`),
  fc.string({ unit: fc.constantFrom('a', '/', '\u0000', '\u00ff'), maxLength: 4 }),
);
/** Arbitrary values. The last kind is too large to be packed. */
const values = fc.oneof(
  { weight: 5, arbitrary: fc.integer() },
  { weight: 3, arbitrary: fc.uint8Array({ maxLength: 40 }) },
  { weight: 1, arbitrary: fc.nat(9).map((digit) => `${digit}`.repeat(17_000)) },
);
const loads = fc.array(fc.tuple(keys, fc.option(values, { nil: undefined })), {
  maxLength: 300,
  size: 'max',
});
const kinds = fc.constantFrom('load', 'load', 'load', 'put', 'delete', 'get', 'range');
const steps = fc.array(fc.tuple(kinds, keys, values), { maxLength: 150, size: 'max' });
const openRecordsMax = fc.integer({ min: 1, max: 5 });

/** Passes the bytes as part of a larger array, and overwrites them afterwards. */
function lend<T>(lent: Uint8Array, use: (range: ByteRange) => T): T {
  const bytes = new Uint8Array(lent.length + 7).fill(0xc1);
  bytes.set(lent, 3);
  const result = use({ bytes, from: 3, to: 3 + lent.length });
  bytes.fill(0xc1);
  return result;
}

function load(space: RecordSpace, key: string, { value, bytes, stamp }: Loaded): void {
  lend(binaryBytes(key)!, (keyBytes) =>
    lend(msgpackCodec.encode(value), (encoded) => space.persistence.load(keyBytes, encoded, bytes, stamp)),
  );
}

/** Loads a record as an earlier change; with the stamp 0, as a deletion. */
function loadEarlier(space: RecordSpace, key: string, { value, bytes, stamp }: Loaded): boolean {
  const stored = stamp === 0 ? new Uint8Array() : msgpackCodec.encode(value);
  return lend(binaryBytes(key)!, (keyBytes) =>
    lend(stored, (encoded) => space.persistence.loadEarlier(keyBytes, encoded, bytes, stamp, hashOf(key))),
  );
}

/** Record that is loaded at a step. */
function loadedAt(step: number, value: unknown): Loaded {
  return { value, bytes: sizeOf(value), stamp: 1000 + step };
}

function sorted(model: ReadonlyMap<string, Loaded>): (readonly [string, unknown])[] {
  return Array.from(model, ([key, { value }]) => [key, value] as const).toSorted(([left], [right]) =>
    byteOrder(left, right),
  );
}

function expectEqual(tree: RecordTree, model: ReadonlyMap<string, Loaded>): void {
  const space = tree.space('a');
  let bytes = 0;
  for (const [key, loaded] of model) {
    bytes += 2 + key.length + loaded.bytes;
    expect([space.stampOf(key), space.bytesOf(key)]).toEqual([loaded.stamp, loaded.bytes]);
  }
  expect([tree.size, tree.bytes]).toEqual([model.size, bytes]);
  expect([...space.range('', undefined)]).toEqual(sorted(model));
  expect([...space.range('', undefined, { reverse: true })]).toEqual(sorted(model).reverse());
  for (const [key, { value }] of model) expect(space.get(key)).toEqual(value);
}

/** Checks that puts and deletes are reported as changes of the loaded records. */
function expectChanges(
  tree: RecordTree,
  model: Map<string, Loaded>,
  list: readonly (readonly [string, unknown])[],
): void {
  expect([...tree.takeChanges(1)]).toEqual([]);
  const before = new Map(model);
  const space = tree.space('a');
  for (const [step, [key, value]] of list.entries()) {
    if (value === undefined) {
      expect(space.delete(key)).toBe(model.delete(key));
    } else {
      space.put(key, value);
      model.set(key, loadedAt(step, value));
    }
  }
  const seen = new Set<string>();
  for (const { key, value, stamp, stampBefore } of tree.takeChanges(2)) {
    const inner = key.slice(2);
    seen.add(inner);
    expect(stampBefore).toBe(before.get(inner)?.stamp ?? 0);
    const now = model.get(inner);
    expect(value).toEqual(now?.value);
    if (now !== undefined) model.set(inner, { ...now, stamp });
  }
  for (const key of new Set([...before.keys(), ...model.keys()])) {
    expect(seen.has(key)).toBe(before.get(key) !== model.get(key));
  }
  expectEqual(tree, model);
}

test('records may be loaded in any order, and the last value of each key wins', async () => {
  await fc.assert(
    fc.property(openRecordsMax, loads, loads, (max, list, after) => {
      const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: max });
      const model = new Map<string, Loaded>();
      for (const [step, [key, value]] of list.entries()) {
        const loaded = loadedAt(step, value ?? 0);
        load(tree.space('a'), key, loaded);
        model.set(key, loaded);
      }
      tree.track();
      expectEqual(tree, model);
      expectChanges(tree, model, after.slice(0, 50));
    }),
    { numRuns: 50 },
  );
});

test('records may be loaded in reverse, and the first value of each key wins', async () => {
  await fc.assert(
    fc.property(openRecordsMax, loads, loads, (max, list, after) => {
      const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: max });
      const model = new Map<string, Loaded>();
      const seen = new Set<string>();
      for (const [step, [key, value]] of list.entries()) {
        const loaded = value === undefined ? { value, bytes: 0, stamp: 0 } : loadedAt(step, value);
        const isNew = !seen.has(key) && value !== undefined;
        expect(loadEarlier(tree.space('a'), key, loaded)).toBe(isNew);
        if (isNew) model.set(key, loaded);
        seen.add(key);
      }
      tree.endLoading();
      for (const key of seen) expect(tree.space('a').get(key)).toEqual(model.get(key)?.value);
      expect(tree.stampOf('a/never')).toBe(0);
      tree.track();
      expectEqual(tree, model);
      expectChanges(tree, model, after.slice(0, 50));
    }),
    { numRuns: 100 },
  );
});

/**
 * Applies a step before change tracking starts. A put gives a new record the oldest stamp, and leaves the stamp of an
 * existing record unchanged.
 */
function applyStep(
  space: RecordSpace,
  model: Map<string, Loaded>,
  kind: string,
  key: string,
  loaded: Loaded,
): void {
  if (kind === 'load') {
    load(space, key, loaded);
    model.set(key, loaded);
  } else if (kind === 'put') {
    space.put(key, loaded.value);
    model.set(key, { ...loaded, stamp: model.get(key)?.stamp ?? 1 });
  } else if (kind === 'delete') {
    expect(space.delete(key)).toBe(model.delete(key));
  } else if (kind === 'get') {
    expect(space.get(key)).toEqual(model.get(key)?.value);
  } else {
    expect([...space.keys('', undefined)]).toEqual(sorted(model).map(([found]) => found));
  }
}

test('records can be loaded, read and written together before changes are tracked', async () => {
  await fc.assert(
    fc.property(openRecordsMax, steps, loads, (max, list, after) => {
      const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: max });
      const model = new Map<string, Loaded>();
      for (const [step, [kind, key, value]] of list.entries()) {
        applyStep(tree.space('a'), model, kind, key, loadedAt(step, value));
      }
      tree.track();
      expectEqual(tree, model);
      expectChanges(tree, model, after.slice(0, 50));
    }),
    { numRuns: 100 },
  );
});

test('many records that are loaded in random order become sorted', () => {
  const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 5 });
  const model = new Map<string, Loaded>();
  for (let at = 0; at < 5000; at++) {
    const key = `k/${(at * 7919) % 5000}`;
    model.set(key, loadedAt(at, at));
    load(tree.space('a'), key, loadedAt(at, at));
  }
  tree.track();
  expectEqual(tree, model);
});

test('deleting loaded records releases all their memory', async () => {
  await fc.assert(
    fc.property(loads, (list) => {
      const chunks = new RecordChunks();
      const stored = [vi.spyOn(chunks, 'store'), vi.spyOn(chunks, 'storeBytes')];
      const release = vi.spyOn(chunks, 'release');
      const journal = {
        bytes: 0,
        tracked: false,
        changes: 0,
        changedBytes: 0,
        extraBytes: 0,
        largeBytes: 0,
        readWork: 0,
        writeWork: 0,
        heldBytes: 0,
        coldBytes: 0,
        coldEncodedBytes: 0,
        records: 0,
        age: 0,
        expected: 0,
        undo: undefined,
        limits: undefined,
        dropsByteOrderMarks: false,
        chunks,
        packer: new RecordPacker({ codec: msgpackCodec, openRecordsMax: 2 }, chunks),
        deferred: new DeferredReleases((chunk) => chunks.release(chunk)),
      };
      const space = new RecordSpace('a', journal);
      for (const [step, [key, value]] of list.entries()) load(space, key, loadedAt(step, value ?? 0));
      for (const [key] of list) space.delete(key);
      const chunkCount = stored.reduce((sum, { mock }) => sum + mock.calls.length, 0);
      expect(release).toHaveBeenCalledTimes(chunkCount);
      expect([space.size, journal.bytes, [...space.keys('', undefined)]]).toEqual([0, 0, []]);
    }),
    { numRuns: 30 },
  );
});

test('records cannot be loaded once changes are tracked', () => {
  const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 2 });
  const space = tree.space('a');
  load(space, 'k', loadedAt(0, 1));
  tree.track();
  expect(() => load(space, 'k', loadedAt(1, 2))).toThrow('no change');
  expect(() => loadEarlier(space, 'l', loadedAt(1, 2))).toThrow('no change');
  expect(space.get('k')).toBe(1);
});
