/**
 * Every write of the client, against each option. The methods come from the list of entry points, which another test
 * compares with the client, and a write is any method that sends a command. So a new one cannot be forgotten.
 */

import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Client, op } from '../../../src/client/client.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { CLIENT_ENTRY_POINTS, PARTS } from '../../stress/permissions/entry-points/client-entry-points.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { ticket, tickets } from '../collection/fixture.ts';
import { clientOf, refusingEndpoint } from '../fixture.ts';
import { INTERNAL_METHODS } from '../invalid/public-methods.ts';

/** The options that a write refuses. It honours all others. */
const REFUSED: readonly (readonly [methods: RegExp, options: readonly string[]])[] = [
  [/^locks\.(mutex|election|readWrite|semaphore|barrier)\(\)/, ['fence']],
  [/^queue\(\)\.(receive|messages)$/, ['fence', 'timeoutMs']],
  [/\.(timeToLive|keys)$/, ['fence']],
  [/^locks\.shards\(\)\.run$/, ['fence', 'timeoutMs']],
  [/\.work$/, ['fence', 'timeoutMs', 'signal']],
];

/** The writes that no transaction can hold, and `ready`, which changes no data. They refuse a fence. */
const UNFENCED = /^(past\.|members\.(?!hold|release)|leader\.transfer|collection\(\)\.ready)/;

/** The entry points of these methods only read. */
const CALLS = {
  ...CLIENT_ENTRY_POINTS,
  transact: (client: Client) => client.transact(async (tx) => tx.put('x', 'y')),
  'txn().commit': (client: Client) => client.txn().do(op.put('x', 'y')).commit(),
};

/** Calls a method with these options added to its last parameter. Resolves to `ok`, or to the code of its error. */
async function outcomeOf(client: Client, name: string, options: object): Promise<string> {
  const [, part = '', method = ''] = /^(?:(.*)\.)?(\w+)$/.exec(name) ?? [];
  const prototype = Object.getPrototypeOf(PARTS[part]?.(client)) as Record<
    string,
    (...given: object[]) => unknown
  >;
  const original = prototype[method] as (...given: object[]) => unknown;
  prototype[method] = function (this: unknown, ...given) {
    prototype[method] = original;
    const last = parameterCount(original) - 1;
    return original.apply(this, Object.assign(given, { [last]: { ...given[last], ...options } }));
  };
  try {
    const result = Object(
      (CALLS[name as keyof typeof CALLS] as (client: Client) => unknown)(client),
    ) as object;
    await (Symbol.asyncIterator in result
      ? (result as AsyncIterableIterator<unknown>).next()
      : Promise.resolve(result));
    return 'ok';
  } catch (error) {
    return (error as StoreError).code;
  }
}

/** Unlike `length`, this also counts the parameters that have defaults. */
function parameterCount(method: unknown): number {
  let [depth, count] = [0, 1];
  for (const sign of String(method).replaceAll(/,\s*\)/g, ')')) {
    if ('({['.includes(sign)) depth++;
    if (')}]'.includes(sign) && --depth === 0) break;
    if (sign === ',' && depth === 1) count++;
  }
  return count;
}

/** Returns a store in which the methods that read first find something to write. */
async function storeFor(name: string): Promise<MemoryStore> {
  const store = memoryStore({ time: 'virtual' });
  onTestFinished(() => store.close());
  // A query would otherwise define its index.
  if (name.startsWith('collection().')) await store.collection(tickets).insert(ticket(1));
  if (name === 'shop.users.startSession') await outcomeOf(store, 'shop.users.register', {});
  return store;
}

async function isWrite(name: string): Promise<boolean> {
  const store = await storeFor(name);
  const spies = [
    vi.spyOn(MemoryChannel.prototype, 'command'),
    vi.spyOn(MemoryChannel.prototype, 'adminChange'),
  ];
  const hasSent = (): boolean => spies.some(({ mock }) => mock.calls.length > 0);
  let hasEnded = name.endsWith('watch');
  void outcomeOf(store, name, {}).then(() => (hasEnded = true));
  await setImmediate();
  await until(`${name} ends or sends a command`, () => hasEnded || hasSent());
  const isSending = hasSent();
  for (const spy of spies) spy.mockRestore();
  await store.close();
  return isSending;
}

const NAMES = Object.entries(CALLS).flatMap(([name, call]) =>
  typeof call === 'string' || INTERNAL_METHODS.includes(name) ? [] : name,
);

test('the methods that send a command are the writes', async () => {
  const found: boolean[] = [];
  for (const name of ['kv.put', 'collection().update', 'members.add', 'kv.get'])
    found.push(await isWrite(name));
  expect(found).toEqual([true, true, true, false]);
});

test.each(NAMES)('%s, if it writes, honours or refuses each option', async (name) => {
  const warnings = captureWarnings();
  if (await isWrite(name)) await checkOptions(name);
  expect(warnings.filter(({ message }) => !message.includes('waiting for the store'))).toEqual([]);
});

async function checkOptions(name: string): Promise<void> {
  // Without a node, a call ends only by its own options, since the client's timeout is longer than the test's.
  const endpoint = await refusingEndpoint();
  const unreachable = (): Client => clientOf([endpoint], { timeoutMs: 3_600_000 });
  const fenced = async (isHeld: boolean | undefined): Promise<string> => {
    const store = await storeFor(name);
    const held = await store.locks.mutex('fence').lock();
    if (isHeld === false) await held.release();
    return outcomeOf(store, name, isHeld === undefined ? {} : { fence: held.fence });
  };
  const honours = {
    async fence() {
      if (UNFENCED.test(name)) return expect(await fenced(true)).toBe('BAD_REQUEST');
      expect([name, await fenced(false), await fenced(true)]).toEqual([
        name,
        'LOCK_GONE',
        await fenced(undefined),
      ]);
    },
    async timeoutMs() {
      expect(`${name} ${await outcomeOf(unreachable(), name, { timeoutMs: 5 })}`).toMatch(
        / (?:UNREACHABLE|TIMEOUT)$/,
      );
    },
    async signal() {
      const stop = new AbortController();
      const outcome = outcomeOf(unreachable(), name, { signal: stop.signal });
      await setImmediate();
      stop.abort();
      // The signal is how a member of shards leaves.
      expect([name, await outcome]).toEqual([name, name === 'locks.shards().run' ? 'ok' : 'ABORTED']);
    },
  };
  const values = { fence: { lock: 'x', token: 1 }, timeoutMs: 5, signal: new AbortController().signal };
  for (const option of ['fence', 'timeoutMs', 'signal'] as const) {
    if (REFUSED.some(([methods, options]) => methods.test(name) && options.includes(option)))
      expect(await outcomeOf(unreachable(), name, { [option]: values[option] })).toBe('BAD_REQUEST');
    else await honours[option]();
  }
  expect(await outcomeOf(unreachable(), name, { unknown: 1 })).toBe('BAD_REQUEST');
}
