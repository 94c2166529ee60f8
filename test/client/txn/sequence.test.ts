/** The writes of keys in `transact` have the effect of the same calls in sequence. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { PutOptions } from '../../../src/client/kv/key-types.ts';
import { op } from '../../../src/client/txn/operations.ts';
import type { Transaction } from '../../../src/client/txn/transaction.ts';
import type { Fence } from '../../../src/core/machine/store/keys/kv-types.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';

const KEYS = ['a/1', 'a/2', 'b'];

const steps = fc.record({
  kind: fc.oneof(
    { weight: 12, arbitrary: fc.constantFrom('put', 'put', 'put', 'delete') },
    fc.constant('deleteRange'),
  ),
  key: fc.constantFrom(...KEYS),
  expiry: fc.constantFrom('none', 'keep', 'keep', 'short', 'long', 'lease'),
  fence: fc.oneof(
    { weight: 12, arbitrary: fc.constantFrom('none', 'none', 'first', 'second') },
    fc.constant('stale'),
  ),
  isOperation: fc.integer({ min: 0, max: 7 }).map((draw) => draw === 4),
});
type Step = typeof steps extends fc.Arbitrary<infer Value> ? Value : never;

const PUT: Step = { kind: 'put', key: 'a/2', expiry: 'none', fence: 'none', isOperation: false };

/** Stores a key with each kind of expiry. Returns a function that gives the options of a step. */
async function prepare(client: Client) {
  const { locks, leases, kv } = client;
  const stale = await locks.mutex('first').lock();
  await stale.release();
  const held = [await locks.mutex('first').lock(), await locks.mutex('second').lock()];
  const fences: Record<string, Fence | undefined> = {
    stale: stale.fence,
    first: held[0]!.fence,
    second: held[1]!.fence,
  };
  const lease = await leases.grant({ ttlMs: 50_000, id: 7n });
  const expiries: Record<string, PutOptions> = {
    none: {},
    keep: { keepTtl: true },
    short: { ttlMs: 100_000 },
    long: { ttlMs: 200_000 },
    lease: { lease },
  };
  await kv.put('a/1', 'old', { ttlMs: 300_000 });
  await kv.put('b', 'old', { lease });
  return ({ kind, expiry, fence }: Step): PutOptions => ({
    ...(kind === 'put' && expiries[expiry]),
    ...(fences[fence] && { fence: fences[fence] }),
  });
}

async function stateOf({ kv }: Client): Promise<unknown> {
  return Promise.all(KEYS.map(async (key) => [(await kv.get(key))?.text(), await kv.timeToLive(key)]));
}

function runDirectly(
  { kv }: Client,
  { kind, key }: Step,
  value: string,
  options: PutOptions,
): Promise<unknown> {
  if (kind === 'put') return kv.put(key, value, options);
  return kind === 'delete' ? kv.delete(key, options) : kv.deleteRange({ prefix: key[0]! }, options);
}

function runIn(tx: Transaction, { kind, key, isOperation }: Step, value: string, options: PutOptions): void {
  if (kind === 'deleteRange') tx.do(op.deleteRange({ prefix: key[0]! }, options));
  else if (isOperation) tx.do(kind === 'put' ? op.put(key, value, options) : op.delete(key, options));
  else if (kind === 'put') tx.put(key, value, options);
  else tx.delete(key, options);
}

/** The operations of `tx.do` are not merged, and the cluster refuses a transaction that changes a key twice. */
function repeatsKeyOfOperation(program: readonly Step[]): boolean {
  return KEYS.some((key) => {
    const writes = program.filter((step) =>
      step.kind === 'deleteRange' ? step.key[0] === key[0] : step.key === key,
    );
    return writes.length > 1 && writes.some(({ kind, isOperation }) => isOperation || kind === 'deleteRange');
  });
}

const codeOf = (work: Promise<unknown>): Promise<string | undefined> =>
  work.then(
    () => undefined,
    (error: StoreError) => error.code,
  );

test('a transaction leaves the values and expiries of its writes in sequence, and fails if one of them would', async () => {
  await fc.assert(
    fc.property(fc.array(steps, { maxLength: 8 }), async (program) => {
      await using direct = memoryStore({ time: 'virtual' });
      await using atomic = memoryStore({ time: 'virtual' });
      const directOptions = await prepare(direct);
      const atomicOptions = await prepare(atomic);
      const before = await stateOf(atomic);
      const inSequence = async (): Promise<void> => {
        for (const [at, step] of program.entries())
          await runDirectly(direct, step, `${at}`, directOptions(step));
      };
      const code = await codeOf(inSequence());
      const committed = atomic.transact(async (tx) => {
        for (const [at, step] of program.entries()) runIn(tx, step, `${at}`, atomicOptions(step));
      });
      const atomicCode = await codeOf(committed);
      expect([code, ...(repeatsKeyOfOperation(program) ? ['BAD_REQUEST'] : [])]).toContain(atomicCode);
      expect(await stateOf(atomic)).toEqual(atomicCode === undefined ? await stateOf(direct) : before);
    }),
    {
      numRuns: cases(300),
      examples: [
        [
          [
            { ...PUT, expiry: 'short' },
            { ...PUT, expiry: 'keep' },
          ],
        ],
        [
          [
            { ...PUT, fence: 'stale' },
            { ...PUT, fence: 'first' },
          ],
        ],
        [
          [
            { ...PUT, isOperation: true },
            { ...PUT, kind: 'delete' },
          ],
        ],
      ],
    },
  );
});

test('many writes of one key are one operation', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { fence } = await client.locks.mutex('m').lock();
  await client.transact(async (tx) => {
    tx.put('calls', '0', { ttlMs: 60_000 });
    for (let count = 1; count <= 20_000; count++) tx.put('calls', `${count}`, { keepTtl: true, fence });
  });
  expect(await client.kv.get('calls')).toMatchObject({ version: 1, expires: true });
});

test('a fenced deletion of a range is refused in `txn` too, and otherwise returns its count', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const held = await client.locks.mutex('m').lock();
  const deletion = client.txn().do(op.deleteRange({ all: true }, held));
  await client.kv.put('a', '1');
  expect(await deletion.commit()).toMatchObject({ results: [{ deleted: 1 }] });
  await client.kv.put('\0', '1');
  await held.release();
  expect(await deletion.commit()).toMatchObject({ kind: 'refused', result: { reason: 'fenced' } });
  expect(await client.kv.count({ prefix: '' })).toBe(1);
});

test.each<[string, boolean, (tx: Transaction) => unknown]>([
  ['a key of an operation', true, (tx) => tx.get('a')],
  ['a key of a deleted range', true, (tx) => tx.get('r/1')],
  ['a range with such a key', true, (tx) => tx.range({ from: '', to: 'b' })],
  ['a part of a deleted range', true, (tx) => tx.range({ prefix: 'r/1/' })],
  ['another key', false, (tx) => tx.get('r')],
  ['another range', false, (tx) => tx.range({ from: 'b', to: 'r/' })],
])('after tx.do(), a read of %s is refused: %s', async (_, isRefused, read) => {
  await using client = memoryStore({ time: 'virtual' });
  const done = client.transact(async (tx) => {
    tx.do(op.put('a', '1'), op.deleteRange({ prefix: 'r/' }), op.get('r'));
    await read(tx);
  });
  expect(
    await done.then(
      () => false,
      ({ code }: StoreError) => code,
    ),
  ).toBe(isRefused && 'BAD_REQUEST');
});
