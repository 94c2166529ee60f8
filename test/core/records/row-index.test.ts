import { expect, test } from 'vitest';
import { RecordMemory } from '../../../src/core/records/record-memory.ts';
import { homeOf, nextSlot, RowIndex } from '../../../src/core/records/row-index.ts';

test.each([
  ['even', 700_000, (row: number) => Math.imul(row, 0x9e3779b1)],
  ['all in one shard', 250_000, (row: number) => Math.imul(row, 0x9e3779b1) & 0x3ffff],
])(
  'rows are found while the index splits and merges its shards, with hashes that are %s',
  (_, rows, hashOf) => {
    const memory = new RecordMemory();
    const index = new RowIndex(memory);
    const emptyBytes = memory.bytes;
    const has = (row: number): boolean => {
      const slots = index.shardOf(hashOf(row));
      for (let slot = homeOf(hashOf(row), slots); slots[slot] !== 0; slot = nextSlot(slot, slots))
        if (slots[slot] === row + 1) return true;
      return false;
    };
    const found = (): number => Array.from({ length: rows }, (_, row) => row).filter(has).length;
    for (let row = 0; row < rows; row++) index.add(hashOf(row), row);
    expect(found()).toBe(rows);
    for (let row = 0; row < rows; row++) if (row % 5 > 0) index.remove(hashOf(row), row);
    expect(found()).toBe(rows / 5);
    for (let row = 0; row < rows; row += 5) index.remove(hashOf(row), row);
    expect(memory.bytes).toBe(emptyBytes);
  },
);
