import { expect, test } from 'vitest';
import { COUNT_LIMIT_MAX } from '../../src/core/machine/store/keys/kv-limits.ts';
import { op } from '../../src/index.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';

const BATCH_KEYS = 10_000;

test('a count beyond its limit fails, instead of returning the limit', async () => {
  await using client = memoryStore({ time: 'virtual' });
  for (let first = 0; first < COUNT_LIMIT_MAX; first += BATCH_KEYS) {
    const puts = Array.from({ length: BATCH_KEYS }, (_, at) => op.put(`k${first + at}`, ''));
    await client.txn().do(puts).commit();
  }
  expect(await client.kv.count({ prefix: 'k' })).toBe(COUNT_LIMIT_MAX);
  await client.kv.put('k', '');
  await expect(client.kv.count({ prefix: 'k' })).rejects.toThrow('more than 1000000 keys');
  await expect(
    client
      .txn()
      .do(op.count({ prefix: 'k' }))
      .commit(),
  ).rejects.toThrow('more than 1000000 keys');
});
