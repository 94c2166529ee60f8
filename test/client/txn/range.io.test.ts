import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { op } from '../../../src/client/txn/operations.ts';
import type { Transaction } from '../../../src/client/txn/transaction.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { setUp } from '../fixture.ts';

const key = fc.constantFrom('a', 'a\0', 'aa', 'ab', 'b', 'ba', 'c', 'd');
/** Each is a put, or a deletion if it has no value. */
const writes = fc.array(fc.tuple(key, fc.option(fc.constantFrom('1', '2'), { nil: undefined, freq: 3 })));
const anyRange = fc.oneof(
  fc.record({ prefix: fc.constantFrom('', 'a', 'b') }),
  fc.record({ from: key }),
  fc.record({ from: fc.constantFrom('a', 'aa'), to: fc.constantFrom('ab', 'ba', 'z') }),
);
const anyOptions = fc.record(
  { limit: fc.integer({ min: 1, max: 4 }), reverse: fc.boolean() },
  { requiredKeys: [] },
);

test('a range returns the first keys as they are at the commit, with the writes of the transaction', async () => {
  await fc.assert(
    fc.property(
      writes,
      writes,
      writes,
      anyRange,
      anyOptions,
      async (initial, own, concurrent, range, options) => {
        await using store = memoryStore({ time: 'virtual' });
        const write = async (list: typeof initial): Promise<void> => {
          for (const [name, value] of list)
            await (value === undefined ? store.kv.delete(name) : store.kv.put(name, value));
        };
        await write(initial);
        let attempts = 0;
        const read = await store.transact(async (tx) => {
          for (const [name, value] of own) {
            if (value === undefined) tx.delete(name);
            else tx.put(name, value);
          }
          const entries = await tx.range(range, options);
          if (attempts++ === 0) await write(concurrent);
          tx.put('done', 'yes');
          return entries.map((entry) => [entry.key, entry.text()]);
        });
        const isSelected = (name: string): boolean =>
          'prefix' in range
            ? name.startsWith(range.prefix)
            : name >= range.from && !('to' in range && name >= range.to);
        const expected = [...new Map([...initial, ...concurrent, ...own])]
          .filter(([name, value]) => value !== undefined && isSelected(name))
          .sort(([one], [other]) => (one < other === (options.reverse === true) ? 1 : -1));
        expect(read).toEqual(expected.slice(0, options.limit));
      },
    ),
    { numRuns: 60 },
  );
});

test('a transaction takes the oldest or the newest of 12,000 keys, whatever happens to the others', async () => {
  await using store = memoryStore({ time: 'virtual' });
  for (let from = 0; from < 12_000; from += 4_000)
    await store
      .txn()
      .do(...Array.from({ length: 4_000 }, (_, at) => op.put(taskKey(from + at), '')))
      .commit();
  const take = (limit: number, reverse: boolean) => async (tx: Transaction) => {
    const entries = await tx.range({ prefix: 'task/' }, { limit, reverse });
    await store.kv.put(taskKey(reverse ? 1 : 11_998), 'changed');
    tx.delete(entries[0]?.key ?? '');
    return [entries.length, entries[0]?.key, entries.at(-1)?.key];
  };
  expect(await store.transact(take(1, false), { attemptsMax: 1, timeoutMs: Infinity })).toEqual([
    1,
    taskKey(0),
    taskKey(0),
  ]);
  const several = await store.transact(take(11_000, true), { attemptsMax: 1, timeoutMs: Infinity });
  expect(several).toEqual([11_000, taskKey(11_999), taskKey(1_000)]);
});

test.each([{ limit: 0 }, { limit: 1.5 }, { limit: '1' }, { max: 1 }])(
  'a range refuses %o',
  async (options) => {
    await using store = memoryStore({ time: 'virtual' });
    await expect(store.transact((tx) => tx.range({ prefix: '' }, options as object))).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringContaining(Object.keys(options).join()),
    });
  },
);

function taskKey(number: number): string {
  return `task/${String(number).padStart(5, '0')}`;
}

test('a node answers many read-only transactions with large results or comparisons at once', async () => {
  const { client } = await setUp(1);
  await client.kv.put('large', 'x'.repeat(900_000));
  await Promise.all(Array.from({ length: 3_000 }, (_, at) => client.kv.put(`k/${at}`, '')));
  const wide = { from: 'k/', to: 'k0', target: 'version', is: '>', than: 0 };
  for (const compare of [[], [wide]]) {
    const txn = { kind: 'txn', compare, success: [{ kind: 'get', key: 'large' }] };
    const replies = await Promise.all(
      Array.from({ length: 16 }, () => client.machine('kvorum-txn').query(txn)),
    );
    expect(replies.every(({ result }) => (result as { succeeded: boolean }).succeeded)).toBe(true);
  }
});
