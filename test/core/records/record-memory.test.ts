import { expect, test } from 'vitest';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { sizeOf } from '../../../src/core/records/size-of.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';

const PACKING = { codec: msgpackCodec, openRecordsMax: 100 };
/** Above the first page of the arena and the smallest tables. */
const FIRST_BYTES = 5_000;

test.each([
  ['many objects', Array.from({ length: 3000 }, (_, at) => ({ at, tags: [] }))],
  ['one long text', 'x'.repeat(70_000)],
  ['text of three bytes per character', '語'.repeat(10_000)],
  ['bytes beside many objects', [new Uint8Array(100_000), Array.from({ length: 2000 }, () => ({}))]],
])('a large record of %s is held encoded and counted, after a put and after a load', (_, value) => {
  const encoded = msgpackCodec.encode(value);
  const put = new RecordTree([['a/k', value]], PACKING);
  const loaded = RecordTree.untracked(PACKING);
  loaded.load('a/k', encoded, sizeOf(value), 1);
  for (const tree of [put, loaded]) {
    const view = tree.space('a').view();
    const [[, [held] = []] = []] = view.encoded('', { encode: () => new Uint8Array() } as never);
    view.close();
    expect(Buffer.compare(held ?? new Uint8Array(), encoded)).toBe(0);
    expect(Buffer.compare(msgpackCodec.encode(tree.get('a/k')), encoded)).toBe(0);
    expect(tree.memoryBytes - encoded.length).toBeGreaterThan(0);
    expect(tree.memoryBytes - encoded.length).toBeLessThan(FIRST_BYTES);
    tree.savepoint();
    tree.put('a/k', 1);
    tree.rollback();
    expect(tree.memoryBytes).toBeGreaterThan(encoded.length);
  }
  put.delete('a/k');
  expect(put.memoryBytes).toBeLessThan(FIRST_BYTES);
});

test('the cache of decoded values is limited by their size too', () => {
  const keys = Array.from({ length: 50 }, (_, at) => `a/${at}`);
  const cachedOf = (items: number): number => {
    const tree = new RecordTree(
      keys.map((key) => [key, Array.from({ length: items }, () => ({}))]),
      PACKING,
    );
    const first = keys.map((key) => tree.get(key));
    return [...tree.range('', undefined)].filter(([, value]) => first.includes(value)).length;
  };
  expect(cachedOf(10)).toBe(49);
  expect(cachedOf(1000)).toBeLessThan(8);
});
