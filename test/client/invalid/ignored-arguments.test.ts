/** Ranges, settings and conditions that a call would ignore, and the similar calls that are right. */

import { constants } from 'node:os';
import { parse } from 'node:querystring';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { op, type Operation } from '../../../src/client/txn/operations.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { forgetWarnings } from '../../../src/lib/process/warn-once.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { tickets } from '../collection/fixture.ts';
import { recordRequests } from './record-requests.ts';

// oxlint-disable-next-line typescript/no-explicit-any -- most of these calls are wrong
type Call = (client: any) => unknown;

const wide = { prefix: 'log/', to: 'log/2' };

test.each<[string, Call]>([
  ['would ignore "to" in its range', ({ kv }) => kv.deleteRange(wide)],
  ['would ignore "from" in its range', ({ kv }) => kv.deleteRange({ prefix: 'log/', from: 'log/2' })],
  ['would ignore "end" in its range', ({ kv }) => kv.deleteRange({ from: 'log/', end: 'log/2' })],
  [
    'would ignore "fence" in its range',
    ({ kv }) => kv.deleteRange({ from: 'a', fence: { lock: 'a', token: 1 } }),
  ],
  ['op.deleteRange() would ignore "to"', () => op.deleteRange(wide)],
  ['if() would ignore "to"', (client) => client.txn().if(wide, 'missing')],
  ["if() takes no further argument after 'exists'", (client) => client.txn().if('a', 'exists', false)],
  ['would ignore the option "modRevision"', ({ kv }) => kv.put('a', '', { modRevision: 0 })],
  ['would ignore the option "from"', ({ kv }) => kv.deletePrefix('log/', { from: 'log/2' })],
  ['would ignore argument 1, which is a number', (client) => client.queue('q').purgeFailed(7)],
  ['would ignore argument 3, which is a number', ({ kv }) => kv.put('a', '', 60_000)],
  [
    'would ignore argument 3, which is a function',
    (client) => client.collection(tickets).deleteMany('id', {}, () => false),
  ],
  ['the fields of find-orders must be an object', ({ shop }) => shop.orders.find(7)],
  ['would ignore "dryRun" in its change', ({ gateway }) => gateway.apply({}, { base: 0, dryRun: true })],
  [
    'would ignore the field "ifMatch"',
    (client) => client.queue('q').acknowledge({ id: 1, receipt: 1, ifMatch: 1 }),
  ],
  ['would ignore the field "dryRun"', ({ auth }) => auth.addUser('a', { roles: ['admin'], dryRun: true })],
  ['would ignore argument 2, which is a RegExp', ({ kv }) => kv.deletePrefix('log/', /old$/)],
  ['would ignore "too" in its range, which has no end', ({ kv }) => kv.deleteRange({ from: 'a', too: 'b' })],
  ['touch() needs a TTL', ({ kv }) => kv.touch('a', { ttlMs: undefined })],
  ['a quota has no field "keyMax": did you mean "keysMax"?', ({ quotas }) => quotas.set('a', { keyMax: 1 })],
  ['a quota must be an object, not a number', ({ quotas }) => quotas.set('a', 100)],
  ['a quota must be an object, not a number', ({ collections }) => collections.limit('a', 100)],
  ['a role has no field "reads"', ({ auth }) => auth.setRole('a', { reads: ['kv'] })],
  ['a role must be an object, not a list', ({ auth }) => auth.addRole('a', ['kv'])],
  ['a user must be an object, not a string', ({ auth }) => auth.addUser('a', 'a password')],
  ['a password must be a string', ({ auth }) => auth.updateUser('a', { password: Buffer.from('secret') })],
  ['the retention has no field "age"', ({ past }) => past.keep({ age: 1 })],
  ['configure() has no option "maxBytes"', (client) => client.queue('q').configure({ maxBytes: 1 })],
  ['would ignore the option "limit"', ({ kv }) => kv.delete('a', { limit: 0 })],
  ['would ignore the option "limit"', ({ kv }) => kv.deletePrefix('a', { limit: 10 })],
  ['would ignore the option "from"', (client) => client.queue('q').purgeFailed({ from: 7 })],
  ['would ignore the option "id"', (client) => client.queue('q').purgeFailed({ id: 7 })],
  ['would ignore the option "keys"', ({ kv }) => kv.deletePrefix('a', { keys: ['a1'] })],
  ['would ignore the option "ifValue"', ({ kv }) => kv.delete('a', { ifValue: '' })],
  ['would ignore argument 2, which is a string', ({ kv }) => kv.delete('a', 'SIGTERM')],
  ['would ignore the option "limit"', ({ locks }) => locks.break('a', { limit: 1 })],
  [
    'drop() would ignore argument 2',
    ({ collections }) => ['age'].map(collections.drop.bind(collections, 'users'))[0],
  ],
  ['would ignore the option "ifAbsent"', ({ kv }) => [{ ifAbsent: true }].map(kv.put.bind(kv, 'a', ''))[0]],
  ['deletePrefix() would ignore argument 2', ({ kv }) => kv.deletePrefix('a', 'b', 'first', { first: 'b' })],
  ['but the call is for productId', ({ shop }) => shop.products.update('5', { productId: 6 })],
  [
    'would ignore the option "dryRun"',
    ({ kv }) => Promise.all([1].map(kv.delete.bind(kv, 'a', { dryRun: true }))),
  ],
  [
    'would ignore the option "ifMatch"',
    ({ kv }) => kv.delete('a', { ifMatch: 1 }, 'SIGTERM', constants.signals.SIGTERM),
  ],
])('refused before anything is sent: %s', async (message, call) => {
  await using client = memoryStore({ time: 'virtual' });
  const requests = recordRequests(client.channel);
  await expect(async () => call(client)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining(message),
  });
  expect(requests).toEqual([]);
});

test.each<[string, Call]>([
  ['range() ignores "to" in its range', ({ kv }) => kv.range(wide)],
  ['count() ignores "to" in its range', ({ kv }) => kv.count(wide)],
  ['watch() ignores "to" in its keys', (client) => client.watch({ key: 'a', to: 'b' })],
  [
    'watch() ignores "fromRevision" in argument 2',
    (client) => client.watch({ key: 'a' }, { fromRevision: 1 }),
  ],
  ['deleteRange() ignores "label" in its range', ({ kv }) => kv.deleteRange({ prefix: 'a', label: 'old' })],
  ['has no option "from"', ({ kv }) => kv.deletePrefix('a', { from: 'leader' })],
  ['has no option "prefix"', ({ kv }) => kv.deletePrefix('a', { prefix: 'a' })],
  ['has no option "ifExists"', ({ collections }) => collections.drop('a', { ifExists: true })],
  ['has no option "dryRun"', ({ kv }) => kv.delete('a', { dryRun: false })],
  ['ignores argument 2, which is a number', ({ kv }) => Promise.all(Array.from(['a', 'b'], kv.delete, kv))],
  ['unless the id is a positive integer', (client) => client.queue('q').get(null)],
  ['the option keepTtl has no value 1', ({ kv }) => kv.put('a', '', { keepTtl: 1 })],
  ['the permission kv: has an empty name', ({ auth }) => auth.addRole('a', { read: ['kv:'] })],
])('only a warning: %s', async (message, call) => {
  expect(await warningsOf(call)).toEqual([expect.stringContaining(message)]);
});

test.each<[string, Call]>([
  ['open and undefined bounds', ({ kv }) => kv.deleteRange({ prefix: 'a', to: undefined })],
  ['absent options', ({ kv }) => kv.put('a', '', false)],
  ['a method as the callback of map', ({ kv }) => Promise.all(['a', 'b'].map(kv.delete, kv))],
  ['an operation as the callback of map', () => [{ prefix: 'a' }, { prefix: 'b' }].map(op.deleteRange)],
  [
    "a set's forEach",
    (client) =>
      client.transact((tx: { delete(key: string): void }) => new Set(['a', 'b']).forEach(tx.delete, tx)),
  ],
  ['empty settings', ({ quotas }) => quotas.set('a', {})],
  ['a listed quota', ({ quotas }) => quotas.set('a', { prefix: 'a', keys: 0, bytes: 0, counting: false })],
  [
    'the state of a watch',
    (client) => client.watch({ from: 'a', withState: true, previous: true, fromRevision: 0 }).return(),
  ],
])('neither refused nor reported: %s', async (_, call) => {
  expect(await warningsOf(call)).toEqual([]);
});

class Policy {
  get ttlMs(): number {
    return 60_000;
  }

  get signal(): null {
    return null;
  }
}

test.each<[string, Call]>([
  ['a TTL that is a getter', ({ kv }) => kv.touch('a', new Policy())],
  ['options that name the node of a read', ({ kv }) => kv.deletePrefix('a', { from: 1 })],
  ['a limit for the deletion of one key', ({ kv }) => kv.delete('a', { limit: 10 })],
  ['no limit', ({ kv }) => kv.deletePrefix('a', { limit: Infinity })],
  ['an empty bound', ({ kv }) => kv.deleteRange({ prefix: 'a', to: '' })],
  ['conditions that are switched off', ({ kv }) => kv.put('a', '', { dryRun: 0, nx: '', ifMatch: '' })],
  ['a password that is switched off', ({ auth }) => auth.addUser('a', { password: false })],
  [
    'a listed quota as a range',
    ({ kv }) => kv.deleteRange({ prefix: 'a', keys: 2, bytes: 6, counting: false }),
  ],
  [
    'a lease as options',
    async ({ kv, leases }) => kv.deletePrefix('a', await leases.grant({ ttlMs: 9_000 })),
  ],
  [
    "a job's run as options",
    async (client) => {
      const job = client.job(defineJob('cleanup', { attempts: 1 }));
      const clean = (run: object) =>
        Promise.all([client.kv.delete('a', run), client.registry.deregister('a', 'b', run)]);
      job.work((_: unknown, run: object) => clean(run).then(() => undefined), { signals: false });
      await job.send({});
      await client.runAllJobs();
      expect(await client.queue('cleanup').counts()).toMatchObject({ ready: 0, failed: 0 });
    },
  ],
  [
    "a workflow's run as options",
    async (client) => {
      const workflow = client.workflow(defineWorkflow('cleanup', {}));
      workflow.work(
        (_: unknown, run: { step(name: string, action: () => unknown): unknown }) =>
          run.step('a', async () => void (await client.kv.delete('a', run))),
        { signals: false },
      );
      const id = await workflow.start({});
      await client.runAllJobs();
      await workflow.result(id);
    },
  ],
  [
    'an entry as the argument of a listener',
    async ({ kv, leases }) => {
      const lease = await leases.grant({ ttlMs: 9_000 });
      await kv.put('a', '');
      await kv.get('a').then(lease.revoke.bind(lease));
    },
  ],
  [
    'a bound method as the callback of map',
    ({ registry }) => Promise.all(['a', 'b'].map(registry.deregister.bind(registry, 'service'))),
  ],
  ['the callback of a typed array', (client) => client.queue('q').remove(1, 0, Float64Array.of(1))],
  ['the callback of search parameters', ({ kv }) => kv.delete('a', 'key', new URLSearchParams('key=a'))],
  ["the callback for an object's fields", ({ kv }) => kv.delete('a', 'first', { first: 'a' })],
  ['a listener of a signal', ({ kv }) => kv.delete('a', 'SIGTERM', constants.signals.SIGTERM)],
  ['a handler of an error', ({ kv }) => kv.put('a', '', Object.assign(new Error(), { expected: 1 }))],
  [
    'a deletion as the handler of an error',
    ({ kv }) => kv.deletePrefix('a', Object.assign(new Error(), { key: 'b' })),
  ],
  [
    'a getter without a signal',
    ({ kv }) =>
      Promise.all([
        kv.put('a', '', new Policy()),
        kv.get('a', new Policy()),
        kv.deletePrefix('a', new Policy()),
      ]),
  ],
  [
    'a listener as the callback of map',
    async ({ leases }) => {
      const lease = await leases.grant({ ttlMs: 9_000 });
      await Promise.all(['a'].map(lease.revoke.bind(lease)));
    },
  ],
  [
    'a lease as the options of a break',
    async ({ leases, locks }) => locks.break('a', await leases.grant({ ttlMs: 9_000 })),
  ],
  ['the options of a read for a break', ({ locks }) => locks.break('a', { from: 1 })],
  [
    'a hook of a framework',
    async ({ leases }) => (await leases.grant({ ttlMs: 9_000 })).revoke({ name: 'server' }, () => undefined),
  ],
  [
    'an ID from a URL that a field repeats',
    async ({ shop }) => {
      const { product } = await shop.products.add({ name: 'a', priceMinor: 1, stock: 1 });
      const { productId } = product;
      expect(await shop.products.update(String(productId), { productId, name: 'b' })).toMatchObject({
        product: { name: 'b' },
      });
    },
  ],
])('a call with a harmless extra argument works: %s', async (_, call) => {
  await expect(warningsOf(call)).resolves.toBeInstanceOf(Array);
});

/** Like `method.bind(...args)`, as JavaScript allows it without types. */
const bound = (method: unknown, ...args: unknown[]) => Reflect.apply(Function.prototype.bind, method, args);

test('a bound callback keeps its bound operations and their fence', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const held = await client.locks.mutex('a').lock();
  await client.transact(async (tx) =>
    [op.put('b', '')].forEach(bound(Reflect.get(tx, 'do'), tx, op.put('a', ''))),
  );
  await held.release();
  const deletions: Operation<unknown>[] = [1].map(
    bound(op.deleteRange, op, { prefix: '' }, { fence: held.fence }),
  );
  expect(
    await client
      .txn()
      .do(...deletions)
      .commit(),
  ).toMatchObject({ kind: 'refused' });
  expect(await client.kv.count({ prefix: '' })).toBe(2);
});

test('a listener refuses a condition in options without a prototype', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const lease = await client.leases.grant({ ttlMs: 9_000 });
  await expect(lease.revoke(parse('dryRun=1'))).rejects.toThrow('would ignore the option "dryRun"');
});

async function warningsOf(call: Call): Promise<readonly string[]> {
  await using client = memoryStore({ time: 'virtual' });
  const warnings = captureWarnings();
  forgetWarnings();
  await call(client);
  await setImmediate();
  return warnings.map(({ message }) => message);
}

test.each([['SIGTERM', 15], [1, null], [{ kind: 'put', revision: 7 }]])(
  'a lease is revoked by a listener that gets %o',
  async (...given) => {
    await using client = memoryStore({ time: 'virtual' });
    captureWarnings();
    const lease = await client.leases.grant({ ttlMs: 10_000 });
    await Reflect.apply(Reflect.get(lease, 'revoke'), lease, given);
    expect(await client.leases.list()).toEqual([]);
  },
);
