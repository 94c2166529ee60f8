import { request as httpRequest } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GRPC_CODES } from '../../../src/apps/etcd/calls/etcd-error.ts';
import { serveEtcd } from '../../../src/apps/etcd/serve-etcd.ts';
import { NodeHttp } from '../../../src/client/access/node-http.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { until } from '../../support/until.ts';
import { RawCaller, request, waitForOutcome } from './raw-caller.ts';

const HOUR_MS = 3_600_000;
const ANN = { user: 'ann', password: 'secret-of-ann' };
const KEY = Buffer.from('app/one').toString('base64');

interface Logins {
  readonly root: Client;
  readonly url: string;
  /** The tokens that renewals have returned. */
  readonly renewed: readonly string[];
  httpOf(user: string | undefined): NodeHttp;
  post(
    path: string,
    body: object,
    token?: string,
  ): Promise<{ status: number; body: Record<string, unknown> }>;
  logIn(): Promise<string>;
}

/** Starts a cluster and an etcd API server. The user `ann` has the role `reader`. */
async function start(nodes = 1): Promise<Logins> {
  const guarded = await GuardedCluster.start(nodes, {
    reader: [{ machine: 'kv', may: 'read', from: 'app/', to: 'app0' }],
    server: [{ machine: 'registry', may: 'write', from: '' }],
  });
  const endpoints = guarded.cluster.address(1);
  const root = connect(endpoints, { token: tokenOf('root') });
  await root.auth.addUser(ANN.user, { password: ANN.password, roles: ['reader'] });
  const httpOf = (user: string | undefined): NodeHttp =>
    new NodeHttp({ endpoints, ...(user === undefined ? { anonymous: true } : { token: tokenOf(user) }) });
  const renewed: string[] = [];
  const server = await serveEtcd({
    client: root,
    connect: ({ token }, currentToken) => connect(endpoints, { anonymous: token === '', currentToken }),
    logIn: (request) => httpOf('server').logIn(request),
    renewLogin: async (renew) => {
      const login = await httpOf('server').logIn({ renew });
      renewed.push(login.token);
      return login;
    },
    signals: false,
  });
  onTestFinished(async () => {
    vi.useRealTimers();
    await server.close();
    await root.close();
    await guarded[Symbol.asyncDispose]();
  });
  const post: Logins['post'] = async (path, body, token) => {
    const headers = { 'grpc-timeout': '60S', ...(token !== undefined && { authorization: token }) };
    const response = await fetch(`${server.url}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
      headers,
    });
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  };
  const logIn = async (): Promise<string> =>
    (await post('auth/authenticate', { name: ANN.user, password: ANN.password })).body['token'] as string;
  return { root, url: server.url, renewed, httpOf, post, logIn };
}

/** Needs several nodes, since a single one follows a jump only after a minute. */
async function skipHours({ root }: Logins, hours: number): Promise<void> {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + hours * HOUR_MS });
  await until('the new date on all nodes', async () =>
    (await root.statusAll()).every(
      (report) => 'status' in report && report.status.counts['clusterWallMs']! > Date.now() - HOUR_MS,
    ),
  );
}

test("a jump of one node's clock does not expire a login", async () => {
  const http = (await start()).httpOf('server');
  const { token } = await http.logIn({ ...ANN, client: '127.0.0.1' });
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 13 * HOUR_MS });
  await expect(http.logIn({ renew: token })).resolves.toHaveProperty('token');
});

test('use renews the token of an etcd client, and no other', async () => {
  const etcd = await start(3);
  const [used, unused, other] = [
    await etcd.logIn(),
    await etcd.logIn(),
    (await etcd.httpOf(undefined).logIn(ANN)).token,
  ];
  const read = async (token: string): Promise<number> =>
    (await etcd.post('kv/range', { key: KEY }, token)).status;
  await skipHours(etcd, 8);
  expect([await read(used), await read(other)]).toEqual([200, 200]);
  await until('the renewal', () => etcd.renewed.length === 1);
  await expect(etcd.httpOf('server').logIn({ renew: other })).rejects.toMatchObject({ code: 'DENIED' });
  await skipHours(etcd, 8);
  expect([await read(used), await read(unused)]).toEqual([200, 401]);
  await until('the expiry', async () => (await read(other)) === 401);
  await until('the next renewal', () => etcd.renewed.length === 2);
  await etcd.root.auth.updateUser(ANN.user, { password: 'another-secret' });
  await expect(etcd.httpOf('server').logIn({ renew: etcd.renewed[1]! })).rejects.toMatchObject({
    code: 'DENIED',
  });
  expect(await read(used)).toBe(401);
});

test.each<readonly [string, (root: Client) => Promise<unknown>]>([
  ['its role is revoked', (root) => root.auth.revoke(ANN.user, 'reader')],
  ['its password changes', (root) => root.auth.updateUser(ANN.user, { password: 'another-secret' })],
  ['its user is deleted', (root) => root.auth.deleteUser(ANN.user)],
])('a watch outlives its token, and ends when %s', async (_, revoke) => {
  const etcd = await start(3);
  let seen = '';
  const options = { method: 'POST', headers: { authorization: await etcd.logIn() } };
  const watch = httpRequest(`${etcd.url}/v3/watch`, options, (response) =>
    response.on('data', (chunk) => (seen += String(chunk))).on('error', () => undefined),
  );
  watch.on('error', () => undefined).end(JSON.stringify({ create_request: { key: KEY } }));
  await until('the watch', () => seen.includes('"created"'));
  await skipHours(etcd, 13);
  // Any change of users makes the node check its connections.
  await etcd.root.auth.addUser('bob', {});
  await etcd.root.kv.put('app/one', 'new');
  await until('an event', () => seen.includes('"events"'));
  await revoke(etcd.root);
  await until('the end of the watch', () => /"canceled"|"error"/.test(seen));
  watch.destroy();
});

test("a node counts failed logins by the client's address only for an authorized server", async () => {
  const etcd = await start();
  const outcome = (server: string | undefined, client: string, password: string): Promise<unknown> =>
    etcd
      .httpOf(server)
      .logIn({ ...ANN, password, client })
      .then(
        () => 'ok',
        ({ code }: { code: string }) => code,
      );
  const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  onTestFinished(() => now.mockRestore());
  for (let at = 0; at < 4; at++) expect(await outcome('server', '192.0.2.1', `guess-${at}`)).toBe('DENIED');
  expect(await outcome('server', '192.0.2.1', ANN.password)).toBe('TOO_BUSY');
  expect(await outcome('server', '192.0.2.2', ANN.password)).toBe('ok');
  // Through any other server, a repeated password counts once, and guesses count together.
  for (let at = 0; at < 6; at++) expect(await outcome(undefined, '192.0.2.3', 'outdated')).toBe('DENIED');
  expect(await outcome(undefined, '192.0.2.4', ANN.password)).toBe('ok');
  for (let at = 0; at < 4; at++)
    await outcome(at < 2 ? 'reader' : undefined, `192.0.2.${10 + at}`, `guess-${at}`);
  expect(await outcome('reader', '192.0.2.20', ANN.password)).toBe('TOO_BUSY');
  now.mockRestore();
});

test('100 simultaneous logins of one user succeed', async () => {
  const etcd = await start();
  const tokens = await Promise.all(Array.from({ length: 100 }, () => etcd.logIn()));
  expect(tokens.filter((token) => token?.startsWith('kvl_'))).toHaveLength(100);
});

test('a user reads its own roles, built-in roles are listed only if held, and a refused stream has an error status', async () => {
  const etcd = await start();
  const token = await etcd.logIn();
  expect((await etcd.post('auth/user/get', { name: 'ann' }, token)).body['roles']).toEqual(['reader']);
  expect((await etcd.post('auth/role/get', { role: 'reader' }, token)).body['perm']).toHaveLength(1);
  expect((await etcd.post('auth/role/get', { role: 'server' }, token)).status).toBe(403);
  expect((await etcd.post('auth/role/list', {}, tokenOf('root'))).body['roles']).toEqual([
    'admin',
    'reader',
    'server',
  ]);
  expect((await etcd.post('lease/keepalive', { ID: 1 }, tokenOf('nobody'))).status).toBe(401);
});

/** Opens a watch stream, and resolves once its watch is created or refused. */
async function openWatch(url: string, token: string) {
  const stream = new RawCaller(url).open('Watch/Watch', { token });
  const outcome = waitForOutcome(stream.on('trailers', () => stream.end()));
  let text = '';
  stream.on('data', (bytes: Buffer) => (text += bytes.toString('latin1')));
  const create = () =>
    stream.write(request('WatchRequest', { create_request: { key: Buffer.from('app/one') } }));
  create();
  await until('the response', () => text !== '');
  return { outcome, create, shows: (part: string) => until(part, () => text.includes(part)) };
}

test('the end of a login fails a watch stream as unavailable, and only a new login resumes it', async () => {
  const { root, url, logIn } = await start();
  const first = await logIn();
  const watch = await openWatch(url, first);
  await root.auth.rotateSecret();
  expect(await watch.outcome).toMatchObject({ code: GRPC_CODES.unavailable });
  await (await openWatch(url, first)).shows('invalid auth token');

  const second = await logIn();
  const resumed = await openWatch(url, second);
  await root.kv.put('app/one', 'after the rotation');
  await resumed.shows('after the rotation');
  await root.auth.updateUser(ANN.user, { password: 'another one' });
  expect(await resumed.outcome).toMatchObject({ code: GRPC_CODES.unavailable });
  await (await openWatch(url, second)).shows('invalid auth token');
});

test('a missing permission or a deleted token cancels a watch', async () => {
  const { root, url, logIn } = await start();
  const { token, id } = Object(await root.auth.createToken(ANN.user));
  const [byToken, byLogin] = [await openWatch(url, token), await openWatch(url, await logIn())];
  await root.auth.revokeToken(id);
  await byToken.shows('invalid auth token');
  await root.auth.updateUser(ANN.user, { roles: ['server'] });
  await byLogin.shows('permission denied');
});

test('a watch that is added after the end of a login fails its stream as unavailable too', async () => {
  const { root, url, logIn, post } = await start();
  const token = await logIn();
  const stream = await openWatch(url, token);
  await root.auth.updateUser(ANN.user, { roles: ['server'] });
  await stream.shows('permission denied');
  await root.auth.rotateSecret();
  await until('the refusal', async () => (await post('kv/range', { key: KEY }, token)).status === 401);
  stream.create();
  expect(await stream.outcome).toMatchObject({ code: GRPC_CODES.unavailable });
});
