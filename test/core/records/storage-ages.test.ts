import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { allOf, copyOf } from '../../../src/lib/base/byte-range.ts';
import { hashOf } from '../../../src/lib/base/hash.ts';
import { LARGE_BYTES_MIN } from '../../../src/lib/base/large-bytes.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { all } from '../machine/store.ts';

const packing = { codec: msgpackCodec, openRecordsMax: 4 };
const keys = fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.nat(20)).map(([space, key]) => `${space}/${key}`);
const values = fc.oneof(fc.nat(9), fc.uint8Array({ maxLength: 300 }));
const changes = fc.array(fc.record({ key: keys, value: fc.option(values, { nil: undefined }) }), {
  maxLength: 12,
});

interface Written {
  readonly batch: number;
  readonly key: string;
  readonly encoded: Uint8Array | undefined;
  readonly bytes: number;
  readonly stamp: number;
}

/** An append-only storage that deletes what the ages allow it to. */
class AppendOnlyStorage {
  written: Written[] = [];
  #batch = 0;
  /** Number of the first batch in each age. */
  #ages: number[] = [1];

  take(tree: RecordTree): void {
    const taken = tree.takeForStorage(++this.#batch);
    if (taken.endsAge === true) {
      this.#ages.shift();
      this.written = this.written.filter(({ batch }) => batch >= this.#ages[0]!);
    }
    if (taken.beginsAge === true) this.#ages.push(this.#batch);
    for (const change of taken) {
      const { key, bytes, stamp } = change;
      const encoded = stamp === 0 ? undefined : copyOf(change.encoded(msgpackCodec));
      this.written.push({ batch: this.#batch, key, encoded, bytes, stamp });
    }
  }

  read(): RecordTree {
    const tree = RecordTree.untracked(packing);
    tree.expectAges(this.#ages.length);
    for (const { batch, key, encoded = new Uint8Array(), bytes, stamp } of this.written.toReversed()) {
      const age = this.#ages.findLastIndex((first) => first <= batch);
      tree.loads(age, bytes < LARGE_BYTES_MIN ? key.length + encoded.length : 0);
      const rest = allOf(Buffer.from(key.slice(2), 'latin1'));
      tree
        .space(key.slice(0, 1))
        .persistence.loadEarlier(rest, allOf(encoded), bytes, stamp, hashOf(key.slice(2)));
    }
    tree.track();
    return tree;
  }
}

test('the ages in use contain all current records, also after restarts', async () => {
  const batch = fc.record({ list: changes, restarts: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(batch, { maxLength: 40 }), (batches) => {
      const storage = new AppendOnlyStorage();
      let tree = storage.read();
      for (const { list, restarts } of batches) {
        for (const { key, value } of list) {
          if (value === undefined) tree.delete(key);
          else tree.put(key, value);
        }
        storage.take(tree);
        const read = storage.read();
        expect(all(read)).toEqual(all(tree));
        expect(read.bytes).toBe(tree.bytes);
        if (restarts) tree = read;
      }
    }),
  );
});

test('the stored records never take more than a few times the space of the live records', () => {
  const storage = new AppendOnlyStorage();
  const tree = storage.read();
  const records = 1000;
  for (let key = 0; key < records; key++) tree.put(`a/${key}`, new Uint8Array(100));
  storage.take(tree);
  for (let times = 0; times < 2000; times++) {
    for (let key = 0; key < 10; key++)
      tree.put(`a/${(times * 7 + key * 131) % records}`, new Uint8Array(100));
    storage.take(tree);
    expect(storage.written.length).toBeLessThan(3.5 * records);
  }
  expect(all(storage.read())).toEqual(all(tree));
});

test('if all records change in rotation, none is rewritten', () => {
  const storage = new AppendOnlyStorage();
  const tree = storage.read();
  const records = 1000;
  let puts = 0;
  for (let times = 0; times < 300; times++) {
    for (let key = 0; key < 50; key++) tree.put(`a/${puts++ % records}`, new Uint8Array(100));
    const before = storage.written.length;
    storage.take(tree);
    expect(storage.written.length).toBeLessThanOrEqual(before + 50);
  }
  expect(storage.written.length).toBeLessThan(3 * records);
});

test('changes of large records rarely cause other records to be rewritten', () => {
  const storage = new AppendOnlyStorage();
  const tree = storage.read();
  for (let key = 0; key < 1000; key++) tree.put(`a/${key}`, new Uint8Array(100));
  storage.take(tree);
  const before = storage.written.length;
  for (let times = 0; times < 50; times++) {
    tree.put('b/large', new Uint8Array(LARGE_BYTES_MIN));
    storage.take(tree);
  }
  expect(storage.written.length - before).toBeLessThan(150);
});

test('on a low disk, deleting a third of the records frees a third of the storage, if an age fits the disk', () => {
  const storage = new AppendOnlyStorage();
  const tree = storage.read();
  for (let key = 0; key < 300; key++) {
    tree.put(`a/${key}`, new Uint8Array(100));
    if (key % 10 === 9) storage.take(tree);
  }
  for (let key = 0; key < 300; key += 3) tree.delete(`a/${key}`);
  const collect = (isLow: boolean, freeBytes: number): number => {
    tree.ages.adjust({ isLow, freeBytes, deletedBytesMin: 100 });
    do storage.take(tree);
    while (tree.ages.isCollecting);
    return storage.written.length;
  };
  expect([collect(false, 1e6), collect(true, 0), collect(true, 1e6)]).toEqual([400, 400, 200]);
  expect(all(storage.read())).toEqual(all(tree));
});

test('on any disk, deleting most of a large store starts a full collection', () => {
  const tree = new RecordTree([], packing);
  const collects = (): boolean => {
    tree.takeForStorage(1).close();
    tree.ages.adjust({ isLow: false, freeBytes: Infinity, deletedBytesMin: 0 });
    return tree.ages.isCollecting;
  };
  for (let key = 0; key < 10_000; key++) tree.put(`a/${key}`, new Uint8Array(15_000));
  expect(collects()).toBe(false);
  for (let key = 0; key < 4_900; key++) tree.delete(`a/${key}`);
  expect(collects()).toBe(false);
  for (let key = 4_900; key < 5_100; key++) tree.delete(`a/${key}`);
  expect(collects()).toBe(true);
});

test('a record that compaction moves behind the scan for the oldest age is still rewritten', () => {
  const storage = new AppendOnlyStorage();
  const tree = storage.read();
  for (let key = 0; key < 1000; key++) tree.put(`a/${key}`, key);
  storage.take(tree);
  for (let key = 0; key < 1000; key++) if (key % 10 > 0) tree.delete(`a/${key}`);
  tree.put('b/1', 0);
  storage.take(tree);
  storage.take(tree);
  for (let times = 0; times < 100; times++) {
    tree.put('b/1', new Uint8Array(100));
    storage.take(tree);
    for (let tick = 0; tick < 5; tick++) tree.compact();
  }
  expect(tree.space('a').table.rows).toBe(100);
  expect(all(storage.read())).toEqual(all(tree));
});
