/**
 * An odd argument is refused before anything is sent. This tries the arguments that follow a call's
 * required ones, for every public method; `wrong-values.long.test.ts` generates values for all arguments and options.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { CHECKED_METHODS, EXCEPTED_METHODS, findMethods, openMethod } from './public-methods.ts';
import { type RecordedRequest, recordRequests } from './record-requests.ts';

const listOf = (names: string): readonly string[] => names.trim().split(/\s+/);

/** These reads send a command, since only the log knows the remaining TTL. */
const READS_BY_COMMAND = /\.(timeToLive|keys)$/;

/** The optional arguments before the options, if the example omits any. */
const OPTIONAL_ARGUMENTS: Readonly<Record<string, readonly unknown[]>> = {
  'shop.orders.checkout': [undefined],
  'shop.orders.archives': [undefined],
  'shop.orders.find': [undefined],
  'auth.addUser': [undefined],
  'leader.transfer': [undefined],
  'collection().increment': [undefined],
  'collection().op.increment': [undefined],
  'tx.collection().increment': [undefined],
  'collection().deleteMany': [{}],
  'tx.collection().deleteMany': [{}],
  'collection().scan': [undefined],
  'tx.collection().scan': [undefined],
  'collection().count': [undefined],
  'tx.collection().count': [undefined],
};

const KEY_WATCHES = listOf('watch machine().watch');

/** The examples of these end with their options. */
const WITH_OPTIONS = listOf(
  `watch kv.touch leases.grant machine().watch queue().configure job().work workflow().work locks.shards().run`,
);

class Options {
  get timeoutMs(): number {
    return 1_000;
  }
}

const ODD: readonly unknown[] = [
  () => 1,
  new Date(1),
  { ifMatch: 1 },
  { lock: 'a', token: 1 },
  'other',
  ['other'],
  { dryRun2: false },
  true,
  new Options(),
  Promise.resolve({}),
];

test('every public method is checked, or is a named exception', async () => {
  await using client = memoryStore({ time: 'virtual' });
  expect([...CHECKED_METHODS, ...EXCEPTED_METHODS].toSorted()).toEqual(
    (await findMethods(client)).toSorted(),
  );
});

test.each(CHECKED_METHODS)('%s refuses an odd argument', async (method) => {
  await using client = memoryStore({ time: 'virtual' });
  const attempt = attemptsOf(client, method);
  const wrong: string[] = [];
  for (const value of ODD) {
    for (const isExtra of [false, true]) {
      // There, a string is the key to watch.
      if (typeof value === 'string' && !isExtra && KEY_WATCHES.includes(method)) continue;
      const seen = await attempt((valid) => withOptions(method, valid, isExtra ? [{}, value] : [value]));
      if (seen.code !== 'BAD_REQUEST' || seen.sent > 0)
        wrong.push(`${inspect(value)} ${isExtra ? 'after the' : 'as'} options: ${inspect(seen)}`);
    }
  }
  expect(wrong).toEqual([]);
});

test.each(CHECKED_METHODS)("%s sends nothing after its caller's abort", async (method) => {
  await using client = memoryStore({ time: 'virtual' });
  const seen = await attemptsOf(
    client,
    method,
  )((valid) => withOptions(method, valid, [{ signal: AbortSignal.abort() }]));
  expect(seen.unaborted).toBe(0);
});

test.each(CHECKED_METHODS)(
  '%s sends no write without the fence of a lock among its options',
  async (method) => {
    await using client = memoryStore({ time: 'virtual' });
    const held = await client.locks.mutex('fencing').lock();
    const attempt = attemptsOf(client, method);
    const inherited = Object.create({ fence: held.fence }) as object;
    // Like a getter of a class, it is neither the object's own property nor enumerable.
    const hidden = Object.create(Object.defineProperty({}, 'fence', { get: () => held.fence })) as object;
    const all = WITH_OPTIONS.includes(method) ? [copyOf(held)] : [held, copyOf(held), inherited, hidden];
    for (const options of all) {
      const { unfenced } = await attempt((valid) => withOptions(method, valid, [options]));
      // Defining an index or publishing a shape changes no data.
      expect(
        unfenced.filter(
          ({ text }) => !READS_BY_COMMAND.test(method) && !/kind: '(define|publish)'/.test(text),
        ),
      ).toEqual([]);
    }
  },
);

function copyOf(options: object): object {
  return { ...options };
}

/** Returns the valid arguments, with `options` in place of their options, and then the further ones. */
function withOptions(
  method: string,
  valid: readonly unknown[],
  [options, ...further]: readonly unknown[],
): unknown[] {
  if (!WITH_OPTIONS.includes(method))
    return [...valid, ...(OPTIONAL_ARGUMENTS[method] ?? []), options, ...further];
  const isMerged = options === undefined || Object(options).constructor === Object;
  return [
    ...valid.slice(0, -1),
    isMerged ? { ...Object(valid.at(-1)), ...Object(options) } : options,
    ...further,
  ];
}

/**
 * Returns a function that calls the method with changed arguments, and reports what that call has caused. On a slow host,
 * a lease's keep-alive or the rest of an earlier call can fall into the same turns, so each effect is traced to its call.
 */
function attemptsOf(client: Client, method: string) {
  const effects = new AsyncLocalStorage<{ readonly requests: RecordedRequest[] }>();
  captureWarnings();
  onTestFinished(() => effects.disable());
  recordRequests(client.channel, (request) => effects.getStore()?.requests.push(request));
  return async (change: (valid: readonly unknown[]) => readonly unknown[]) => {
    const { call, valid } = await openMethod(client, method);
    const requests: RecordedRequest[] = [];
    let failure: { readonly code?: string; readonly message?: string } | undefined;
    let hasEnded = false;
    void effects
      .run({ requests }, () => consume(() => call(...change(valid))))
      .catch((error: Error) => (failure = error))
      .then(() => (hasEnded = true));
    // Some calls wait for ever, so this waits for the first sign of the call, and then for its further requests.
    const hasBegun = (): boolean => hasEnded || requests.length > 0;
    while (!hasBegun()) await setImmediate();
    for (let turn = 0; turn < 3; turn++) await setImmediate();
    const sent = [...requests];
    return {
      code: failure?.code,
      message: failure?.message,
      sent: sent.length,
      unaborted: sent.filter(({ isAborted }) => !isAborted).length,
      unfenced: sent.filter((request) => request.method === 'command' && !request.text.includes('fencing')),
    };
  };
}

async function consume(call: () => unknown): Promise<void> {
  const result = Object(await call());
  if (Symbol.asyncIterator in result) await result[Symbol.asyncIterator]().next();
}
