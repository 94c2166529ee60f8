import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordChunks } from '../../../src/core/records/record-chunks.ts';
import { NO_ROW, RecordTable, type Row } from '../../../src/core/records/record-table.ts';
import { binaryBytes, byteOrder } from '../../../src/lib/base/binary-string.ts';
import { allOf } from '../../../src/lib/base/byte-range.ts';
import { hashOf } from '../../../src/lib/base/hash.ts';

const NO_VALUE = new Uint8Array();
const keys = fc.oneof(fc.nat(60).map(String), fc.string({ maxLength: 3 }));
const steps = fc.array(fc.tuple(fc.constantFrom('add', 'unlink', 'free'), keys), { maxLength: 400 });

test('a key is found until it is removed', async () => {
  await fc.assert(
    fc.property(steps, (list) => {
      const chunks = new RecordChunks();
      const table = new RecordTable(chunks);
      const rows = new Map<string, Row>();
      let number = 0;
      for (const [kind, key] of list) {
        const row = rows.get(key);
        expect(table.find(key)).toBe(row ?? NO_ROW);
        expect(table.findBytes(allOf(binaryBytes(key)!), hashOf(key))).toBe(row ?? NO_ROW);
        if (kind === 'add' && row === undefined) {
          const added = table.add(hashOf(key));
          expect([...rows.values()]).not.toContain(added);
          expect([table.isThere(added), table.bytesOf(added), table.stampOf(added)]).toEqual([false, 0, 0]);
          table.setChunk(added, chunks.store(key, NO_VALUE), ++number);
          table.stamp(added, 2 * number);
          if (number % 3 === 0) table.hold(added, key);
          rows.set(key, added);
        } else if (kind !== 'add' && row !== undefined) {
          table.unlink(row);
          expect(table.keyOf(row)).toBe(key);
          table.letGo(row);
          if (kind === 'free') table.free(row);
          rows.delete(key);
        }
      }
      for (const [key, row] of rows) {
        expect([table.find(key), table.keyOf(row)]).toEqual([row, key]);
        const bytes = table.bytesOf(row);
        expect([table.isThere(row), table.stampOf(row)]).toEqual([true, 2 * bytes]);
        expect(table.valueOf(row)).toBe(bytes % 3 === 0 ? key : undefined);
        expect(table.isPacked(row)).toBe(bytes % 3 !== 0);
        expect(table.hashOf(row)).toBe(hashOf(key));
        for (const [other, otherRow] of rows) {
          expect(Math.sign(table.compare(row, otherRow))).toBe(byteOrder(key, other));
          expect(Math.sign(table.compareKey(row, other))).toBe(byteOrder(key, other));
        }
      }
    }),
  );
});

test('an unused row cannot be read', () => {
  const chunks = new RecordChunks();
  const table = new RecordTable(chunks);
  const row = table.add(hashOf('gone'));
  table.setChunk(row, chunks.store('gone', NO_VALUE), 1);
  table.unlink(row);
  table.free(row);
  for (const none of [row, 1_000_000]) {
    expect(() => table.keyOf(none)).toThrow('a row that is read was not freed');
    expect(table.isThere(none)).toBe(false);
  }
});
