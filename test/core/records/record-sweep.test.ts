import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SpaceChecksums } from '../../../src/core/records/record-sweep.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { all } from '../machine/store.ts';

const keys = fc.tuple(fc.constantFrom('a', 'b'), fc.nat(30)).map(([space, number]) => `${space}/${number}`);
const change = fc.record({ key: keys, value: fc.option(fc.nat(9), { nil: undefined }) });
const changes = fc.array(change, { maxLength: 25 });
const packing = { codec: msgpackCodec, openRecordsMax: 3 };

function apply(tree: RecordTree, list: readonly { key: string; value: number | undefined }[]): void {
  for (const { key, value } of list) {
    if (value === undefined) tree.delete(key);
    else tree.put(key, value);
  }
}

/** Computes the checksum of the records in one step, in a freshly built tree. */
function sumOf(records: Iterable<readonly [string, unknown]>): SpaceChecksums | undefined {
  return new RecordTree(records).sweep(msgpackCodec).step(Infinity);
}

test('a sweep covers the records as they were when it started', async () => {
  const step = fc.record({ kept: changes, undone: changes, taken: fc.boolean(), records: fc.nat(20) });
  const sweeps = fc.array(fc.array(step, { maxLength: 6 }), { maxLength: 4 });
  await fc.assert(
    fc.property(changes, sweeps, (first, list) => {
      const tree = new RecordTree([], packing);
      apply(tree, first);
      for (const steps of list) {
        const expected = sumOf(all(tree));
        const sweep = tree.sweep(msgpackCodec);
        let sum: unknown;
        for (const { kept, undone, taken, records } of steps) {
          apply(tree, kept);
          tree.savepoint();
          apply(tree, undone);
          tree.rollback();
          if (taken) tree.takeChanges();
          sum ??= sweep.step(records);
        }
        expect(sum ?? sweep.step(Infinity)).toEqual(expected);
      }
    }),
  );
});

test('a different key, value, space or number of records gives a different checksum', async () => {
  await fc.assert(
    fc.property(changes, keys, fc.nat(9), (list, key, value) => {
      const tree = new RecordTree([], packing);
      apply(tree, list);
      tree.put(key, value);
      const [space = '', inner = ''] = key.split('/');
      const sums = [sumOf(all(tree))];
      for (const [other, held] of [
        [`${space}/x${inner}`, value],
        [`c/${inner}`, value],
        [key, value + 1],
      ] as const) {
        const changed = new RecordTree(all(tree));
        changed.delete(key);
        if (sums.length === 1) sums.push(sumOf(all(changed)));
        changed.put(other, held);
        sums.push(sumOf(all(changed)));
      }
      expect(new Set(sums.map(String)).size).toBe(sums.length);
    }),
  );
});

test('the checksums equal those of the last release, with whose nodes they are compared', () => {
  const records = [
    ['kv/a', [1, 1, 1, new Uint8Array(600).fill(7)]],
    ['kv/b', 'text'],
    ['lock/a', null],
  ] as const;
  expect(sumOf(records)?.map(([space, bytes]) => [space, bytes.join('.')])).toEqual([
    ['kv', '0.0.0.2.60.154.251.26.116.31.211.170'],
    ['lock', '0.0.0.1.214.164.26.58.162.79.143.161'],
  ]);
});

test('a second concurrent sweep is refused', () => {
  const tree = new RecordTree([['a/1', 1]]);
  tree.sweep(msgpackCodec);
  expect(() => tree.sweep(msgpackCodec)).toThrow('one sweep at a time');
});
