/** A service acts as itself, and roles change without being retyped. */

import { expect, test } from 'vitest';
import type { Client } from '../../../../src/client/client.ts';
import { ANY_SERVICE_ROLE } from '../../../../src/core/machine/store/auth/auth-requests.ts';
import { run } from '../../../cli/run-cli.ts';
import { setUpNode } from '../../../cli/set-up-node.ts';
import { clientOf } from '../../../client/fixture.ts';
import { addUser, outcomeOf } from './role-users.ts';

const register = (client: Client, service: string) =>
  outcomeOf(client.registry.registerOnce({ service, address: '127.0.0.1', port: 1 }));

async function secure() {
  const { cluster, client: open } = await setUpNode();
  const root = await addUser(open, 'root', { roles: ['admin'] });
  await open.auth.setMode('on');
  const { endpoints } = cluster;
  const admin = clientOf(endpoints, root);
  return {
    admin,
    connect: async (...user: [string, Parameters<typeof addUser>[2]]) =>
      clientOf(endpoints, await addUser(admin, ...user)),
    kvorum: (line: string) => run(line.split(' '), { endpoints, env: { KVORUM_TOKEN: root.token } }),
  };
}

test.each([
  ['service', ['app']],
  ['gateway', ['app', 'kvorum-gateway']],
  ['shop', ['app', 'users', 'products', 'orders']],
])("the role %s registers only its user's name and its own services", async (role, allowed) => {
  const client = await (await secure()).connect('app', { roles: [role] });
  for (const name of ['ap', 'app', 'app2', 'kvorum-gateway', 'users', 'products', 'orders'])
    expect([name, await register(client, name)]).toEqual([
      name,
      allowed.includes(name) ? 'allowed' : 'DENIED',
    ]);
});

test('the users of the stored role `register-any-service` are named until it is revoked', async () => {
  const { admin, connect, kvorum } = await secure();
  await admin.auth.addRole(ANY_SERVICE_ROLE, { write: ['registry'] });
  const app = await connect('app', { roles: ['service'] });
  await admin.auth.grant('app', ANY_SERVICE_ROLE);
  expect(await register(app, 'search')).toBe('allowed');
  expect(JSON.parse((await kvorum('auth status --json')).stdout).registerAnyService).toEqual(['app']);
  expect((await kvorum('auth status')).stderr).toContain('app may register any service');
  expect(await kvorum('user revoke app register-any-service --yes')).toMatchObject({ status: 0 });
  expect([await register(app, 'search'), await register(app, 'app')]).toEqual(['DENIED', 'allowed']);
  expect((await kvorum('auth status')).stderr).not.toContain('may register any service');
});

test("a lease's grantee revokes it despite another user's key, and nobody else does", async () => {
  const { connect } = await secure();
  const [ann, bob] = [await connect('ann', { own: ['kv:ann/'] }), await connect('bob', { own: ['kv:bob/'] })];
  const { id } = await ann.leases.grant({ ttlMs: 600_000 });
  await ann.kv.put('ann/leader', 'x', { lease: id });
  await bob.kv.put('bob/note', 'x', { lease: id });
  expect([await outcomeOf(bob.leases.revoke(id)), await outcomeOf(ann.leases.revoke(id))]).toEqual([
    'DENIED',
    'allowed',
  ]);
  expect(await ann.kv.get('ann/leader')).toBeUndefined();
});

test('`role grant` and `role revoke` change single permissions, also concurrently', async () => {
  const { admin, kvorum } = await secure();
  await admin.auth.addRole('app', { read: ['kv:a/', 'kv:b/'], roles: ['observer'] });
  const lines = [
    'grant app --write kv:c --include service',
    'grant app --read kv:a/',
    'revoke app --read kv:b/ --include observer --yes',
  ];
  for (const ended of await Promise.all(lines.map((line) => kvorum(`role ${line}`))))
    expect(ended).toMatchObject({ status: 0 });
  const expected = { name: 'app', read: ['kv:a/'], write: ['kv:c'], own: [], roles: ['service'] };
  expect(await kvorum('role revoke app --write kv:c --read kv:a/x --yes')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('has no entry `read kv:a/x`'),
  });
  for (const line of [
    'grant app --include app',
    'grant missing --read kv',
    'grant service --read kv',
    'grant app',
  ])
    expect((await kvorum(`role ${line}`)).status).not.toBe(0);
  expect((await admin.auth.roles()).find(({ name }) => name === 'app')).toMatchObject(expected);
});
