/** Each way to end each kind of credential closes its streams and refuses new ones. All other streams stay open. */

import { writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { serveEtcd } from '../../../../src/apps/etcd/serve-etcd.ts';
import type { ClientOptions } from '../../../../src/client/options.ts';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { clientOf } from '../../../client/fixture.ts';
import { foreignAuthority, foreignCertificate } from '../../../lib/tls/foreign-certificates.ts';
import { until } from '../../../support/until.ts';
import { type Caller, createServerToken } from './callers.ts';
import { DisturbedCluster, OPERATOR_TOKEN } from './disturbed-cluster.ts';
import { consumersOf, keyOf, startGuardedGateway } from './guarded-gateway.ts';
import { LATE_MARKER, MARKER } from './matrix.ts';
import { OpenRequest } from './open-request.ts';

type Credential = Pick<Caller, 'token' | 'certificate'>;
type Stream = Pick<OpenRequest, 'text' | 'isClosed'>;

const FOREIGN_CA = foreignAuthority('Company');
const password = 'correct horse';

/** Each kind of credential, the servers that accept it, and the ways to end it. */
const CASES = [
  ['token', 'node etcd', ['deleteToken', 'disableUser', 'deleteUser']],
  ['login', 'node etcd', ['changePassword', 'disableUser', 'deleteUser', 'rotateSecret']],
  ['operator', 'node etcd', ['rotateSecret']],
  ['certificate', 'node etcd gateway', ['revokeCertificates', 'deleteUser']],
  ['certificate', 'node etcd', ['disableUser']],
  [
    'mapped',
    'etcd gateway',
    ['revokeCertificates', 'deleteUser', 'revokeCertificates deleteToken', 'disableUser deleteToken'],
  ],
  ['mapped', 'etcd', ['deleteToken', 'disableUser']],
  ['key', 'gateway', ['removeKey']],
  ['session', 'gateway', ['logOut', 'changeShopPassword', 'deleteShopUser']],
] as const;

async function startServers(cluster: DisturbedCluster, token: string) {
  const { admin, authority, ca } = cluster;
  const connect = (options: ClientOptions) =>
    clientOf(admin.endpoints, { tls: { ca }, onConnection: () => undefined, ...options });
  const { ca: clientCa, cert, key } = authority.node(9, 'require', { hosts: ['127.0.0.1'] });
  writeFileSync(clientCa, ca + FOREIGN_CA.cert);
  const responses: ServerResponse[] = [];
  const urls = [
    await startInstance(({ method }, response) => {
      responses.push(response);
      if (method === 'GET') response.write(MARKER);
    }),
  ];
  const policies = { known: { auth: ['key', 'session', 'certificate'] } };
  const settings = {
    routes: [{ to: 'app', use: 'known', timeout: '5m' }],
    policies,
    services: { app: { urls } },
    https: { clientCa },
  };
  let base = 0;
  const configure = (names: string[]) =>
    admin.gateway.apply({ ...settings, consumers: consumersOf(names) }, { base: base++ });
  await configure(['key-none', 'key-removeKey']);
  const gateway = await startGuardedGateway(connect({ token }), { certificate: { cert, key } });
  const etcd = await serveEtcd({
    client: connect({ token }),
    connect: (own) => connect({ token: own.token || token, onBehalfOf: own.user }),
    certificate: { cert, key },
    clientCa,
    signals: false,
  });
  onTestFinished(() => etcd.close());
  const unknown = authority.user('unknown');
  const open: Record<string, (credential: Credential, line?: string) => Stream> = {
    gateway: ({ token: own = '', certificate }, line = 'GET /') =>
      new OpenRequest(gateway.url, line, { ca, ...certificate, headers: { authorization: `Bearer ${own}` } }),
    etcd: ({ token: authorization = '', certificate = unknown }) =>
      new OpenRequest(
        etcd.url,
        'POST /v3/watch',
        { ca, ...certificate, headers: { authorization } },
        { create_request: { key: btoa('private'), start_revision: 1 } },
      ),
    node({ token: own, certificate }) {
      const stream = { text: '', isClosed: false };
      const read = async () => {
        await using client = connect({ token: own, tls: { ca, ...certificate } });
        for await (const event of client.watch({ key: 'private', fromRevision: 1 }))
          stream.text += Object(event).entry.text();
      };
      read().catch(() => (stream.isClosed = true));
      return stream;
    },
  };
  return { open, configure, responses };
}

function credentialsOf({ admin, authority, nodes }: DisturbedCluster, removeKey: () => Promise<unknown>) {
  const [{ auth }, { users }] = [admin, admin.shop];
  const userIds = new Map<string, number>();
  const create: Record<string, (name: string) => Promise<Credential> | Credential> = {
    token: async (name) => Object(await auth.createToken(name)),
    async login(user) {
      await auth.updateUser(user, { password });
      const body = JSON.stringify({ user, password });
      const response = await admin.requestNode(nodes.address(1), { method: 'POST', path: '/login', body });
      return JSON.parse((await response.toArray()).join(''));
    },
    operator: () => ({ token: OPERATOR_TOKEN }),
    certificate: (name) => ({ certificate: authority.user(name) }),
    async mapped(name) {
      const { cert, key } = foreignCertificate({ subject: [['CN', `${name}.example.org`]] }, FOREIGN_CA);
      await auth.addCertificate(name, cert);
      return { certificate: { cert, key } };
    },
    key: (name) => ({ token: keyOf(name) }),
    async session(name) {
      await users.register({ name, email: `${name}@example.org`, password });
      const { token, user } = Object(await users.startSession({ name, password }));
      userIds.set(name, user.userId);
      return { token };
    },
  };
  const end: Record<string, (name: string) => Promise<unknown>> = {
    deleteToken: async (user) => auth.revokeToken((await auth.tokens({ user }))[0]!.id),
    disableUser: (name) => auth.updateUser(name, { active: false }),
    deleteUser: (name) => auth.deleteUser(name),
    changePassword: (name) => auth.updateUser(name, { password: 'another one' }),
    rotateSecret: () => auth.rotateSecret(),
    revokeCertificates: (name) => auth.revokeCertificates(name),
    removeKey,
    logOut: (name) => users.endSessions(userIds.get(name)!),
    changeShopPassword: (name) => users.update(userIds.get(name)!, { password: 'another one' }),
    deleteShopUser: (name) => users.delete(userIds.get(name)!),
  };
  return { create, end };
}

const shows = ({ text }: Stream, marker: string) => text.includes(marker) || text.includes(btoa(marker));
const isClosed = ({ text, isClosed }: Stream) => isClosed || text.includes('"canceled"');

test('a revocation closes the streams of its credential, and no others', async () => {
  const cluster = await DisturbedCluster.start(1);
  const { admin } = cluster;
  const token = await createServerToken(admin);
  await cluster.enableAuth();
  await admin.kv.put('private', MARKER);
  const { open, configure, responses } = await startServers(cluster, token);
  const { create, end } = credentialsOf(cluster, () => configure(['key-none']));
  const holders: { name: string; way: string; credential: Credential; streams: [string, Stream][] }[] = [];
  for (const [kind, servers, ways] of CASES)
    for (const way of ways.join().includes('rotateSecret') ? ways : ['none', ...ways]) {
      const name = `${kind}-${way.replace(' ', '-')}`;
      if ((await admin.auth.addUser(name, { roles: ['admin'] })).kind === 'refused') continue;
      const credential = await create[kind]!(name);
      const streams = servers
        .split(' ')
        .map((server): [string, Stream] => [server, open[server]!(credential)]);
      for (const [server, stream] of streams)
        await until(`${name} at ${server}`, () => shows(stream, MARKER));
      holders.push({ name, way, credential, streams });
    }
  const issuedMs = Date.now();
  const count = responses.length;
  const logout = open['gateway']!(holders.find(({ way }) => way === 'logOut')!.credential, 'POST /logout');
  await until('the logout', () => responses.length > count);
  // The deletion of a user spares the certificates of its own second.
  await until('the next second', () => Date.now() > issuedMs + 1_000);
  await cluster.stop(1);
  await cluster.heal();

  // The rotation comes last, since it ends every login.
  for (const isRotation of [false, true]) {
    const revoked = holders.filter(({ way }) => way !== 'none' && (way === 'rotateSecret') === isRotation);
    expect(revoked.filter(({ streams }) => streams.some(([, stream]) => isClosed(stream)))).toEqual([]);
    for (const { name, way } of revoked)
      for (const step of way.split(' '))
        expect(await end[step]!(name)).not.toMatchObject({ kind: 'refused' });
    for (const { name, credential, streams } of revoked)
      for (const [server, stream] of streams) {
        await until(`the end of ${name} at ${server}`, () => isClosed(stream));
        const again = open[server]!(credential);
        await until(`the refusal of ${name} at ${server}`, () => isClosed(again) || shows(again, MARKER));
        expect([name, server, shows(again, MARKER)]).toEqual([name, server, false]);
      }
  }
  await admin.kv.put('private', LATE_MARKER);
  for (const response of responses) response.end(LATE_MARKER);
  await until('the response to the logout', () => shows(logout, LATE_MARKER));
  for (const { name, streams } of holders.filter(({ way }) => way === 'none'))
    for (const [server, stream] of streams)
      await until(`${name} at ${server}`, () => shows(stream, LATE_MARKER));
});
