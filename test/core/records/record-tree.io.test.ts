import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { prefixEnd, type RecordChange, type RecordEntry } from '../../../src/core/records/records.ts';
import { sizeOf } from '../../../src/core/records/size-of.ts';
import { copyOf } from '../../../src/lib/base/byte-range.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { all, reload } from '../machine/store.ts';

const inner = fc.oneof(
  fc.string({ unit: fc.constantFrom('a', '/', '\u0000', '\u00ff'), maxLength: 4 }),
  fc.nat(400).map((number) => `k${number}`),
);
/** Keys in spaces whose names share a prefix, with characters that sort before and after the slash. */
const keys = fc.tuple(fc.constantFrom('a', 'a-b', 'a0', 'k'), inner).map(([name, key]) => `${name}/${key}`);
const bounds = fc.oneof(keys, inner, fc.constantFrom('', 'a', 'a/', 'a-', 'a0/', 'a00', 'z'));
const values = fc.oneof(
  fc.integer(),
  fc.uint8Array({ maxLength: 5 }),
  fc.constant(null),
  fc.record({ a: fc.nat() }),
);
const change = fc.record({ key: keys, value: fc.option(values, { nil: undefined }), isSized: fc.boolean() });
const changes = fc.array(change, { maxLength: 200 });

function applyTo(
  tree: RecordTree,
  map: Map<string, unknown>,
  list: readonly { key: string; value: unknown; isSized: boolean }[],
): void {
  for (const { key, value, isSized } of list) {
    if (value === undefined) {
      expect(tree.delete(key)).toBe(map.delete(key));
    } else {
      if (isSized) putSized(tree, key, value);
      else tree.put(key, value);
      map.set(key, value);
    }
  }
}

function putSized(tree: RecordTree, key: string, value: unknown): void {
  const slash = key.indexOf('/');
  tree.space(key.slice(0, slash)).putSized(key.slice(slash + 1), value, sizeOf(value));
}

function sorted(map: ReadonlyMap<string, unknown>): RecordEntry<unknown>[] {
  return [...map].sort(([left], [right]) => (left < right ? -1 : 1));
}

test('a range returns the same records as a sorted array', async () => {
  const options = fc.record({ limit: fc.option(fc.nat(20), { nil: undefined }), reverse: fc.boolean() });
  await fc.assert(
    fc.property(
      changes,
      bounds,
      fc.option(bounds, { nil: undefined }),
      options,
      (list, from, to, { limit, reverse }) => {
        const tree = new RecordTree();
        const map = new Map<string, unknown>();
        applyTo(tree, map, list);
        const between = sorted(map).filter(([key]) => key >= from && (to === undefined || key < to));
        const expected = (reverse ? between.reverse() : between).slice(0, limit);
        const found = [...tree.range(from, to, limit === undefined ? { reverse } : { limit, reverse })];
        expect(found).toEqual(expected);
        for (const key of map.keys()) expect(tree.get(key)).toBe(map.get(key));
        expect(tree.size).toBe(map.size);
      },
    ),
  );
});

test('a rollback undoes every change since the savepoint', async () => {
  await fc.assert(
    fc.property(changes, changes, changes, (before, undone, after) => {
      const tree = new RecordTree();
      const map = new Map<string, unknown>();
      applyTo(tree, map, before);
      const was = all(tree);
      const bytes = tree.bytes;
      tree.savepoint();
      applyTo(tree, new Map(map), undone);
      tree.rollback();
      expect(all(tree)).toEqual(was);
      expect(tree.bytes).toBe(bytes);
      tree.savepoint();
      applyTo(tree, map, after);
      tree.release();
      expect(all(tree)).toEqual(sorted(map));
    }),
  );
});

test('the taken changes reproduce the tree elsewhere, and exclude changes that were rolled back', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(changes, changes), { maxLength: 5 }), (rounds) => {
      const tree = new RecordTree();
      const copy = new RecordTree();
      for (const [kept, undone] of rounds) {
        applyTo(tree, new Map(all(tree)), kept);
        tree.savepoint();
        applyTo(tree, new Map(all(tree)), undone);
        tree.rollback();
        const taken = [...tree.takeChanges()];
        expect(new Set(taken.map(({ key }) => key)).size).toBe(taken.length);
        for (const { key, value } of taken) {
          if (value === undefined) expect(copy.delete(key)).toBe(true);
          else copy.put(key, value);
        }
        expect(all(copy)).toEqual(all(tree));
        expect(copy.bytes).toBe(tree.bytes);
        expect([...tree.takeChanges()]).toEqual([]);
      }
    }),
  );
});

test('a view does not change while the tree changes', async () => {
  await fc.assert(
    fc.property(fc.array(changes, { maxLength: 6 }), (rounds) => {
      const tree = new RecordTree();
      const kept = rounds.map((list) => {
        const seen = { view: tree.view(), records: all(tree), bytes: tree.bytes };
        applyTo(tree, new Map(all(tree)), list);
        return seen;
      });
      for (const { view, records, bytes } of kept) {
        expect([...view.range('', undefined)]).toEqual(records);
        expect(view.size).toBe(records.length);
        expect(view.bytes).toBe(bytes);
        for (const [key, value] of records) expect(view.get(key)).toBe(value);
      }
    }),
  );
});

test('an iteration over a view continues correctly while the tree changes', () => {
  const tree = new RecordTree(Array.from({ length: 5000 }, (_, at) => [`k/${10_000 + at}`, at] as const));
  const walk = tree.view().range<number>('', undefined)[Symbol.iterator]();
  for (let at = 0; at < 5000; at++) {
    expect(walk.next().value).toEqual([`k/${10_000 + at}`, at]);
    tree.delete(`k/${10_000 + ((at * 7919) % 5000)}`);
    tree.put(`k/${10_000 + at}x`, at);
  }
  expect(walk.next().done).toBe(true);
});

test('the size of a tree is the same after encoding and decoding all records', async () => {
  await fc.assert(
    fc.property(changes, (list) => {
      const tree = new RecordTree();
      applyTo(tree, new Map(), list);
      const again = new RecordTree(reload(all(tree)));
      expect(again.bytes).toBe(tree.bytes);
      expect(all(again)).toEqual(all(tree));
      expect([...again.takeChanges()]).toEqual([]);
      for (const [key] of all(tree)) tree.delete(key);
      expect(tree.bytes).toBe(0);
    }),
  );
});

test("a state machine's space contains exactly the records under its name", async () => {
  await fc.assert(
    fc.property(
      changes,
      keys,
      fc.option(keys, { nil: undefined }),
      fc.boolean(),
      (list, from, to, reverse) => {
        const tree = new RecordTree([
          ['kv-/', 1],
          ['kv./', 2],
          ['kv0/', 3],
        ]);
        const space = tree.space('kv');
        const map = new Map<string, unknown>();
        for (const { key, value } of list) {
          if (value === undefined) {
            expect(space.delete(key)).toBe(map.delete(key));
          } else {
            space.put(key, value);
            map.set(key, value);
          }
        }
        const between = sorted(map).filter(([key]) => key >= from && (to === undefined || key < to));
        expect([...space.range(from, to, { reverse })]).toEqual(reverse ? between.reverse() : between);
        expect([...space.range('', undefined)]).toEqual(sorted(map));
        expect([...tree.view().space('kv').range('', undefined)]).toEqual(sorted(map));
        expect(tree.size).toBe(map.size + 3);
      },
    ),
  );
});

test('a value that would not survive a round trip through the disk is rejected', () => {
  const tree = new RecordTree();
  const deep: unknown[] = [];
  let inner = deep;
  for (let level = 0; level < 100; level++) {
    const next: unknown[] = [];
    inner.push(next);
    inner = next;
  }
  const fields = JSON.parse('{"__proto__": 1}') as unknown;
  const wrong = [
    undefined,
    { a: undefined },
    [undefined],
    1n,
    new Date(0),
    new Map(),
    '\ud800',
    deep,
    fields,
    Symbol.iterator,
    (): number => 1,
  ];
  for (const value of wrong) expect(() => tree.put('k/', value)).toThrow(/a record or result/);
  expect(() => tree.space('kv').put('\u0100', 1)).toThrow(/above one byte/);
  expect(tree.size).toBe(0);
  expect(tree.bytes).toBe(0);
  expect([...tree.takeChanges()]).toEqual([]);
});

test('prefixEnd returns the first string after all strings with the prefix', () => {
  expect(prefixEnd('a')).toBe('b');
  expect(prefixEnd('a\u00ff')).toBe('b');
  expect(prefixEnd('')).toBeUndefined();
  expect(prefixEnd('\u00ff\u00ff')).toBeUndefined();
});

test('a large space stays sorted through many changes', () => {
  const tree = new RecordTree();
  const space = tree.space('kv');
  const expected = new Map<string, unknown>();
  const random = new SeededRandom(7);
  for (let step = 0; step < 60_000; step++) {
    const key = `k${random.integer(0, 30_000)}`;
    if (random.integer(0, 3) === 0) {
      expect(space.delete(key)).toBe(expected.delete(key));
    } else {
      space.put(key, step);
      expected.set(key, step);
    }
    if (step % 20_000 === 19_999) expect([...space.range('', undefined)]).toEqual(sorted(expected));
  }
  expect(space.size).toBe(expected.size);
  expect([...tree.view().space('kv').range('', undefined)]).toEqual(sorted(expected));
});

test('packed records behave like unpacked ones in every operation', async () => {
  const openRecordsMax = fc.integer({ min: 1, max: 6 });
  const rounds = fc.array(fc.tuple(changes, changes, fc.array(keys, { maxLength: 20 }), fc.boolean()), {
    maxLength: 5,
  });
  await fc.assert(
    fc.property(openRecordsMax, rounds, (max, list) => {
      const packed = new RecordTree([], { codec: msgpackCodec, openRecordsMax: max });
      const plain = new RecordTree();
      const stored = new RecordTree();
      const views = [];
      const taken: RecordChange[] = [];
      for (const [kept, undone, read, storesNow] of list) {
        for (const tree of [packed, plain]) {
          applyTo(tree, new Map(all(tree)), kept);
          tree.savepoint();
          applyTo(tree, new Map(all(tree)), undone);
          tree.rollback();
        }
        for (const key of read) expect(packed.get(key)).toEqual(plain.get(key));
        expect(all(packed)).toEqual(all(plain));
        expect([packed.size, packed.bytes]).toEqual([plain.size, plain.bytes]);
        const view = packed.view();
        views.push({ view, records: all(plain), encoded: [...view.encoded('', msgpackCodec)] });
        taken.push(...packed.takeChanges());
        plain.takeChanges();
        // A storage may read the bytes before or after the records have changed again.
        for (const change of storesNow ? taken.splice(0) : taken.splice(0, taken.length / 2)) {
          if (change.value === undefined) stored.delete(change.key);
          else stored.put(change.key, msgpackCodec.decode(copyOf(change.encoded(msgpackCodec))));
        }
        if (storesNow) expect(all(stored)).toEqual(all(plain));
      }
      for (const { view, records, encoded } of views) {
        expect([...view.range('', undefined)]).toEqual(records);
        for (const list of [encoded, [...view.encoded('', msgpackCodec)]]) {
          expect(list.map(([key, bytes]) => [key, msgpackCodec.decode(bytes)])).toEqual(records);
        }
        view.close();
        if (records.length > 0) expect(() => [...view.range('', undefined)]).toThrow('closed');
      }
    }),
  );
});

test('a record is decoded only when it is read', () => {
  const tree = new RecordTree([], { codec: msgpackCodec, openRecordsMax: 2 });
  const space = tree.space('a');
  const value = { text: 'x' };
  const decode = vi.spyOn(msgpackCodec, 'decode');
  tree.put('a/k', value);
  tree.put('a/k', value);
  const [change] = tree.takeChanges();
  expect([...copyOf(change!.encoded(msgpackCodec))]).toEqual([...msgpackCodec.encode(value)]);
  tree.put('a/k', value);
  expect([space.delete('k'), space.bytesOf('k')]).toEqual([true, 0]);
  expect(decode).not.toHaveBeenCalled();
  expect(change?.value).toEqual(value);
  decode.mockRestore();
});

test('the most recently read records are decoded only once', () => {
  const tree = new RecordTree([], { codec: msgpackCodec, openRecordsMax: 2 });
  const keys = ['a/1', 'a/2', 'a/3', 'a/4'];
  for (const key of keys) tree.put(key, [key]);
  const decode = vi.spyOn(msgpackCodec, 'decode');
  for (let round = 0; round < 3; round++) {
    for (const key of ['a/1', 'a/2', 'a/1']) expect(tree.get(key)).toEqual([key]);
  }
  expect(decode).toHaveBeenCalledTimes(2);
  for (const key of [...keys, ...keys]) expect(tree.get(key)).toEqual([key]);
  tree.put('a/1', ['new']);
  expect(tree.get('a/1')).toEqual(['new']);
  decode.mockRestore();
});

test('a record that is too large for the arena is not copied', () => {
  const tree = new RecordTree([], { codec: msgpackCodec, openRecordsMax: 2 });
  const value = new Uint8Array(20_000);
  tree.put('a/k', value);
  expect(tree.space('a').get('k')).toBe(value);
});

test('a long list of short parts is held encoded, and reads the same', () => {
  const tree = new RecordTree([], { codec: msgpackCodec, openRecordsMax: 10 });
  const list = Array.from({ length: 3000 }, (_, at) => ['put', `key ${at}`, Uint8Array.of(at)]);
  const long = [new Uint8Array(100_000)];
  for (const [key, value] of Object.entries({ list, long }))
    tree.space('a').putSized(key, value, sizeOf(value));
  const view = tree.view();
  const changes = tree.takeChanges();
  const [ofList, ofLong] = [...changes];
  const packed = ofList?.packed;
  expect(packed).toStrictEqual(msgpackCodec.encode(list));
  expect(ofLong?.packed).toBeUndefined();
  expect(ofList?.value).toStrictEqual(list);
  changes.close();
  const ofSpace = tree.space('a').view();
  expect(new Map(ofSpace.encoded('', msgpackCodec)).get('list')?.[0]).toBe(packed);
  ofSpace.close();
  tree.put('a/list', null);
  expect(view.get('a/list')).toStrictEqual(list);
  expect(tree.get('a/long')).toStrictEqual(long);
  view.close();
});

test('a record that is written and then loaded is not duplicated', () => {
  const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 2 });
  tree.put('a/k', 1);
  tree.load('a/k', msgpackCodec.encode(2), 9, 1);
  tree.track();
  expect([tree.size, tree.get('a/k'), all(tree)]).toEqual([1, 2, [['a/k', 2]]]);
});

function changedKeys(tree: RecordTree): string[] {
  return Array.from(tree.takeChanges(), ({ key }) => key).toSorted();
}

test('a tree that is loaded from storage is equal, and tracks later changes', async () => {
  await fc.assert(
    fc.property(changes, changes, (before, after) => {
      const plain = new RecordTree();
      const loaded = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 2 });
      applyTo(plain, new Map(), before);
      for (const { key, value, bytes, stamp } of plain.takeChanges()) {
        loaded.load(key, msgpackCodec.encode(value), bytes, stamp);
      }
      loaded.track();
      expect([all(loaded), loaded.size, loaded.bytes]).toEqual([all(plain), plain.size, plain.bytes]);
      for (const tree of [plain, loaded]) applyTo(tree, new Map(all(tree)), after);
      expect(all(loaded)).toEqual(all(plain));
      expect(changedKeys(loaded)).toEqual(changedKeys(plain));
    }),
  );
});

test('the first items of an array can be read from packed, cached and large records', () => {
  const tree = new RecordTree([], { codec: msgpackCodec, openRecordsMax: 2 });
  const records = { packed: 100, open: 100, large: 20_000 };
  for (const [key, length] of Object.entries(records)) tree.put(`a/${key}`, [1, key, new Uint8Array(length)]);
  for (const key of ['open', 'large', 'open']) tree.get(`a/${key}`);
  for (const key of Object.keys(records)) expect(tree.head(`a/${key}`, 2)).toEqual([1, key]);
  expect(tree.head('a/none', 2)).toBeUndefined();
  for (const length of [100, 20_000]) {
    tree.put('a/bytes', new Uint8Array(length));
    expect(() => tree.head('a/bytes', 2)).toThrow(new TypeError('only an array has first items'));
  }
});
