import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { RecordChanges } from '../../../src/core/records/records.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { freeBuffers } from '../../../src/lib/process/free-buffers.ts';
import { cases } from '../../support/cases.ts';

const PACKING = { codec: msgpackCodec, openRecordsMax: 8, freeBuffers };
/** Ticks after which the compaction of these small trees has ended. */
const TICKS = 60;

function compact(tree: RecordTree, ticks = TICKS): void {
  for (let tick = 0; tick < ticks; tick++) tree.compact();
}

function valuesOf(changes: RecordChanges): Map<string, unknown> {
  return new Map(Array.from(changes, ({ key, value }) => [key, value]));
}

test('whatever is inserted and deleted, memory returns to 1.5 times the records, each with 100 bytes for the tables', async () => {
  const phase = fc.record({
    bytes: fc.oneof(fc.nat(40), fc.nat(1_000), fc.nat(20_000)),
    totalBytes: fc.nat(6_000_000),
    keptPercent: fc.oneof(fc.nat(5), fc.nat(100)),
  });
  await fc.assert(
    fc.property(fc.array(phase, { minLength: 1, maxLength: 4 }), fc.nat(), (phases, seed) => {
      const [tree, random] = [new RecordTree([], PACKING), new SeededRandom(seed)];
      const live = new Map<string, number>();
      let next = 0;
      for (const { bytes, totalBytes, keptPercent } of phases) {
        for (let left = totalBytes; left > 0; left -= bytes + 200) {
          const [key, length] = [`a/${next++}`, bytes + random.integer(0, 15)];
          tree.put(key, new Uint8Array(length).fill(length));
          live.set(key, length);
        }
        tree.takeChanges().close();
        for (const key of live.keys())
          if (!random.chance(keptPercent / 100)) {
            live.delete(key);
            tree.delete(key);
          }
        tree.takeChanges().close();
        compact(tree);
        const liveBytes = [...live].reduce((sum, [key, length]) => sum + key.length + length + 100, 0);
        // Each slot size in use may keep a page of 128 KiB, and a phase uses at most three.
        expect(tree.memoryBytes).toBeLessThan(1.5 * liveBytes + 3 * 128 * 1024 * phases.length + 64 * 1024);
      }
      const isIntact = ([key, length]: [string, number]): boolean => {
        const value = tree.get<Uint8Array>(key)!;
        return value.length === length && (length === 0 || value.at(-1) === length % 256);
      };
      expect([tree.size, [...live].every(isIntact)]).toEqual([live.size, true]);
    }),
    { numRuns: cases(30) },
  );
});

test('compaction changes nothing that a read, view, sweep, batch of changes or purge sees', async () => {
  const step = fc.record({
    from: fc.nat(300),
    count: fc.nat(300),
    stride: fc.integer({ min: 1, max: 3 }),
    length: fc.option(fc.constantFrom(0, 200, 20_000), { nil: undefined, freq: 2 }),
    opens: fc.constantFrom('nothing', 'nothing', 'view', 'sweep', 'batch', 'purge'),
    ticks: fc.constantFrom(0, 24, 25, TICKS),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 10 }), (steps) => {
      const tree = new RecordTree([], PACKING);
      const [model, stored] = [new Map<string, string>(), new Map<string, unknown>()];
      const store = (changes: RecordChanges): void => {
        for (const [key, value] of valuesOf(changes))
          if (value === undefined) stored.delete(key);
          else stored.set(key, value);
      };
      const flush = (): void => {
        const changes = tree.takeChanges();
        store(changes);
        changes.close();
      };
      for (const [at, { from, count, stride, length, opens, ticks }] of steps.entries()) {
        const check = open(opens, tree, new Map(model), { store, flush });
        for (let number = from; number < from + count; number += stride) {
          const key = `a/${number}`;
          const value =
            length === undefined || (length > 200 && number % 50 > 0)
              ? undefined
              : `${at} ${number}`.padEnd(length);
          if (value === undefined) expect(tree.delete(key)).toBe(model.delete(key));
          else tree.put(key, model.set(key, value).get(key));
          tree.get(`a/${number >> 1}`);
        }
        if (opens === 'sweep' || opens === 'view') flush();
        compact(tree, ticks);
        check();
        expect([...tree.range('', undefined)]).toEqual([...model].sort(([a], [b]) => (a < b ? -1 : 1)));
        expect([...model.keys()].map((key) => tree.get(key))).toEqual([...model.values()]);
      }
      flush();
      expect(stored).toEqual(model);
    }),
    { numRuns: cases(450) },
  );
});

/** Starts to read the tree in one way. Returns the function that checks the result after further changes. */
function open(
  kind: string,
  tree: RecordTree,
  records: ReadonlyMap<string, string>,
  storage: { store(changes: RecordChanges): void; flush(): void },
): () => void {
  if (kind === 'view') {
    const view = tree.view();
    return () => {
      expect(new Map(view.range('', undefined))).toEqual(records);
      view.close();
    };
  }
  if (kind === 'sweep') {
    const sweep = tree.sweep(msgpackCodec);
    const early = sweep.step(records.size >> 1);
    const expected = new RecordTree(records).sweep(msgpackCodec).step(Infinity);
    return () => expect(early ?? sweep.step(Infinity)).toEqual(expected);
  }
  if (kind === 'nothing') return () => undefined;
  if (kind === 'purge') storage.flush();
  const changes = kind === 'purge' ? tree.takeStored()! : tree.takeChanges();
  return () => {
    const all = [...changes];
    if (kind === 'batch') storage.store(all);
    else expect([changes.length, all.length, valuesOf(all)]).toEqual([records.size, records.size, records]);
    changes.close();
  };
}

test('a discarded tree frees its records once its batches are closed, and fails its views', () => {
  const tree = new RecordTree([], PACKING);
  for (let key = 0; key < 5_000; key++) tree.put(`a/${key}`, 'x'.repeat(1_000));
  const [space, view, changes] = [tree.space('a'), tree.view(), tree.takeChanges()];
  const page = space.packedRange('4999')!.bytes;
  const backup = view.encoded('', msgpackCodec);
  backup.next();
  tree.discard();
  expect(valuesOf(changes).get('a/4999')).toHaveLength(1_000);
  changes.close();
  expect([page.length, space.get('1'), space.count('', undefined)]).toEqual([0, undefined, 0]);
  expect(tree.memoryBytes).toBe(0);
  expect(() => backup.next()).toThrow(expect.objectContaining({ code: 'TOO_BUSY' }));
  view.close();
});
