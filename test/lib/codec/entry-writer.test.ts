import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BufferPool } from '../../../src/lib/base/buffer-pool.ts';
import { allOf } from '../../../src/lib/base/byte-range.ts';
import type { EntryList } from '../../../src/lib/base/codec.ts';
import { MsgpackCodec, msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';

const NAMES = { key: 'key', value: 'value', numbers: ['created', 'changed', 'version'] } as const;

interface Entry {
  readonly key: string;
  readonly value: Uint8Array;
  readonly created: number;
  readonly changed: number;
  readonly version: number;
}

const numbers = fc.oneof(
  fc.nat(300),
  fc.nat(),
  fc.maxSafeNat(),
  fc.constantFrom(0x7f, 0x80, 0xffff, 2 ** 32),
  fc.constant(-1),
);
const binary = fc
  .uint8Array({ maxLength: 300, size: 'max' })
  .map((bytes) => Buffer.from(bytes).toString('latin1'));
const ascii = fc.string({ unit: 'binary-ascii', maxLength: 40, size: 'max' });
const entries: fc.Arbitrary<readonly Entry[]> = fc.array(
  fc.record({
    key: fc.oneof({ weight: 5, arbitrary: ascii }, binary),
    value: fc.oneof(
      { weight: 9, arbitrary: fc.uint8Array({ maxLength: 400, size: 'max' }) },
      fc.constant(new Uint8Array(70_000)),
    ),
    created: numbers,
    changed: numbers,
    version: numbers,
  }),
  { maxLength: 40, size: 'max' },
);

/** Adds an entry as a store holds it: an encoded row under a key. */
function add(list: EntryList, entry: Entry): void {
  const { key, value, created, changed, version } = entry;
  const row = msgpackCodec.encode([created, changed, version, value]);
  const keyBytes = Buffer.from(key, 'latin1');
  // The row lies between other bytes, as in the memory of a store.
  const page = Buffer.concat([row.subarray(0, 3), keyBytes, row, row]);
  const from = 3 + keyBytes.length;
  const bytes = list.addRow({ bytes: page, from: 3, to: from }, { bytes: page, from, to: from + row.length });
  if (bytes === -1) return list.add(entry);
  expect(bytes).toBe(key.length + value.length);
  expect(list.secondNumber()).toBe(changed);
}

test('a list that is written row by row has the same bytes as the encoded list of objects', async () => {
  const pool = new BufferPool(2 ** 24);
  const codec = new MsgpackCodec({ bytes: 'views', allocate: pool.take });
  const list = (some: readonly Entry[]): unknown => {
    const written = codec.list(NAMES);
    for (const entry of some) {
      add(written, entry);
      if (entry.created % 3 !== 0) continue;
      add(written, { ...entry, version: 5 });
      written.undo();
    }
    expect(written.length).toBe(some.length);
    return written.end();
  };
  await fc.assert(
    fc.property(entries, entries, fc.nat(300), (some, others, before) => {
      const head = 'x'.repeat(before);
      for (const values of [[some], [some, others]]) {
        const expected = codec.encodeAfterHeader(5, [head, ...values, { more: true }]).subarray(5);
        const message = codec.encodeAfterHeader(5, [head, ...values.map(list), { more: true }]);
        expect(Buffer.compare(message.subarray(5), expected)).toBe(0);
        pool.give(message.buffer);
      }
    }),
  );
});

test('rows with unexpected fields are rejected, and add nothing to the list', () => {
  const key = allOf(Uint8Array.of(0x61));
  const value = new Uint8Array(3);
  const rows = [
    [1, 2, value],
    [1, 2, 3, value, 4],
    [1, -2, 3, value],
    [1, 2, 3, 'text'],
    ['1', 2, 3, value],
    [1, 2, -3, value],
    [{}, 2, 3, value],
    [value, 2, 3, value],
    [1, value, 3, value],
    [1, 2, value, value],
    { a: 1 },
    7,
  ];
  const list = msgpackCodec.list(NAMES);
  for (const row of rows) expect(list.addRow(key, allOf(msgpackCodec.encode(row)))).toBe(-1);
  expect(list.length).toBe(0);
  expect(msgpackCodec.decode(msgpackCodec.encode([list.end()]))).toEqual([[]]);
});

test('only ASCII keys of up to 255 bytes are copied, and a list may outgrow every planned buffer', () => {
  const keys = ['\x7f', 'x'.repeat(31), 'x'.repeat(32), 'x'.repeat(255), 'x'.repeat(256), '\x80'];
  const some = keys.map((key) => ({ key, value: new Uint8Array(1), created: 1, changed: 2, version: 3 }));
  const row = allOf(msgpackCodec.encode([1, 2, 3, new Uint8Array(1)]));
  const isCopied = (key: string): boolean =>
    msgpackCodec.list(NAMES).addRow(allOf(Buffer.from(key, 'latin1')), row) !== -1;
  expect(keys.map(isCopied)).toEqual([true, true, true, true, false, false]);
  const all = [
    ...some,
    { ...some[0]!, value: new Uint8Array(200_000) },
    ...Array.from({ length: 300 }, () => some[0]!),
  ];
  const list = msgpackCodec.list(NAMES);
  for (const entry of all) add(list, entry);
  expect(Buffer.compare(list.end().bytes, msgpackCodec.encode(all))).toBe(0);
});
