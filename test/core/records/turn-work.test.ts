import { expect, test } from 'vitest';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { allOf } from '../../../src/lib/base/byte-range.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';

/** Above the number of rows that a storage's garbage collection scans at once. */
const RECORDS = 270_000;

/** Returns the largest work of a call, by kind: words that are allocated or rehashed, and rows that are visited. */
function largestWork(records: number): Record<string, number> {
  const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 1 });
  const space = tree.space('a');
  const { table } = space;
  const largest: Record<string, number> = {};
  let work = 0;
  const allocateWords = table.memory.allocateWords.bind(table.memory);
  table.memory.allocateWords = (length) => ((work += length), allocateWords(length));
  for (const name of ['isLive', 'isDue', 'isFree', 'sweep'] as const) {
    const visit = table[name].bind(table);
    table[name] = (row: number, age?: number) => (work++, visit(row, age ?? 0));
  }
  const turn = <T>(kind: string, run: () => T): T => {
    work = 0;
    const result = run();
    largest[kind] = Math.max(largest[kind] ?? 0, work);
    return result;
  };

  // The oldest generation of the storage holds only garbage.
  tree.expectAges(2);
  tree.loads(0, 1e12);
  tree.loads(1, 0);
  // Loading skips the sorted index, whose B+ tree has its own tests.
  const [key, value] = [new Uint8Array(4), allOf(msgpackCodec.encode(1))];
  for (let number = 0; number < records; number++) {
    new DataView(key.buffer).setUint32(0, number);
    turn('insert', () => space.persistence.load(allOf(key), value, 8, 1));
  }
  turn('garbage collection', () => tree.takeForStorage(3).close());
  const stored = turn('erasure', () => tree.takeStored()!);
  turn('erasure', () => stored[Symbol.iterator]().next());
  stored.close();
  turn('audit', () => tree.sweep(msgpackCodec).step(512));
  return largest;
}

test('the work of the largest turn is the same for twice as many records', () => {
  const [small, large] = [largestWork(RECORDS), largestWork(2 * RECORDS)];
  expect(Object.keys(small).filter((kind) => small[kind]! > 0)).toEqual([
    'insert',
    'garbage collection',
    'erasure',
    'audit',
  ]);
  expect(large).toEqual(small);
});
