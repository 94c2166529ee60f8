import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import type { RecordTree } from '../../../src/core/records/record-tree.ts';
import { Permissions } from '../../../src/core/replica/shared/permissions.ts';
import { type CheckedCertificate, Authenticator } from '../../../src/node/auth/authenticator.ts';
import { knownCertificate } from '../../../src/node/auth/known-certificate.ts';
import { operatorToken } from '../../../src/node/auth/login-tokens.ts';
import { builtInMachines } from '../../../src/node/built-in-machines.ts';
import { Store } from '../../core/machine/store.ts';
import { GuardedCluster, headersOf } from '../guarded-cluster.ts';
import { refusalOf } from '../raw-client.ts';

const TOKEN = 'kvt_of-ada';

function guardedRecords(): RecordTree {
  const store = new Store(builtInMachines()).upgrade();
  const auth = (body: object): unknown => store.run('kvorum-auth', body);
  const secret = new Uint8Array(32);
  auth({ kind: 'put-user', name: 'ada', roles: ['admin'], secret });
  auth({ kind: 'add-token', user: 'ada', hash: createHash('sha256').update(TOKEN).digest() });
  expect(auth({ kind: 'set-mode', mode: 'on' })).toEqual({ kind: 'done' });
  return store.tree;
}

test('a node without its records admits no new caller, but keeps the callers that it has authenticated', async () => {
  const tree = guardedRecords();
  let records: RecordTree | undefined = tree;
  const authenticator = new Authenticator({
    clusterId: 'test',
    records: () => records,
    permissions: () => new Permissions(),
    catchUp: () => Promise.resolve(records !== undefined),
    clusterWallMs: () => 0,
  });
  authenticator.follow(tree);
  const ada = { authorization: `Bearer ${TOKEN}`, certificate: undefined, address: '::1', isTrusted: true };
  const authentication = await authenticator.admit(ada);
  if (!('principal' in authentication)) throw new Error(authentication.refusal);
  records = undefined;
  expect(await authenticator.admit(ada)).toHaveProperty('isUnsure', true);
  expect(await authenticator.admit({ ...ada, authorization: undefined })).toHaveProperty('isUnsure', true);
  expect(authenticator.checkPermission(authentication.principal, 'read', 'status')).toContain(
    'try another one',
  );
  expect(authentication.principal.revalidate()).toBeUndefined();
  records = tree;
  expect(await authenticator.admit(ada)).toHaveProperty('principal');
  expect(await authenticator.admit({ ...ada, authorization: undefined })).not.toHaveProperty('isUnsure');
});

test('a node that applies a rotation late gives the holders of its file time to read the new operator token', async () => {
  const store = new Store(builtInMachines()).upgrade();
  const secret = new Uint8Array(32);
  store.run('kvorum-auth', { kind: 'rotate-secret', secret });
  let wallMs = Date.now() + 3_600_000;
  const start = (): Authenticator => {
    const authenticator = new Authenticator({
      clusterId: 'test',
      records: () => store.tree,
      permissions: () => new Permissions(),
      catchUp: () => Promise.resolve(true),
      clusterWallMs: () => wallMs,
    });
    authenticator.follow(store.tree);
    return authenticator;
  };
  const late = start();
  store.run('kvorum-auth', { kind: 'rotate-secret', secret: new Uint8Array(32).fill(1) });
  late.follow(store.tree);
  const old = {
    authorization: `Bearer ${operatorToken(secret)}`,
    certificate: undefined,
    address: '::1',
    isTrusted: true,
  };
  expect(await late.admit(old)).toHaveProperty('isUnsure', true);
  expect(await start().admit(old)).toHaveProperty('isUnsure', false);
  wallMs += 3_000;
  late.follow(store.tree);
  expect(await late.admit(old)).toHaveProperty('isUnsure', false);
});

test('a node without a checker of permissions refuses its admin API', () => {
  const authenticator = new Authenticator({
    clusterId: 'test',
    records: guardedRecords,
    permissions: () => undefined,
    catchUp: () => Promise.resolve(true),
    clusterWallMs: () => 0,
  });
  expect(authenticator.checkPermission({ user: 'ada', address: '::1' }, 'read', 'backup')).toContain(
    'try another one',
  );
});

test('a certificate issued before its user was deleted, or before a revocation, is no longer valid', async () => {
  const store = new Store(builtInMachines()).upgrade();
  const auth = (body: object): unknown => store.run('kvorum-auth', body);
  const nowMs = (): number => store.aheadMs + store.timeMs;
  const { checked } = authenticatorOf(store);
  const identity = { kind: 'user', name: 'bob' } as const;
  const made = (): CheckedCertificate => ({
    identity,
    problem: undefined,
    presented: { madeMs: nowMs(), subjectHash: new Uint8Array(32) },
  });
  const [first, hour] = [made(), 3_600_000];
  store.timeMs += hour;
  auth({ kind: 'put-user', name: 'bob', roles: ['observer'] });
  expect(await checked(first)).toBe('bob');
  auth({ kind: 'delete-user', name: 'bob' });
  auth({ kind: 'put-user', name: 'bob', roles: ['observer'] });
  expect(await checked(first)).toContain('create a new one');
  expect(await checked(made())).toContain('create a new one');
  store.timeMs += 1_000;
  const second = made();
  expect(await checked(second)).toBe('bob');
  store.timeMs += hour;
  auth({ kind: 'end-certificates', user: 'bob' });
  expect([await checked(second), await checked(made())]).toEqual([await checked(first), 'bob']);
});

test('a certificate that names no user can be mapped to one, until the mapping is revoked', async () => {
  const store = new Store(builtInMachines()).upgrade();
  const auth = (body: object): unknown => store.run('kvorum-auth', body);
  const { checked } = authenticatorOf(store);
  const hash = new Uint8Array(32).fill(1);
  const company = { identity: undefined, problem: undefined, presented: { madeMs: 0, subjectHash: hash } };
  auth({ kind: 'put-user', name: 'billing', roles: ['service'] });
  const { id } = auth({ kind: 'add-token', user: 'billing', hash, certificate: true }) as {
    readonly id: number;
  };
  expect(await checked(company)).toBe('billing');
  auth({ kind: 'end-token', id });
  expect(await checked(company)).toBe('anonymous');
});

/** Returns a function that gives the user for a certificate, or the reason for its rejection. */
function authenticatorOf({ tree }: Store): { checked(certificate: CheckedCertificate): Promise<string> } {
  const records = (): RecordTree => tree;
  const options = { clusterId: 'test', permissions: () => undefined, catchUp: async () => true };
  const authenticator = new Authenticator({ ...options, records, clusterWallMs: () => 0 });
  return {
    checked: async (certificate) => {
      const known = knownCertificate(certificate, records);
      const authentication = await authenticator.admit({
        authorization: undefined,
        address: '::1',
        isTrusted: true,
        certificate: known,
      });
      return 'principal' in authentication ? authentication.principal.user : authentication.refusal;
    },
  };
}

test('a partitioned node sends callers with a new token to another node', async () => {
  await using guarded = await GuardedCluster.start(3, {});
  const { cluster } = guarded;
  const leader = await cluster.leader();
  const lonely = (leader % 3) + 1;
  const others = [1, 2, 3].filter((id) => id !== lonely);
  const root = await guarded.session('root');
  const cut = await fetch(`http://${cluster.address(lonely)}/faults`, {
    method: 'POST',
    headers: headersOf('root'),
    body: JSON.stringify({ cutTo: others, cutFrom: others }),
  });
  expect(cut.status).toBe(200);
  await root.run('kvorum-auth', {
    kind: 'add-token',
    user: 'root',
    hash: createHash('sha256').update(TOKEN).digest(),
  });
  const headers = { authorization: `Bearer ${TOKEN}` };
  const [status, message] = await refusalOf(cluster.address(lonely), headers);
  expect([status, message]).toEqual([503, expect.stringContaining('cannot authenticate you right now')]);
  await cluster.client(leader, headers);
});

test("the cluster's wall clock refuses an expired token, also on an open connection, but does not delete it", async () => {
  const store = new Store(builtInMachines()).upgrade();
  const hash = createHash('sha256').update(TOKEN).digest();
  store.run('kvorum-auth', { kind: 'put-user', name: 'ada', roles: ['admin'] });
  store.run('kvorum-auth', { kind: 'add-token', user: 'ada', hash, ttlMs: 60_000 });
  let wallMs = store.aheadMs + store.timeMs + 59_999;
  const options = { clusterId: 'test', permissions: () => undefined, catchUp: async () => true };
  const authenticator = new Authenticator({
    ...options,
    records: () => store.tree,
    clusterWallMs: () => wallMs,
  });
  const ada = { authorization: `Bearer ${TOKEN}`, certificate: undefined, address: '::1', isTrusted: true };
  const authentication = await authenticator.admit(ada);
  if (!('principal' in authentication)) throw new Error(authentication.refusal);
  wallMs++;
  const refusal = 'the token has expired: it was valid until 1970-01-01T01:24:21Z';
  expect([await authenticator.admit(ada), authentication.principal.revalidate()]).toEqual([
    { refusal },
    refusal,
  ]);
  wallMs--;
  expect(await authenticator.admit(ada)).toHaveProperty('principal');
});
