import { expect, test } from 'vitest';
import { op } from '../../../src/index.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

const KEYS = 1_010_000;
const BATCH_KEYS = 10_000;

test('a count does not stop at a million keys', async () => {
  await using client = memoryStore({ time: 'virtual' });
  for (let first = 0; first < KEYS; first += BATCH_KEYS) {
    const puts = Array.from({ length: BATCH_KEYS }, (_, at) => op.put(`k${first + at}`, ''));
    await client.txn().do(puts).commit();
  }
  const range = { prefix: 'k' };
  expect([await client.kv.count(range), await client.kv.count(range, { modRevisionMin: 1 })]).toEqual([
    KEYS,
    KEYS,
  ]);
  const counted = await client.txn().do(op.count(range), op.put('other', '')).commit();
  expect(counted).toMatchObject({ results: [KEYS, { kind: 'put' }] });
});
