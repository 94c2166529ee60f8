import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordChunks } from '../../../src/core/records/record-chunks.ts';
import { RecordTable, type Row } from '../../../src/core/records/record-table.ts';
import { sortRows } from '../../../src/core/records/row-sort.ts';
import { allOf } from '../../../src/lib/base/byte-range.ts';
import { hashOfBytes } from '../../../src/lib/base/hash.ts';

const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 4 }),
  fc.array(fc.constantFrom(0, 1, 255), { maxLength: 8 }).map((list) => Uint8Array.from(list)),
);
/** Keys of which many share a prefix, so that some groups are too large for a comparison sort. */
const keys = fc
  .tuple(bytes, fc.uniqueArray(bytes, { maxLength: 300, size: 'max', selector: String }))
  .map(([prefix, list]) => list.map((key) => Uint8Array.from([...prefix, ...key])));

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1');
}

function tableOf(keysOfRows: readonly Uint8Array[]): { readonly table: RecordTable; readonly rows: Row[] } {
  const chunks = new RecordChunks();
  const table = new RecordTable(chunks);
  const rows = keysOfRows.map((key) => {
    const row = table.add(hashOfBytes(key, 0, key.length));
    table.setChunk(row, chunks.storeBytes(allOf(key), allOf(new Uint8Array())), 1);
    return row;
  });
  return { table, rows };
}

/** Sorts the keys with `sortRows`, and returns them as texts. */
function sortedKeys(list: readonly Uint8Array[]): string[] {
  const { table, rows } = tableOf(list);
  const sorted = Int32Array.from(rows);
  sortRows(sorted, table);
  return Array.from(sorted, (row) => textOf(list[rows.indexOf(row)]!));
}

test('rows are sorted by the bytes of their keys', async () => {
  await fc.assert(
    fc.property(keys, (list) => {
      expect(sortedKeys(list)).toEqual(
        list.toSorted((left, right) => Buffer.compare(left, right)).map(textOf),
      );
    }),
  );
});

test('many keys that each have the previous key as a prefix are sorted correctly', () => {
  const list = Array.from({ length: 1000 }, (_, at) => new Uint8Array((at * 7) % 1000));
  expect(sortedKeys(list).map((key) => key.length)).toEqual(Array.from(list.keys()));
});

test('very many keys with the same first bytes are sorted correctly', () => {
  const prefixes = Array.from({ length: 150_000 }, (_, at) =>
    createHash('md5').update(String(at)).digest('base64'),
  );
  const texts = prefixes.flatMap((prefix) => [`${prefix}/b`, `${prefix}/a`]);
  const { table, rows } = tableOf(texts.map((text) => Buffer.from(text)));
  const sorted = Int32Array.from(rows);
  sortRows(sorted, table);
  expect(Array.from(sorted, (row) => table.keyOf(row)).join(' ') === texts.toSorted().join(' ')).toBe(true);
});
