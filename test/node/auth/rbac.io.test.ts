/** Every entry point of a node, for callers with and without permissions. */

import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { parsePermissionText } from '../../../src/client/auth/permission-text.ts';
import { connect } from '../../../src/client/client.ts';
import type { AuthQueryResult, AuthResult } from '../../../src/core/machine/store/auth/auth-types.ts';
import { hashPassword } from '../../../src/lib/passwords/password.ts';
import { searchToken } from '../../../src/node/auth/login-tokens.ts';
import { until } from '../../support/until.ts';
import { GuardedCluster, tokenOf } from '../guarded-cluster.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';
import { refusalOf } from '../raw-client.ts';

type Headers = Readonly<Record<string, string>>;

const TOKEN = 'kvt_a-token-of-a-service';
const SERVICE: Headers = { authorization: `Bearer ${TOKEN}` };
const bearer = (token: string): Headers => ({ authorization: `Bearer ${token}` });
const put = (key: string): object => ({ kind: 'put', key, value: new Uint8Array([1]) });
const secret = new Uint8Array(32).fill(7);
const LINEARIZABLE = { kind: 'query', consistency: 'linearizable' } as const;

/** Starts a single-node cluster with an administrator `root` and a service that may only write under `jobs/`. */
async function startGuarded(): Promise<InProcessCluster> {
  const cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const session = await TestSession.open(await cluster.client(1));
  const auth = (body: object): Promise<AuthResult> => session.run('kvorum-auth', body);
  await auth({
    kind: 'put-user',
    name: 'root',
    roles: ['admin'],
    password: await hashPassword('open'),
    secret,
  });
  const right = { machine: 'kv', may: 'write', from: 'jobs/', to: 'jobs0' };
  await auth({ kind: 'put-role', name: 'jobs', rights: [right] });
  await auth({ kind: 'put-user', name: 'worker', roles: ['jobs'] });
  await auth({ kind: 'add-token', user: 'worker', hash: createHash('sha256').update(TOKEN).digest() });
  expect(await auth({ kind: 'set-mode', mode: 'on' })).toEqual({ kind: 'done' });
  return cluster;
}

async function logIn(cluster: InProcessCluster, user: string, password: string): Promise<Response> {
  const body = JSON.stringify({ user, password });
  return fetch(`http://${cluster.address(1)}/login`, { method: 'POST', body });
}

test('a caller without credentials gets no connection, and nothing over HTTP', async () => {
  await using cluster = await startGuarded();
  const address = cluster.address(1);
  const [status, message] = await refusalOf(address, {});
  expect([status, message]).toEqual([401, expect.stringContaining('provide a token')]);
  const wrong = await refusalOf(address, { authorization: `Bearer ${TOKEN}x` });
  expect(wrong).toEqual([401, 'the token has expired, was revoked, or belongs to another cluster']);
  const ask = async (path: string, method = 'GET'): Promise<number> =>
    (await fetch(`http://${address}${path}`, { method })).status;
  const closed = ['/status', '/metrics', '/stages', '/observed'].map((path) => ask(path));
  closed.push(ask('/backup', 'POST'), ask('/faults', 'POST'));
  expect(await Promise.all(closed)).toEqual(closed.map(() => 401));
  expect([await ask('/health'), await ask('/ready')]).toEqual([200, 200]);
  expect(await (await fetch(`http://${address}/health`)).json()).toEqual({ running: true });
});

test('a service with a token can do what its role allows, until the token is revoked', async () => {
  await using cluster = await startGuarded();
  const client = await cluster.client(1, SERVICE);
  const session = await TestSession.open(client);
  expect(await session.run('kv', put('jobs/1'))).toMatchObject({ kind: 'put' });
  await expect(session.run('kv', put('config'))).rejects.toThrow('DENIED: worker may not write kv "config"');
  const query = { kind: 'query', machine: 'kv', consistency: 'linearizable' } as const;
  expect(await client.ask({ ...query, body: { kind: 'get', key: 'jobs/1' } })).toMatchObject({
    code: 'DENIED',
  });
  client.send({ kind: 'watch', request: 900, machine: 'kv', key: 'jobs/', prefix: true, fromRevision: 1 });
  expect(await client.next('watch-ended')).toMatchObject({ code: 'DENIED' });
  client.send({ kind: 'member-list', request: 901 }, { kind: 'status-request', request: 902 });
  expect([await client.next('error'), await client.next('error')]).toMatchObject([
    { code: 'DENIED', message: expect.stringContaining('members') },
    { code: 'DENIED', message: expect.stringContaining('status') },
  ]);
  const { token } = (await (await logIn(cluster, 'root', 'open')).json()) as { readonly token: string };
  const root = await TestSession.open(await cluster.client(1, { authorization: `Bearer ${token}` }));
  expect(await root.run('kvorum-auth', { kind: 'delete-user', name: 'worker' })).toEqual({ kind: 'done' });
  expect(await client.next('goodbye')).toMatchObject({ code: 'DENIED' });
});

test('a user cannot continue the session of another user', async () => {
  await using cluster = await startGuarded();
  const client = await cluster.client(1, SERVICE);
  const opened = await client.ask({
    kind: 'command',
    machine: 'sessions',
    session: undefined,
    body: { kind: 'open', ttlMs: 60_000 },
  });
  const { id } = (opened as { readonly result: { readonly id: number } }).result;
  const command = {
    kind: 'command',
    machine: 'kv',
    session: { id, sequence: 1, ackedBelow: 1 },
    body: put('jobs/1'),
  } as const;
  expect(await client.ask(command)).toMatchObject({ kind: 'result' });
  const { token } = (await (await logIn(cluster, 'root', 'open')).json()) as { readonly token: string };
  const other = await cluster.client(1, { authorization: `Bearer ${token}` });
  expect(await other.ask(command)).toMatchObject({ code: 'SESSION_EXPIRED' });
});

test('a wrong password gives no hint, and repeated guesses are throttled', async () => {
  await using cluster = await startGuarded();
  const responses = [];
  for (let attempt = 0; attempt < 5; attempt++) {
    const response = await logIn(cluster, 'root', `guess ${attempt}`);
    responses.push([response.status, response.headers.has('retry-after')]);
  }
  expect(responses).toEqual([
    [401, false],
    [401, false],
    [401, false],
    [401, false],
    [429, true],
  ]);
  const unknown = await logIn(cluster, 'nobody', 'x');
  expect([unknown.status, await unknown.text()]).toEqual([401, expect.stringContaining('wrong')]);
  await until('the pause is over', async () => (await logIn(cluster, 'root', 'open')).status === 200);
  // The guesses are visible to operators.
  const { token } = (await (await logIn(cluster, 'root', 'open')).json()) as { readonly token: string };
  const metrics = await fetch(`http://${cluster.address(1)}/metrics`, { headers: bearer(token) });
  expect(await metrics.text()).toContain('\nkvorum_logins_failed_total 5\n');
  expect(cluster.events).toContainEqual({
    event: 'login failed',
    fields: { user: 'nobody', remoteAddress: '127.0.0.1' },
  });
});

test('no request is served after its token is revoked', async () => {
  // No periodic connection check runs during the test.
  const limits = { receiptMs: 600_000 };
  const right = { machine: 'kv', may: 'read', from: '' } as const;
  await using guarded = await GuardedCluster.start(3, { reader: [right] }, limits);
  const leader = await guarded.cluster.leader();
  const readers = [await guarded.client('reader', leader), await guarded.client('reader', (leader % 3) + 1)];
  const get = { ...LINEARIZABLE, machine: 'kv', body: { kind: 'get', key: 'a' } };
  for (const reader of readers) expect(await reader.ask(get)).toMatchObject({ kind: 'result' });
  const root = await guarded.client('root', leader);
  const session = await TestSession.open(root);
  for (const user of ['reader', 'root']) {
    const response = await root.ask({
      ...LINEARIZABLE,
      machine: 'kvorum-auth',
      body: { kind: 'tokens', user },
    });
    const { tokens } = (response as { readonly result: Extract<AuthQueryResult, { kind: 'tokens' }> }).result;
    if (user === 'root')
      await session.run('kvorum-auth', { kind: 'add-token', user, hash: new Uint8Array(32) });
    // Root gets this reply, although the command revokes its connection's token.
    expect(await session.run('kvorum-auth', { kind: 'end-token', id: tokens[0]?.id })).toEqual({
      kind: 'done',
    });
  }
  for (const reader of readers) {
    reader.send({ ...get, request: 900 });
    expect(await reader.next('goodbye')).toMatchObject({ code: 'DENIED' });
    expect(reader.frames.filter(({ kind }) => kind === 'result')).toEqual([]);
  }
});

test('concurrent password guesses are also throttled', async () => {
  await using cluster = await startGuarded();
  const statuses = await Promise.all(
    Array.from({ length: 8 }, async (_, guess) => (await logIn(cluster, 'root', `guess ${guess}`)).status),
  );
  expect(statuses.filter((status) => status === 401)).toHaveLength(4);
  expect(statuses.filter((status) => status === 429)).toHaveLength(4);
});

test('in observe mode, a node records callers that it would reject, including those over HTTP', async () => {
  await using guarded = await GuardedCluster.start(1, {});
  const root = await guarded.session('root');
  await root.run('kvorum-auth', { kind: 'set-mode', mode: 'observe' });
  const address = guarded.cluster.address(1);
  expect((await fetch(`http://${address}/metrics`)).status).toBe(200);
  const observed: unknown = await (await fetch(`http://${address}/observed`)).json();
  const message = expect.stringContaining("anonymous may not read the cluster's metrics");
  expect(observed).toContainEqual(expect.objectContaining({ user: 'anonymous', message, count: 1 }));
});

test('a node that discovers members gets their addresses, and nothing else', async () => {
  await using cluster = await startGuarded();
  const client = await cluster.client(1, bearer(searchToken(secret, Date.now())));
  const query = { kind: 'query', machine: 'kv', consistency: 'linearizable' } as const;
  expect(await client.ask({ ...query, body: { kind: 'get', key: 'a' } })).toMatchObject({ code: 'DENIED' });
  client.send({ kind: 'member-list', request: 901 }, { kind: 'status-request', request: 902 });
  expect([await client.next('error'), await client.next('error')]).toMatchObject([
    { code: 'DENIED' },
    { code: 'DENIED' },
  ]);
  const wrong = [searchToken(secret, 0), searchToken(new Uint8Array(32), Date.now()), 'kvs_', 'kvs_9.9'];
  for (const token of wrong)
    expect(await refusalOf(cluster.address(1), bearer(token))).toEqual([401, expect.any(String)]);
});

test('a refusal names a permission that allows the call, and a prefix lists only its queues', async () => {
  await using guarded = await GuardedCluster.start(1, { sue: [parsePermissionText('read', 'queue:app*')] });
  await using root = connect(guarded.cluster.address(1), { token: tokenOf('root') });
  await using sue = connect(guarded.cluster.address(1), { token: tokenOf('sue') });
  for (const name of ['ap', 'app', 'app.mail', 'apq']) await root.queue(name).send('');
  expect((await sue.queues({ prefix: 'app' })).map(({ queue }) => queue)).toEqual(['app', 'app.mail']);
  const calls = [
    () => sue.queues({ prefix: 'ap' }),
    () => sue.queues(),
    () => sue.kv.put('grün', ''),
    () => sue.kv.count({ prefix: 'orders/' }),
    () => sue.collections.describe('users'),
    () => sue.status(guarded.cluster.address(1)),
    () => sue.auth.users(),
  ];
  for (const [at, call] of calls.entries()) {
    const message = await call().then(() => 'allowed', String);
    expect(message).toMatch(/sue may not .*: ask an administrator for a role with --\w+ \S+$/);
    const [, verb = '', permission = ''] = /--(\w+) '?([^']+)'?$/.exec(message) ?? [];
    await root.auth.addRole(`role-${at}`, { [verb]: [permission] });
    await root.auth.grant('sue', `role-${at}`);
    await call();
  }
});
