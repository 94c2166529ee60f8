/** Ranges, settings and conditions that a call would ignore, and the similar calls that are right. */

import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { op } from '../../../src/client/txn/operations.ts';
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
