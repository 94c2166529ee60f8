/**
 * An odd argument changes the request, causes a warning, or is refused. This tries the arguments that follow a call's
 * required ones, for every public method; `wrong-values.long.test.ts` generates values for all arguments and options.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { forgetWarnings } from '../../../src/lib/process/warn-once.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { CHECKED_METHODS, EXCEPTED_METHODS, findMethods, openMethod } from './public-methods.ts';
import { type RecordedRequest, recordRequests } from './record-requests.ts';

type Effect = 'read' | 'write' | 'destructive';

const listOf = (names: string): readonly string[] => names.trim().split(/\s+/);

const DESTRUCTIVE = listOf(`
  kv.delete kv.compareAndDelete kv.deletePrefix kv.deleteRange op.delete op.deleteRange tx.delete leases.revoke locks.break
  registry.deregister shop.users.delete shop.users.endSession shop.users.endSessions shop.products.delete shop.orders.archive
  past.compact past.erase quotas.delete quotas.deleteRequests auth.deleteUser auth.revoke auth.deleteRole
  auth.revokeCertificates auth.revokeToken members.remove members.replace alerts.silence queue().forgetRun queue().returnFailed
  queue().purgeFailed queue().remove queue().forgetSchedule collection().delete collection().deleteMany collection().updateMany
  collection().op.delete collections.drop collections.dropIndex tx.collection().delete tx.collection().deleteMany
  tx.collection().updateMany`);

/** Writes whose examples send no command, since they only build one, or find nothing to change. */
const OTHER_WRITES =
  /^(txn|txn\(\)\.\w+|transact|migrate|(.*\.)?op\.(?!get|range|count)\w+|tx\.put|job\(\)\.\w+ing|tx\.collection\(\)\.(insert|up|incr).*|collection\(\)\.up.*|shop\.users\.startSession|members\.(add|join|promote|demote|skipEntry)|leader\.transfer)$/;

/** These send commands, but take no condition: they wait for a lock or a message, read a TTL, or define an index. */
const OTHER_READS =
  /^(locks\.\w+\(\)\.(?!add).*|.*\.(timeToLive|keys|receive|messages|work|ready|getBy|query|watch))$/;

/** The number of optional arguments before the options, if the example omits any. */
const OPTIONAL_COUNTS: Readonly<Record<string, number>> = {
  'shop.orders.checkout': 1,
  'shop.orders.archives': 1,
  'shop.orders.find': 1,
  'auth.addUser': 1,
  'leader.transfer': 1,
  'queue().returnFailed': 1,
  'collection().increment': 1,
  'collection().op.increment': 1,
  'tx.collection().increment': 1,
  'collection().deleteMany': 1,
  'tx.collection().deleteMany': 1,
  'collection().scan': 1,
  'tx.collection().scan': 1,
  'collection().count': 1,
  'tx.collection().count': 1,
};

/** These may serve as listeners, so they only warn about a number or a date. */
const LISTENERS = listOf('message.acknowledge lease.revoke registration.close');

const KEY_WATCHES = listOf('watch machine().watch');

/** The examples of these end with their options. */
const WITH_OPTIONS = listOf(
  `watch kv.touch leases.grant machine().watch queue().configure job().work workflow().work`,
);

/** Each odd argument, and the effects for which it is refused. */
const ODD: readonly (readonly [value: unknown, refusedFor: readonly Effect[]])[] = [
  [() => 1, ['read', 'write', 'destructive']],
  [new Date(1), ['write', 'destructive']],
  [{ ifMatch: 1 }, ['write', 'destructive']],
  [{ lock: 'a', token: 1 }, ['write', 'destructive']],
  ['other', ['destructive']],
  [['other'], ['destructive']],
  [{ olderThanMs: 1 }, ['destructive']],
  [{ label2: 1 }, []],
  [true, []],
];

test('every public method is checked, or is a named exception', async () => {
  await using client = memoryStore({ time: 'virtual' });
  expect([...CHECKED_METHODS, ...EXCEPTED_METHODS].toSorted()).toEqual(
    (await findMethods(client)).toSorted(),
  );
});

test.each(CHECKED_METHODS)('%s refuses or reports an odd argument', async (method) => {
  await using client = memoryStore({ time: 'virtual' });
  const attempt = attemptsOf(client, method);
  const usual = await attempt((valid) => valid);
  const effect = effectOf(method, usual.hasCommand);
  const wrong: string[] = [];
  for (const [value, refusedFor] of ODD) {
    for (const isExtra of [false, true]) {
      // There, a string is the key to watch.
      if (typeof value === 'string' && !isExtra && KEY_WATCHES.includes(method)) continue;
      const seen = await attempt((valid) =>
        withOptions(method, valid, isExtra ? [undefined, value] : [value]),
      );
      const isRefused = seen.code === 'BAD_REQUEST' && seen.sent === 0;
      const isHarmful = refusedFor.includes(effect) && !(value instanceof Date && LISTENERS.includes(method));
      if (isHarmful ? !isRefused : !isRefused && seen.warned <= usual.warned)
        wrong.push(
          `${inspect(value)} ${isExtra ? 'after the' : 'as'} options of a ${effect}: ${inspect(seen)}`,
        );
    }
  }
  expect(wrong).toEqual([]);
});

test.each(CHECKED_METHODS)("%s sends nothing after its caller's abort", async (method) => {
  await using client = memoryStore({ time: 'virtual' });
  const attempt = attemptsOf(client, method);
  const seen = await attempt((valid) => withOptions(method, valid, [{ signal: AbortSignal.abort() }]));
  // A method without that option says so.
  expect(seen.warned > 0 ? 0 : seen.unaborted).toBe(0);
});

test.each(CHECKED_METHODS)(
  '%s, if it writes, is fenced by a held lock as its options, or refuses it',
  async (method) => {
    await using client = memoryStore({ time: 'virtual' });
    const held = await client.locks.mutex('fencing').lock();
    const attempt = attemptsOf(client, method);
    const isWrite = effectOf(method, (await attempt((valid) => valid)).hasCommand) !== 'read';
    for (const options of isWrite ? [held, copyOf(held)] : []) {
      const seen = await attempt((valid) =>
        withOptions(method, valid, [WITH_OPTIONS.includes(method) ? copyOf(options) : options]),
      );
      expect(seen).toMatchObject({ unfenced: [], warned: 0 });
    }
  },
);

test.each(CHECKED_METHODS)(
  '%s, if it writes, is fenced by a getter of its options, or refuses it',
  async (method) => {
    await using client = memoryStore({ time: 'virtual' });
    const { fence } = await client.locks.mutex('fencing').lock();
    const attempt = attemptsOf(client, method);
    if (effectOf(method, (await attempt((valid) => valid)).hasCommand) === 'read') return;
    // Like a getter of a class, it is neither the object's own property nor enumerable.
    const prototype = Object.defineProperty({}, 'fence', { get: () => fence });
    const seen = await attempt((valid) => {
      const args = withOptions(method, valid, [{}]);
      Object.setPrototypeOf(args.at(-1), prototype);
      return args;
    });
    expect(seen.unfenced).toEqual([]);
  },
);

function copyOf(options: object): object {
  return { ...options };
}

function effectOf(method: string, hasCommand: boolean): Effect {
  if (DESTRUCTIVE.includes(method)) return 'destructive';
  return OTHER_WRITES.test(method) || (hasCommand && !OTHER_READS.test(method)) ? 'write' : 'read';
}

/** Returns the valid arguments, with `options` in place of their options, and then the further ones. */
function withOptions(
  method: string,
  valid: readonly unknown[],
  [options, ...further]: readonly unknown[],
): unknown[] {
  if (!WITH_OPTIONS.includes(method))
    return [...valid, ...Array.from({ length: OPTIONAL_COUNTS[method] ?? 0 }), options, ...further];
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
  const effects = new AsyncLocalStorage<{
    readonly requests: RecordedRequest[];
    readonly warnings: Error[];
  }>();
  const onWarning = (warning: Error): unknown => effects.getStore()?.warnings.push(warning);
  captureWarnings();
  process.on('warning', onWarning);
  onTestFinished(() => {
    process.off('warning', onWarning);
    effects.disable();
  });
  recordRequests(client.channel, (request) => effects.getStore()?.requests.push(request));
  return async (change: (valid: readonly unknown[]) => readonly unknown[]) => {
    const { call, valid } = await openMethod(client, method);
    forgetWarnings();
    const requests: RecordedRequest[] = [];
    const warnings: Error[] = [];
    let failure: { readonly code?: string; readonly message?: string } | undefined;
    let hasEnded = false;
    void effects
      .run({ requests, warnings }, () => consume(() => call(...change(valid))))
      .catch((error: Error) => (failure = error))
      .then(() => (hasEnded = true));
    // Some calls wait for ever, so this waits for the first sign of the call, and then for its warnings.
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
      hasCommand: sent.some((request) => request.method === 'command'),
      warned: warnings.filter(({ message }) => /ignores|has no /.test(message)).length,
    };
  };
}

async function consume(call: () => unknown): Promise<void> {
  const result = Object(await call());
  if (Symbol.asyncIterator in result) await result[Symbol.asyncIterator]().next();
}
