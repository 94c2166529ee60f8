/** Authorization bypasses that were found in other stores. */

import { expect, test } from 'vitest';
import type { Permission } from '../../../src/core/machine/framework/requests.ts';
import { GuardedCluster, headersOf } from '../../node/guarded-cluster.ts';
import { TestSession } from '../../node/in-process-cluster.ts';
import { type RawClient } from '../../node/raw-client.ts';
import { until } from '../../support/until.ts';

const value = new Uint8Array([1]);
const put = (key: string, more: object = {}): object => ({ kind: 'put', key, value, ...more });
const txn = (parts: object): object => ({ kind: 'txn', ...parts });
const denied = { kind: 'error', code: 'DENIED' };
const within = (may: Permission['may'], prefix: string): Permission => ({
  machine: 'kv',
  may,
  from: prefix,
  to: `${prefix.slice(0, -1)}0`,
});
/** The tenant may write under `tenant/`, and read one key there. */
const USERS = {
  tenant: [
    within('write', 'tenant/'),
    { machine: 'kv', may: 'read', from: 'tenant/a', to: 'tenant/a\0' },
  ] satisfies Permission[],
  reader: [within('read', 'secret/')],
};

const query = (body: object): Parameters<RawClient['ask']>[0] => ({
  kind: 'query',
  machine: 'kv',
  consistency: 'linearizable',
  body,
});

test('a branch of a nested transaction requires the same permissions as a separate command', async () => {
  await using guarded = await GuardedCluster.start(1, USERS);
  const tenant = await guarded.session('tenant');
  const inner = txn({ success: [put('secret/a')], failure: [{ kind: 'get', key: 'secret/a' }] });
  expect(await tenant.ask('kvorum-txn', txn({ success: [inner] }))).toMatchObject(denied);
  expect(await tenant.ask('kvorum-txn', txn({ failure: [txn({ failure: [inner] })] }))).toMatchObject(denied);
  expect(
    await tenant.ask('kvorum-txn', txn({ success: [txn({ success: [put('tenant/b')] })] })),
  ).toMatchObject({ kind: 'result' });
});

test('a put returns the previous value only to users who may read the key', async () => {
  await using guarded = await GuardedCluster.start(1, USERS);
  const tenant = await guarded.session('tenant');
  for (const ask of [
    (body: object) => tenant.ask('kv', body),
    (body: object) => tenant.ask('kvorum-txn', txn({ success: [body] })),
    (body: object) => tenant.ask('kvorum-txn', txn({ success: [txn({ failure: [body] })] })),
  ]) {
    expect(await ask(put('tenant/a', { previous: true }))).toMatchObject({ kind: 'result' });
    expect(await ask(put('tenant/b', { previous: true }))).toMatchObject(denied);
    expect(await ask(put('tenant/b', { expect: { version: 9 } }))).toMatchObject(denied);
  }
});

test('a permission for one key allows a watch of that key only', async () => {
  await using guarded = await GuardedCluster.start(1, USERS);
  const tenant = await guarded.client('tenant');
  const watch = { kind: 'watch', machine: 'kv', key: 'tenant/a', fromRevision: 1 } as const;
  tenant.send({ ...watch, request: 901, prefix: false, to: '' });
  expect(await tenant.next('watch-ended')).toMatchObject({ request: 901, code: 'DENIED' });
  tenant.send({ ...watch, request: 902, prefix: true });
  expect(await tenant.next('watch-ended')).toMatchObject({ request: 902, code: 'DENIED' });
  tenant.send({ ...watch, request: 903, prefix: false });
  expect(await tenant.next('watch-started')).toMatchObject({ request: 903 });
});

test('administration, leases and compaction also require permissions', async () => {
  await using guarded = await GuardedCluster.start(1, USERS);
  const reader = await guarded.client('reader');
  reader.send(
    { kind: 'member-list', request: 901 },
    { kind: 'leader-transfer', request: 902, to: 1 },
    { kind: 'status-request', request: 903 },
  );
  for (let frame = 1; frame <= 3; frame++) expect(await reader.next('error')).toMatchObject(denied);
  const session = await TestSession.open(reader);
  expect(await session.ask('kvorum-lease', { kind: 'grant', ttlMs: 60_000 })).toMatchObject(denied);
  expect(await session.ask('kvorum-past', { kind: 'compact', revision: 1 })).toMatchObject(denied);
});

test('listing the keys of a lease or revoking it requires permissions for those keys', async () => {
  await using guarded = await GuardedCluster.start(1, USERS);
  const root = await guarded.session('root');
  const id = 'lease-01';
  await root.run('kvorum-lease', { kind: 'grant', id, ttlMs: 60_000 });
  await root.run('kv', put('secret/a', { lease: id }));
  const tenant = await guarded.session('tenant');
  const lease = (body: object): Promise<object> => tenant.ask('kvorum-lease', { id, ...body });
  expect(await lease({ kind: 'time-to-live' })).toMatchObject({ kind: 'result' });
  expect(await lease({ kind: 'time-to-live', keys: true })).toMatchObject(denied);
  expect(await lease({ kind: 'revoke' })).toMatchObject(denied);
  expect(
    await tenant.ask(
      'kvorum-txn',
      txn({ success: [{ kind: 'command', machine: 'kvorum-lease', body: { kind: 'revoke', id } }] }),
    ),
  ).toMatchObject(denied);
});

test('permissions are also checked when the store is full', async () => {
  await using guarded = await GuardedCluster.start(1, USERS, { stateBytesMax: 200_000 });
  const tenant = await guarded.session('tenant');
  const large = new Uint8Array(20_000);
  let last: object = {};
  for (let at = 0; at < 100 && !('code' in last); at++)
    last = await tenant.ask('kv', put(`tenant/${at}`, { value: large }));
  expect(last).toMatchObject({ code: 'NO_SPACE' });
  expect(await tenant.ask('kv', { kind: 'delete', key: 'secret/a' })).toMatchObject(denied);
  expect(await tenant.ask('kvorum-auth', { kind: 'set-mode', mode: 'off' })).toMatchObject(denied);
});

test('a user never receives the response to another user’s request', async () => {
  await using guarded = await GuardedCluster.start(1, USERS);
  const root = await guarded.session('root');
  await root.run('kv', put('secret/a'));
  const [reader, tenant] = [await guarded.client('reader'), await guarded.client('tenant')];
  const get = query({ kind: 'get', key: 'secret/a' });
  const [allowed, refused] = await Promise.all([reader.ask(get), tenant.ask(get)]);
  expect([allowed, refused]).toMatchObject([{ kind: 'result' }, denied]);
  // Watches of the same keys share their events. One of the two users loses the permission.
  const watch = { kind: 'watch', request: 901, machine: 'kv', key: 'secret/', prefix: true } as const;
  const admin = await guarded.client('root');
  for (const client of [reader, admin]) {
    client.send({ ...watch, fromRevision: undefined });
    await client.next('watch-started');
  }
  await root.run('kvorum-auth', { kind: 'revoke', user: 'reader', role: 'reader' });
  await root.run('kv', put('secret/b'));
  expect(await admin.next('watch-events')).toMatchObject({ events: [{ key: 'secret/b' }] });
  expect(await reader.next('goodbye')).toMatchObject({ code: 'DENIED' });
  expect(reader.frames.filter(({ kind }) => kind === 'watch-events')).toEqual([]);
});

test('a restarted node allows and denies the same requests as the other nodes', async () => {
  await using guarded = await GuardedCluster.start(3, USERS);
  const { cluster } = guarded;
  const follower = ((await cluster.leader()) % 3) + 1;
  await cluster.stop(follower);
  const root = await guarded.session('root');
  await root.run('kvorum-auth', { kind: 'put-user', name: 'late', roles: ['reader'] });
  await root.run('kv', put('secret/a'));
  await cluster.startNode(follower);
  const ask = async (user: string, key: string): Promise<object> => {
    const client = await cluster.client(follower, headersOf(user));
    return client.ask(query({ kind: 'get', key }));
  };
  await until('the node answers', async () => 'result' in (await ask('reader', 'secret/a')) || undefined);
  expect(await ask('tenant', 'secret/a')).toMatchObject(denied);
  expect(await ask('reader', 'tenant/a')).toMatchObject(denied);
});
