import { expect, test } from 'vitest';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { EtcdFixture } from './etcd-fixture.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Starts a server on which the user `ann` has the password `secret-of-ann`. */
function begin(): Promise<EtcdFixture> {
  return EtcdFixture.start({
    logIn: ({ user, password }) =>
      user === 'ann' && password === 'secret-of-ann'
        ? Promise.resolve({ token: 'token-of-ann' })
        : Promise.reject(new StoreError('DENIED', 'the name or the password is wrong')),
  });
}

test('a user logs in with name and password, and is told if authentication is disabled', async () => {
  const etcd = await begin();
  const logIn = async (name: string, password: string): Promise<unknown> => {
    const { body } = await etcd.json('/v3/auth/authenticate', { name, password });
    return body.token ?? body.message;
  };
  expect(await logIn('ann', 'secret-of-ann')).toBe('etcdserver: authentication is not enabled');
  expect((await etcd.json('/v3/auth/status', {})).body.enabled).toBeUndefined();
  await etcd.store.auth.addUser('ann', { password: 'secret-of-ann', roles: ['admin'] });
  expect(await etcd.store.auth.setMode('observe')).toEqual({ kind: 'done' });
  expect(await logIn('ann', 'secret-of-ann')).toBe('token-of-ann');
  expect(await logIn('ann', 'wrong')).toBe('etcdserver: authentication failed, invalid user ID or password');
  expect(await logIn('', '')).toBe('etcdserver: user name is empty');
  expect((await etcd.json('/v3/auth/enable', {})).body.message).toBe('etcdserver: root user does not exist');
});

test('users, roles and permissions change as in etcd', async () => {
  const etcd = await begin();
  const say = async (path: string, body: object): Promise<unknown> => {
    const { header: _, ...response } = (await etcd.json(`/v3/auth/${path}`, body)).body;
    return response.message ?? response;
  };
  expect(await say('user/add', { name: 'bob', password: 'secret-of-bob' })).toEqual({});
  expect(await say('user/add', { name: 'bob', password: 'x' })).toBe('etcdserver: user name already exists');
  expect(await say('role/add', { name: 'jobs' })).toEqual({});
  expect(await say('role/get', { role: 'none' })).toBe('etcdserver: role name not found');
  expect(await say('user/grant', { user: 'bob', role: 'jobs' })).toEqual({});
  expect(await say('user/get', { name: 'bob' })).toEqual({ roles: ['jobs'] });
  expect(await say('user/get', { name: 'eve' })).toBe('etcdserver: user name not found');
  expect(await say('user/list', {})).toEqual({ users: ['bob'] });

  const all = { key: base64('jobs/'), range_end: base64('jobs0') };
  const one = { key: base64('plan') };
  const grant = (perm: object): Promise<unknown> => say('role/grant', { name: 'jobs', perm });
  await grant({ ...all, permType: 'READWRITE' });
  await grant({ ...one, permType: 'WRITE' });
  await grant({ ...one });
  await grant({ key: base64('z'), range_end: base64('\0'), permType: 'WRITE' });
  expect(await say('role/get', { role: 'jobs' })).toEqual({
    perm: [
      { ...all, permType: 'READWRITE' },
      one,
      { key: base64('z'), range_end: base64('\0'), permType: 'WRITE' },
    ],
  });
  expect((await etcd.store.auth.roles()).at(-1)).toMatchObject({ read: ['kv:jobs/', 'kv:plan'] });
  expect(await say('role/revoke', { role: 'jobs', ...all })).toEqual({});
  expect(await say('role/revoke', { role: 'jobs', ...all })).toBe(
    'etcdserver: permission is not granted to the role',
  );
  expect(await say('role/delete', { role: 'jobs' })).toEqual({});
  expect(await say('user/revoke', { name: 'bob', role: 'jobs' })).toBe(
    'etcdserver: role is not granted to the user',
  );
  expect(await say('user/delete', { name: 'bob' })).toEqual({});
  expect(etcd.bugs).toEqual([]);
});
