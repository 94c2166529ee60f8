/** Ranges, settings and conditions that a call would ignore, and the similar calls that are right. */

import { constants } from 'node:os';
import { parse } from 'node:querystring';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { TXN_DEPTH_MAX, TXN_PARTS_MAX } from '../../../src/core/machine/root/txn/txn-requests.ts';
import {
  command,
  connect,
  defineJob,
  defineMachine,
  defineWorkflow,
  each,
  event,
  field,
  hashPassword,
  nodeConfig,
  op,
  type Operation,
  RetryAfter,
} from '../../../src/index.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { ticket, tickets } from '../collection/fixture.ts';
import { recordRequests } from './record-requests.ts';

// oxlint-disable-next-line typescript/no-explicit-any -- most of these calls are wrong
type Call = (client: any) => unknown;

const wide = { prefix: 'log/', to: 'log/2' };
const anything = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
} as const;

class Policy {
  get ttlMs(): number {
    return 60_000;
  }
}

async function expectRefusal(message: string, call: Call): Promise<void> {
  await using client = memoryStore({ time: 'virtual' });
  const requests = recordRequests(client.channel);
  await expect(async () => call(client)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining(message),
  });
  expect(requests).toEqual([]);
}

test.each<[string, Call]>([
  ['put() has no option "ttl": did you mean "ttlMs"?', ({ kv }) => kv.put('a', '', { ttl: 1 })],
  ['has no option "fense": did you mean "fence"?', ({ kv }) => kv.put('a', '', { fense: {} })],
  ['has no option "toString"', ({ kv }) => kv.get('a', { toString: 'a' })],
  ['each() takes no further argument', () => Reflect.apply(each, undefined, ['tags', 'labels'])],
  ['event() has no option', () => Reflect.apply(event, undefined, [{ fields: {} }])],
  ['RetryAfter() has no option "attempts"', () => new RetryAfter(1, { attempts: 1 } as never)],
  ['createToken() has no option "ttl"', ({ auth }) => auth.createToken('a', { ttl: 1 })],
  [
    'has no option "passing": did you mean "passingOnly"?',
    ({ registry }) => registry.lookup('a', { passing: true }),
  ],
  ['scan() has no option "limit"', ({ kv }) => kv.scan({ prefix: '' }, { limit: 1 })],
  ['scan() has no option "limit"', (client) => client.collection(tickets).scan('id', { limit: 1 })],
  ['list() has no option "limit"', ({ kv }) => kv.list('', { limit: 1 }).next()],
  ['history() has no option "limit"', ({ past }) => past.history('a', { limit: 1 }).next()],
  ['has no option "dryRun"', ({ kv }) => kv.delete('a', { dryRun: false })],
  ['has no option "dryRun"', ({ kv }) => kv.delete('a', parse('dryRun=1'))],
  ['get() has no option "fence"', ({ kv }) => kv.get('a', { fence: { lock: 'a', token: 1 } })],
  ['keepTtl of put() must be true or false', ({ kv }) => kv.put('a', '', { keepTtl: 'true' })],
  ['must be one of put, delete', (client) => client.watch('a', { only: 'puts' })],
  ['timeoutMs of lock() must be a number, not NaN', ({ locks }) => locks.mutex('a').lock({ timeoutMs: NaN })],
  ['must be a plain object, not an instance of a class', ({ kv }) => kv.put('a', '', new Policy())],
  [
    'must be a plain object, not a AbortSignal',
    ({ locks }) => locks.mutex('a').run(() => 1, AbortSignal.abort()),
  ],
  ['must be a plain object, not a number', ({ kv }) => kv.put('a', '', 60_000)],
  ['must be a plain object, not a string', ({ auth }) => auth.tokens('bob')],
  ['must be a plain object, not a string', ({ kv }) => kv.delete('a', 'SIGTERM')],
  ['must be a plain object, not a string', ({ kv }) => kv.delete('a', 'first', { first: 'a' })],
  ['watch() has no argument 2', (client) => client.watch({ key: 'a' }, { fromRevision: 1 })],
  ['the option group of send() must not be null', (client) => client.queue('q').send('', { group: null })],
  ['the option ttlMs of put() must not be null', ({ kv }) => kv.put('a', '', { ttlMs: null })],
  ['has both "prefix" and "to"', ({ kv }) => kv.deleteRange(wide)],
  ['has both "prefix" and "to"', ({ kv }) => kv.range(wide)],
  ['has both "prefix" and "to"', (client) => client.txn().if(wide, 'missing')],
  ['watch() takes either a key or the option "to"', (client) => client.watch({ key: 'a', to: 'b' })],
  ['has no field "too": did you mean "to"?', ({ kv }) => kv.deleteRange({ from: 'a', too: 'b' })],
  ['has no field "limit"', ({ kv }) => kv.count({ from: 'a', limit: 1 })],
  ['has no field "modRev"', ({ kv }) => kv.compareAndSet('a', { modRev: 1, version: 1 }, '')],
  ["if() takes no further argument after 'exists'", (client) => client.txn().if('a', 'exists', false)],
  ['undefined as the value', (client) => client.txn().if('a', 'modRevision', '>', undefined)],
  ['an older copy of the package', (client) => client.collection({ ...tickets, shape: {} })],
  ['the fields of find-orders must be an object', ({ shop }) => shop.orders.find(7)],
  ['but the call is for productId', ({ shop }) => shop.products.update('5', { productId: 6 })],
  ['has no field "dryRun"', ({ gateway }) => gateway.apply({}, { base: 0, dryRun: true })],
  ['has no field "ifMatch"', (client) => client.queue('q').acknowledge({ id: 1, receipt: 1, ifMatch: 1 })],
  ['has no field "disabled"', ({ auth }) => auth.updateUser('a', { roles: [], disabled: true })],
  ['updateUser() changes nothing', ({ auth }) => auth.updateUser('a', { password: undefined })],
  ['a password must be a string', ({ auth }) => auth.updateUser('a', { password: Buffer.from('secret') })],
  ['has no field "reads"', ({ auth }) => auth.setRole('a', { reads: ['kv'] })],
  ['must be a plain object, not a list', ({ auth }) => auth.addRole('a', ['kv'])],
  ['has no field "keyMax": did you mean "keysMax"?', ({ quotas }) => quotas.set('a', { keyMax: 1 })],
  ['must be a plain object, not undefined', ({ quotas }) => quotas.set('a', undefined)],
  ['must be a plain object, not a number', ({ collections }) => collections.limit('a', 100)],
  ['has no field "age": did you mean "ageMs"?', ({ past }) => past.keep({ age: 1 })],
  ['touch() needs a TTL', ({ kv }) => kv.touch('a', { ttlMs: undefined })],
  ['configure() has no option "maxBytes"', (client) => client.queue('q').configure({ maxBytes: 1 })],
  [
    'is no host name or IP address',
    ({ registry }) => registry.register({ service: 'a', address: 'h:80', port: 80 }),
  ],
  ['has no option "ifAbsent"', ({ kv }) => [{ ifAbsent: true }].map(kv.put.bind(kv, 'a', ''))[0]],
  ['has no option "dryRun"', ({ kv }) => Promise.all([1].map(kv.delete.bind(kv, 'a', { dryRun: true })))],
  [
    'has no option "ifMatch"',
    ({ kv }) => kv.delete('a', { ifMatch: 1 }, 'SIGTERM', constants.signals.SIGTERM),
  ],
  // The position would be the amount.
  [
    'not a list',
    (client) => ['views'].map(client.collection(tickets).increment.bind(client.collection(tickets), 't1'))[0],
  ],
  ['has no option "maxLength": did you mean "max"?', () => field.text({ maxLength: 3 } as never)],
  ['field.integer() has no argument 2', () => Reflect.apply(field.integer, field, [0, 10])],
  [
    'has no option "mayGrows"',
    () => command({ fields: {}, apply: () => ({ result: 1 }), mayGrows: true } as never),
  ],
  ['has no option "migration"', () => defineMachine({ name: 'a', commands: {}, queries: {}, migration: [] })],
  ['takes no further argument', () => Reflect.apply(hashPassword, undefined, ['secret', 10])],
  ['has no option "times"', () => memoryStore({ times: 'virtual' } as never)],
  [
    'has at cause an instance of Error',
    (client) => client.job(defineJob('a', { fields: anything })).send({ cause: new Error('a') }),
  ],
  [
    'is an instance of ArrayBuffer',
    (client) => client.workflow(defineWorkflow('a', { input: anything })).start(new ArrayBuffer(1)),
  ],
  ['is an instance of Error', (client) => client.queue('q').signal(1, 'a', new Error('a'))],
])('a stray argument is refused before anything is sent: %s', expectRefusal);

test.each<[string, Call]>([
  ['"prefix" in deletePrefix() is empty', ({ kv }) => kv.deletePrefix('')],
  ['"prefix" in deletePrefix() is empty', ({ kv }) => kv.deletePrefix(new Uint8Array())],
  ['"prefix" in op.deleteRange() is undefined', () => op.deleteRange({ prefix: undefined as never })],
  ['"to" in deleteRange() is undefined', ({ kv }) => kv.deleteRange({ from: 'a', to: undefined })],
  ['"from" in deleteRange() is empty', ({ kv }) => kv.deleteRange({ from: '', to: 'b' })],
  ['or { all: true }', ({ kv }) => kv.deleteRange({})],
  ['or { all: true }', ({ kv }) => kv.deleteRange({ all: 'false' })],
  ['or { all: true }', ({ kv }) => kv.deleteRange({ all: true, prefix: 'a' })],
  ['must be an object, not undefined', (client) => client.collection(tickets).deleteMany('id', undefined)],
  ['"gt" in updateMany() is empty', (client) => client.collection(tickets).updateMany('id', { gt: '' }, {})],
  [
    '"filter" in deleteMany() is null',
    (client) => client.collection(tickets).deleteMany('id', { filter: null }),
  ],
  [
    '"equal" in deleteMany() is empty',
    (client) => client.collection(tickets).deleteMany('byEmail', { equal: [] }),
  ],
  ['the id of returnFailed() is undefined', (client) => client.queue('q').returnFailed(undefined)],
  ['name of silence() is empty', ({ alerts }) => alerts.silence({ name: '' })],
  ['subject of silence() is undefined', ({ alerts }) => alerts.silence({ name: 'a', subject: undefined })],
  ['must be an object, not undefined', ({ alerts }) => alerts.silence(undefined)],
  ['user of tokens() is undefined', ({ auth }) => auth.tokens({ user: undefined })],
  ['the userId of find() is undefined', ({ shop }) => shop.orders.find({ userId: undefined })],
  ['the permission kv: has an empty name', ({ auth }) => auth.addRole('a', { read: ['kv:'] })],
])('an unset value never means all: %s', expectRefusal);

test.each<[string, Call]>([
  ['absent options', ({ kv }) => kv.put('a', '', false)],
  ['an unknown option that is undefined', ({ kv }) => kv.put('a', '', { ttl: undefined })],
  ['options of another realm', ({ kv }) => kv.put('a', '', runInNewContext('({ ttlMs: 9000 })'))],
  ['a null signal', ({ kv }) => kv.get('a', { signal: null })],
  ['an undefined bound of a read', ({ kv }) => kv.range({ prefix: '', to: undefined })],
  ['an omitted bound', ({ kv }) => Promise.all([kv.deleteRange({ from: 'a' }), kv.deleteRange({ to: 'a' })])],
  ['an omitted range', (client) => client.collection(tickets).deleteMany('id')],
  ['an empty value in equal', (client) => client.collection(tickets).deleteMany('byEmail', { equal: [''] })],
  ['the callback of map', ({ kv }) => Promise.all(['a', 'b'].map(kv.delete, kv))],
  ['an operation as the callback of map', () => [{ prefix: 'a' }, { prefix: 'b' }].map(op.deleteRange)],
  [
    'a bound callback',
    ({ registry }) => Promise.all(['a', 'b'].map(registry.deregister.bind(registry, 'service'))),
  ],
  [
    "a set's forEach",
    (client) =>
      client.transact((tx: { delete(key: string): void }) => new Set(['a', 'b']).forEach(tx.delete, tx)),
  ],
  ['the callback of a typed array', (client) => client.queue('q').remove(1, 0, Float64Array.of(1))],
  ['the callback of search parameters', ({ kv }) => kv.delete('a', 'key', new URLSearchParams('key=a'))],
  ['a listener of a signal', ({ kv }) => kv.delete('a', 'SIGTERM', constants.signals.SIGTERM)],
  ['a handler of an error', ({ kv }) => kv.deletePrefix('a', Object.assign(new Error(), { key: 'b' }))],
  ['empty settings', ({ quotas }) => quotas.set('a', {})],
  ['a password that is switched off', ({ auth }) => auth.addUser('a', { password: false })],
  ['a held lock for a read', async ({ kv, locks }) => kv.get('a', await locks.mutex('a').lock())],
  [
    "a lock's scope, spread",
    ({ kv, locks }) =>
      locks.semaphore('a', 2).run((scope: object) => kv.put('a', '', { ...scope, ttlMs: 9_000 })),
  ],
  [
    'a Buffer as a payload',
    (client) => client.job(defineJob('a', { fields: anything })).send(Buffer.from('a')),
  ],
])('a call works with %s', async (_, call) => {
  await using client = memoryStore({ time: 'virtual' });
  await expect(
    (async () => {
      await call(client);
    })(),
  ).resolves.toBeUndefined();
});

test('an unknown field of a document that contains itself is refused', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const circular: unknown[] = [];
  circular.push(circular, circular);
  await client.collection(tickets).insert(ticket(1));
  await expect(client.collection(tickets).upsert(ticket(1, { other: circular }))).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
});

test('inherited options take effect', async () => {
  await using client = memoryStore({ time: 'virtual' });
  await client.kv.touch('a', Object.create({ ttlMs: 9_000 }));
  await client.kv.put('a', '', Object.create({ ttlMs: 9_000 }));
  expect(await client.kv.timeToLive('a')).toMatchObject({ leftMs: 9_000 });
});

const invalid = (name: string) =>
  expect.objectContaining({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining(`did you mean "${name}"?`),
  });

test('a client and a node refuse an unknown setting as invalid configuration', () => {
  expect(() => connect('127.0.0.1:1', { timeout: 1 } as never)).toThrow(invalid('timeoutMs'));
  expect(() => nodeConfig({ id: 1, clusterId: 'a', directory: 'a', machine: [] } as never)).toThrow(
    invalid('machines'),
  );
  const members = [{ id: 1, address: '127.0.0.1:1', learner: true }];
  expect(() => nodeConfig({ id: 1, clusterId: 'a', directory: 'a', members })).toThrow(
    invalidWith('no field "learner"'),
  );
});

const invalidWith = (text: string) =>
  expect.objectContaining({ code: 'CONFIG_INVALID', message: expect.stringContaining(text) });
const connectWith = (tls: unknown) => () => connect('127.0.0.1:1', { tls } as never);

test('a client and a node refuse TLS settings that they would ignore', () => {
  expect(connectWith({ certFile: 'a.pem' })).toThrow(invalidWith('did you mean "cert"?'));
  expect(connectWith({ servername: 'a' })).toThrow(invalidWith('has no field "servername"'));
  expect(connectWith('ca.pem')).toThrow(invalidWith('must be a plain object'));
  const node = { id: 1, clusterId: 'a', directory: 'a', address: '127.0.0.1:1' };
  const tls = { ca: 'a', cert: 'a', key: 'a', mode: 'require' };
  expect(() => nodeConfig({ ...node, tls: { ...tls, renew: true } } as never)).toThrow(
    invalidWith('did you mean "renews"?'),
  );
  expect(() => nodeConfig({ ...node, tls: { ...tls, mode: 'required' } } as never)).toThrow(
    invalidWith('one of accept, require'),
  );
});

test.each<[string, (client: ReturnType<typeof memoryStore>) => Promise<unknown>]>([
  ['at once', ({ kv }) => kv.deleteRange({ all: true })],
  ['in parts', ({ kv }) => kv.deleteRange({ all: true }, { inParts: true })],
  ['under a fence', async ({ kv, locks }) => kv.deleteRange({ all: true }, await locks.mutex('a').lock())],
  [
    'in a transaction',
    async (client) =>
      Object(
        await client
          .txn()
          .do(op.deleteRange({ all: true }))
          .commit(),
      ).results[0],
  ],
])("{ all: true } deletes every key but Kvorum's own, %s", async (_, deleteAll) => {
  await using client = memoryStore({ time: 'virtual' });
  for (const key of ['a', 'kvorum', 'kvorum/own', 'kvorum0', 'z']) await client.kv.put(key, '');
  expect(await deleteAll(client)).toEqual({ deleted: 4 });
  expect((await client.kv.range({ prefix: '' })).entries.map(({ key }) => key)).toEqual(['kvorum/own']);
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
  const deletions: Operation<unknown>[] = [held].map(bound(op.deleteRange, op, { all: true }));
  expect(await client.txn().do(deletions).commit()).toMatchObject({ kind: 'refused' });
  expect(await client.kv.count({ prefix: '' })).toBe(2);
});

test('a transaction discards nothing', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const debit = client.txn().do(op.put('debit', ''));
  expect(() => debit.do(op.put('credit', ''))).toThrow('a second do() would discard');
  expect(() => client.txn().else([]).else([])).toThrow('a second else() would discard');
  const [failing, holding] = [debit.if('a', 'exists'), debit.if('a', 'missing')];
  await expect(debit.commit()).rejects.toThrow('lacks what its if() has added');
  await expect(client.txn().do(debit).commit()).rejects.toThrow('lacks what its if() has added');
  expect(await failing.commit()).toMatchObject({ kind: 'failure' });
  expect(await holding.commit()).toMatchObject({ kind: 'success' });
});

test('a transaction gets no operations without a condition that its caller has dropped', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const base = client.txn();
  const guarded = base.if('a', 'exists');
  expect(() => base.do(op.put('a', ''))).toThrow('lacks what its if() has added');
  expect(() => base.else(op.put('a', ''))).toThrow('lacks what its if() has added');
  expect(await guarded.do(op.put('a', '')).commit()).toMatchObject({ kind: 'failure' });
  expect(await base.do(op.put('a', '')).commit()).toMatchObject({ kind: 'success' });
});

test('a transaction is refused by the call that takes it past a limit', async () => {
  await using client = memoryStore({ time: 'virtual' });
  let long = client.txn();
  for (let count = 0; count < TXN_PARTS_MAX; count++) long = long.if('a', 'missing');
  expect(() => long.if('a', 'missing')).toThrow('at most 10000 comparisons');
  expect(() => long.do(op.get('a'))).toThrow('at most 10000 comparisons');
  expect(await long.commit()).toMatchObject({ kind: 'success' });
  let deep = client.txn().do([] as Operation<unknown>[]);
  for (let depth = 1; depth < TXN_DEPTH_MAX; depth++) deep = client.txn().do([deep] as Operation<unknown>[]);
  expect(() => client.txn().do(deep)).toThrow('transactions are nested');
  expect(await deep.commit()).toMatchObject({ kind: 'success' });
});

test('a read in transact is refused if it would miss a write of tx.do, and only then', async () => {
  await using client = memoryStore({ time: 'virtual' });
  await client.transact(async (tx) => {
    const own = tx.collection(tickets);
    await own.get('t1');
    tx.do(op.deleteRange({ prefix: 'cart/' }), client.collection(tickets).op.insert(ticket(1)));
    for (const read of [
      tx.get('cart/1'),
      tx.range({ prefix: 'c' }),
      own.get('t1'),
      own.getMany(['t1']),
      own.count(),
      own.query('id'),
    ].map((pending) => pending.catch(String)))
      expect(await read).toContain('a read would miss that write');
    expect([await tx.get('other'), await own.get('t2')]).toEqual([undefined, undefined]);
  });
});

test('close() serves as a listener, and as the callback of a promise', async () => {
  const [listening, chained] = [memoryStore({ time: 'virtual' }), memoryStore({ time: 'virtual' })];
  const controller = new AbortController();
  const closed = new Promise((resolve) => {
    controller.signal.addEventListener('abort', (event) =>
      resolve(Reflect.apply(listening.close.bind(listening), undefined, [event])),
    );
  });
  controller.abort();
  await Promise.all([closed, chained.kv.put('a', '').then(chained.close.bind(chained))]);
  for (const { kv } of [listening, chained])
    await expect(kv.get('a')).rejects.toMatchObject({ code: 'CLOSED' });
});

test('connect() names a null option, and lists only its public options', () => {
  expect(() => connect('127.0.0.1:1', { token: null } as never)).toThrow(
    'the option token of connect() must not be null',
  );
  expect(() => connect('127.0.0.1:1', { colour: 1 } as never)).toThrow(
    expect.objectContaining({
      advice: expect.stringMatching(/^(?!.*(?:currentToken|target|learned|standbyDelayMs)).*timeoutMs/),
    }),
  );
});
