import { expect, test } from 'vitest';
import { logRecipientKey, requestKey } from '../../../cluster/restart/restart-messages.ts';
import { parseGrantText, parsePermissionText } from '../../../src/client/auth/permission-text.ts';
import { op } from '../../../src/client/client.ts';
import type { ConnectionEvent } from '../../../src/client/options.ts';
import { formatPermission } from '../../../src/core/machine/store/auth/permission-names.ts';
import { MVCC_REQUESTS } from '../../../src/core/machine/store/history/mvcc-requests.ts';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { clientOf } from '../fixture.ts';

test.each([
  ['kv', { machine: 'kv', from: '' }],
  ['kv:orders/', { machine: 'kv', from: 'orders/', to: 'orders0' }],
  ['kv:or*', { machine: 'kv', from: 'or', to: 'os' }],
  ['kv:config', { machine: 'kv', from: 'config', to: 'config\0' }],
  ['kv:a:b', { machine: 'kv', from: 'a:b', to: 'a:b\0' }],
  ['kv:ü', { machine: 'kv', from: 'Ã¼', to: 'Ã¼\0' }],
  ['registry:billing', { machine: 'registry', from: 'billing', to: 'billing\0' }],
  ['lock:jobs/', { machine: 'kvorum-lock', from: 'jobs/', to: 'jobs0' }],
  ['collection:app.*', { machine: 'kvorum-collection', from: 'app.', to: 'app/' }],
  ['cluster:auth', { machine: 'cluster', from: 'kvorum-auth', to: 'kvorum-auth\0' }],
  ['machine:counter', { machine: 'counter', from: '' }],
  ['everything', { machine: '*', from: '' }],
])('the permission %s survives a parse and format round trip', (text, right) => {
  expect(parsePermissionText('read', text)).toEqual({ may: 'read', ...right });
  expect(formatPermission(parsePermissionText('read', text))).toBe(text);
});

test.each(['', 'orders/', 'keys:a', 'machine', 'machine:A b', '*'])(
  '%j is rejected as a permission',
  (text) => {
    expect(() => parsePermissionText('read', text)).toThrow(expect.objectContaining({ code: 'BAD_REQUEST' }));
  },
);

test.each([
  'collection:a,b',
  'collection:a b',
  'collection:a/',
  'kv:a/,kv:b/',
  'kv:a, registry',
  'shop:orders,users',
  'cluster:audit,auth',
])('%j cannot be granted, but can be named to revoke it', (text) => {
  expect(() => parseGrantText('read', text)).toThrow(expect.objectContaining({ code: 'BAD_REQUEST' }));
  expect(formatPermission(parsePermissionText('read', text))).toBe(text);
});

test.each([
  'kv:a,b',
  'queue:a,b',
  'collection',
  'collection:auth.*',
  'shop:orders',
  'machine:counter',
  'everything',
])('%j can be granted', (text) =>
  expect(parseGrantText('read', text)).toEqual(parsePermissionText('read', text)),
);

test('a range that is not a prefix is shown with both bounds', () => {
  expect(formatPermission({ machine: 'kv', may: 'read', from: 'a', to: 'c' })).toBe('kv from "a" to "c"');
});

test('after authorization is enabled on a new cluster, callers need credentials', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const endpoint = cluster.address(1);
  const { auth } = clientOf([endpoint]);
  expect(await auth.setMode('on')).toMatchObject({ kind: 'refused', reason: 'nobody-left' });
  expect(await auth.addUser('ann', { password: 'open', roles: ['admin'] })).toEqual({ kind: 'done' });
  expect(await auth.addUser('ann')).toMatchObject({ reason: 'user-exists' });
  expect(await auth.updateUser('nan', { active: true })).toMatchObject({ reason: 'unknown-user' });
  expect(await auth.setRole('jobs', {})).toMatchObject({ reason: 'unknown-role' });
  const permissions = { read: ['kv:jobs/'], write: ['kv:jobs/', 'registry:worker'] };
  expect(await auth.addRole('jobs', permissions)).toEqual({ kind: 'done' });
  expect(await auth.addRole('jobs', { roles: ['jobs'] })).toMatchObject({ reason: 'role-exists' });
  expect(await auth.setRole('jobs', { roles: ['jobs'] })).toMatchObject({ reason: 'role-cycle' });
  expect((await auth.roles()).at(-1)).toEqual({ name: 'jobs', ...permissions, own: [], roles: [] });
  await auth.addUser('worker', { roles: ['jobs'] });
  const made = await auth.createToken('worker', { label: 'host 7', ttlMs: 3_600_000 });
  if (made.kind === 'refused') throw new Error(made.message);
  expect(await auth.tokens({ user: 'worker' })).toMatchObject([{ id: made.id, label: 'host 7' }]);
  expect(await auth.setMode('on')).toEqual({ kind: 'done' });

  const worker = clientOf([endpoint], { token: made.token });
  await worker.kv.put('jobs/1', 'x');
  await expect(worker.kv.put('config', 'x')).rejects.toMatchObject({ code: 'DENIED' });
  const ann = clientOf([endpoint], { user: 'ann', password: 'open' });
  expect(await ann.auth.mode()).toBe('on');
  expect((await ann.auth.users()).map(({ name }) => name)).toEqual(['ann', 'worker']);
  expect(await ann.auth.revokeToken(made.id)).toEqual({ kind: 'done' });
  const read = (): Promise<unknown> =>
    worker.kv.get('jobs/1').then(
      () => undefined,
      (error: unknown) => error,
    );
  const denial = await until('the end of the connection', read);
  expect(denial).toMatchObject({ code: 'DENIED', message: expect.stringContaining('was revoked') });
});

test('a certificate of a user or a CA cannot be mapped to another user', async () => {
  await using store = memoryStore();
  const authority = createAuthority({ name: 'Example CA' });
  const { cert } = issueCertificate(authority, { identity: { kind: 'user', name: 'ann' } });
  const added = (file: string): Promise<unknown> => store.auth.addCertificate('billing', file);
  await expect(added(cert)).rejects.toThrow('the certificate already identifies the user ann');
  await expect(added(authority.cert)).rejects.toThrow('this is a CA certificate');
});

test('a client with a password logs in again when its login is no longer valid', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const endpoint = cluster.address(1);
  const { auth } = clientOf([endpoint]);
  await auth.addUser('Jörg', { password: 'open', roles: ['admin'] });
  await auth.setMode('on');
  const events: string[] = [];
  const onConnection = ({ kind }: ConnectionEvent): void => void events.push(kind);
  // Some systems encode ö as two code points.
  const joerg = clientOf([endpoint], { user: 'Jo\u0308rg', password: 'open', onConnection });
  const watch = joerg.watch({ key: 'a' });
  const next = watch.next();
  await joerg.kv.get('a');
  const other = clientOf([endpoint], { user: 'Jörg', password: 'open' });
  expect(await other.auth.updateUser('Jörg', { password: 'open' })).toEqual({ kind: 'done' });
  await until('another login', () => events.filter((kind) => kind === 'connected').length > 1);
  await joerg.kv.put('a', 'x');
  expect(await next).toMatchObject({ value: { key: 'a' } });
});

test('only an administrator can name the recipient of the log lines of a restart', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  const { auth } = clientOf(endpoints);
  await auth.addRole('keys', { own: ['kv'], write: ['cluster:past'] });
  const withRole = async (role: string) => {
    await auth.addUser(role, { roles: [role] });
    const made = await auth.createToken(role);
    if (made.kind === 'refused') throw new Error(made.message);
    return clientOf(endpoints, { token: made.token });
  };
  const [admin, ...others] = await Promise.all([withRole('admin'), withRole('gateway'), withRole('keys')]);
  await auth.setMode('on');
  const key = logRecipientKey('search');
  await admin.kv.put(key, 'admin');
  const keys = [{ key, value: Buffer.from('other'), createRevision: 1, modRevision: 1, version: 1 }];
  for (const client of others) {
    await client.kv.put(requestKey('search'), '');
    const outcomes = await Promise.allSettled([
      // These two form a batch.
      client.kv.put(key, 'other'),
      client.kv.put(key, 'other'),
      client.kv.compareAndSet(key, { version: 1 }, 'other'),
      client.txn().do(op.put(key, 'other')).commit(),
      client.machine(MVCC_REQUESTS).command({ kind: 'import', revision: 0, keys, deleted: [] }),
    ]);
    expect(outcomes).toMatchObject(outcomes.map(() => ({ reason: { code: 'DENIED' } })));
    expect((await client.kv.get(key))?.text()).toBe('admin');
  }
});
