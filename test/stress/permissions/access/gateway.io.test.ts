/** A caller whom a gateway or a service refused, or would have refused, before a disturbance sees nothing during it. */

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { PAGE_PATH } from '../../../../src/apps/gateway/built-in-page.ts';
import { holderFingerprint } from '../../../../src/lib/base/certificate-revocation.ts';
import { BUILT_IN_AUTH_METHODS } from '../../../../src/routing/auth-methods.ts';
import { REPORT_PATH } from '../../../../src/service/gateway-views.ts';
import { REQUESTS_PATH } from '../../../../src/service/handled-request.ts';
import { join } from '../../../../src/service/join.ts';
import { CONFIRMATION_PATH } from '../../../../src/service/registry/confirmation.ts';
import { METRICS_REPORT_PATH } from '../../../../src/service/self-reports.ts';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { clientOf } from '../../../client/fixture.ts';
import { foreignAuthority, foreignCertificate } from '../../../lib/tls/foreign-certificates.ts';
import { requestSecurely, TestAuthority } from '../../../node/test-authority.ts';
import { captureWarnings } from '../../../support/capture-output.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { bearer, type Caller, createServerToken } from './callers.ts';
import { DisturbedCluster } from './disturbed-cluster.ts';
import { consumersOf, keyOf, startGuardedGateway } from './guarded-gateway.ts';
import {
  cellsOf,
  expectRefused,
  expectServed,
  isUsed,
  isValid,
  MARKER,
  orUnavailable,
  type StatusRule,
  type Sample,
} from './matrix.ts';
import { OpenRequest } from './open-request.ts';
import { nodesFor, orderedStates, SERVER_STATES } from './server-states.ts';

/** The built-in paths that external callers may read. */
const OPEN: Record<string, string> = {
  '/livez': 'a health check',
  '/readyz': 'a health check',
  '/readyz?verbose': 'a service responds as to any other health check',
  [CONFIRMATION_PATH]: 'a health check',
};
const NAMED_PATHS = { CONFIRMATION_PATH, METRICS_REPORT_PATH, PAGE_PATH, REPORT_PATH, REQUESTS_PATH };
const BUILT_IN_PATHS = ['/livez', '/readyz', '/readyz?verbose', '/metrics', ...Object.values(NAMED_PATHS)];
const METHODS = BUILT_IN_AUTH_METHODS.filter((method) => method !== 'none');
const FORMER = ['used-revoked', 'unused-revoked'];
/** Users whose closed connections show that a server has processed all earlier revocations. */
const CANARIES = ['first', 'second'];

/** For external callers, a gateway's internal paths do not exist. A service asks for a certificate first. */
const STATUSES: StatusRule = ([sample]) => [
  BUILT_IN_PATHS.includes(sample.name) && !('isOfService' in sample) ? 404 : 401,
];

const FOREIGN_CA = foreignAuthority('Company');

const holding = (token: string): Caller => ({ name: token, entitled: 'never', token });
const UPGRADE = { connection: 'upgrade', upgrade: 'example' };

/** Responds with the marker, and leaves the response open if the query asks for a stream. */
const application: RequestListener = ({ url = '' }, response) =>
  url.endsWith('?stream') ? response.write(MARKER) : response.end(MARKER);

/** Responds to an upgrade as to any other request, without switching the protocol. */
function declineUpgrade(_: IncomingMessage, socket: Duplex): void {
  socket.on('error', () => socket.destroy());
  socket.end(`HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n${MARKER}`);
}

/** Creates each kind of credential for each user. Returns them, and a function that ends those of the former users. */
async function createCredentials({ admin, authority }: DisturbedCluster) {
  const callers: Caller[] = [
    { name: 'anonymous', entitled: 'never' },
    { name: 'empty', entitled: 'never', token: '' },
    { name: 'unknown', entitled: 'never', token: 'x'.repeat(43) },
  ];
  const userIds: number[] = [];
  for (const name of [...FORMER, 'valid']) {
    const entitled = name === 'valid' ? 'always' : 'formerly';
    const mapped = foreignCertificate({ subject: [['CN', name]] }, FOREIGN_CA);
    await admin.auth.addUser(name);
    await admin.auth.addCertificate(name, mapped.cert);
    await admin.shop.users.register({ name, email: `${name}@example.org`, password: 'correct horse' });
    const { token, user } = Object(await admin.shop.users.startSession({ name, password: 'correct horse' }));
    if (name !== 'valid') userIds.push(user.userId);
    callers.push(
      { name: `${name} certificate`, entitled, certificate: authority.user(name) },
      { name: `${name} mapped certificate`, entitled, certificate: { cert: mapped.cert, key: mapped.key } },
      { name: `${name} key`, entitled, token: keyOf(name) },
      { name: `${name} session`, entitled, token },
    );
  }
  const endAccess = async () => {
    for (const userId of userIds) await admin.shop.users.endSessions(userId);
    await Promise.all(FORMER.map((name) => admin.auth.revokeCertificates(name)));
  };
  return { callers, endAccess };
}

async function setUp(protocol?: number, nodes = 1) {
  const cluster = await DisturbedCluster.start(nodes, {}, protocol);
  const token = await createServerToken(cluster.admin);
  const canaries = CANARIES.map((name) => cluster.authority.user(name));
  const credentials = await createCredentials(cluster);
  await cluster.admin.auth.addUser('root', { roles: ['admin'] });
  await cluster.admin.auth.createToken('root');
  await cluster.enableAuth();
  const { ca: clientCa, cert, key } = cluster.authority.node(9, 'require', { hosts: ['127.0.0.1'] });
  writeFileSync(clientCa, cluster.ca + FOREIGN_CA.cert);
  const urls = [await startInstance(application)];
  const configure = (consumers: readonly string[], base: number) =>
    cluster.admin.gateway.apply(
      {
        shop: false,
        routes: METHODS.map((use) => ({ path: `/${use}`, to: 'app', use })),
        policies: Object.fromEntries(METHODS.map((auth) => [auth, { auth }])),
        consumers: consumersOf(consumers),
        services: { app: { urls } },
        https: { clientCa },
      },
      { base },
    );
  await configure([...FORMER, 'valid'], 0);
  const [directory, notes] = [temporaryDirectory(), [] as string[]];
  const start = (startMs = 60_000) =>
    startGuardedGateway(clientOf([cluster.nodes.address(1)], cluster.serverOptions(token)), {
      directory,
      startMs,
      certificate: { cert, key },
      onCertificateFault: (note) => void notes.push(note),
    });
  return {
    ...credentials,
    cluster,
    token,
    canaries,
    configure,
    directory,
    notes,
    start,
    tls: { clientCa, cert, key },
  };
}

function samplesOf({ ca }: DisturbedCluster, port: number, paths: readonly string[], headers = {}): Sample[] {
  return paths.map((path) => ({
    name: path,
    open: OPEN[path],
    async send(caller) {
      // These callers are external, although they connect from this host.
      const options = {
        ca,
        ...caller.certificate,
        headers: { ...headers, ...bearer(caller), 'x-forwarded-for': '203.0.113.1' },
      };
      const [status, text] = await requestSecurely(`127.0.0.1:${port}`, path, options).catch(
        (error) => [0, String(error)] as const,
      );
      return { isServed: status === 200, status, text };
    },
  }));
}

/** Opens a connection that the server has admitted, and keeps it open by a request that never ends. */
async function holdConnection(port: number, tls: object) {
  const socket = connect({ host: '127.0.0.1', port, ...tls }).on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  socket.write('GET /livez HTTP/1.1\r\nhost: a\r\n\r\nGET /livez HTTP/1.1\r\n');
  await once(socket, 'data');
  return socket;
}

test('every built-in path of a gateway and of a service has a sample', () => {
  const sources = ['src/apps/gateway/gateway-server.ts', 'src/service/server/built-in-routes.ts'];
  const found = new Set(
    sources.flatMap((path) => readFileSync(path, 'utf8').match(/\w+_PATH\b|(?<=')\/\w[^']*/g) ?? []),
  );
  // The CA needs the challenges, and the dashboard authorizes its actions.
  const others = ['ACME_PATH', 'ACTION_PATH'];
  const known = [...BUILT_IN_PATHS, ...Object.keys(NAMED_PATHS), ...others];
  expect([...found].filter((path) => !known.includes(path))).toEqual([]);
});

test.each(orderedStates())(
  'a gateway and a service admit no refused caller: %s, protocol %s',
  async (states, protocol) => {
    const warnings = captureWarnings();
    const world = await setUp(protocol, nodesFor(states));
    const { cluster, callers } = world;
    let gateway = await world.start();
    const store = clientOf([cluster.nodes.address(1)], cluster.serverOptions(world.token));
    const server = createServer(application).on('upgrade', declineUpgrade).listen(0, '127.0.0.1');
    const service = await join(server, {
      service: 'web',
      store,
      tls: world.tls,
      signals: false,
      noticeMs: 1,
    });
    onTestFinished(() => service.close());
    const samples = () => [
      ...samplesOf(cluster, gateway.port, [...METHODS.map((method) => `/${method}`), ...BUILT_IN_PATHS]),
      ...samplesOf(cluster, service.place.port, ['/certificate', ...BUILT_IN_PATHS]).map((sample) => ({
        ...sample,
        isOfService: true,
      })),
      ...samplesOf(cluster, service.place.port, ['/certificate'], UPGRADE),
    ];
    const ownRoutes = (some: Caller[]) =>
      cellsOf(samples(), some).filter(([path, { name }]) => name.endsWith(path.name.slice(1)));
    await expectServed(ownRoutes(callers.filter((each) => isUsed(each) || isValid(each))));

    await world.configure(['valid'], 1);
    await world.endAccess();
    for (const [at, name] of CANARIES.entries()) {
      const tls = { ca: cluster.ca, ...world.canaries[at] };
      const sockets = [
        await holdConnection(gateway.port, tls),
        await holdConnection(service.place.port, tls),
      ];
      await cluster.admin.auth.revokeCertificates(name);
      await until('the closed connections', () => sockets.every(({ destroyed }) => destroyed));
    }
    const saved = (name: string) => readFileSync(`${world.directory}/${name}`, 'utf8');
    await until('the saved configuration', () => JSON.parse(saved('settings')).revision === 2);
    await until('the saved list', () => saved('revocations').includes(holderFingerprint('second')));

    const refused = callers.filter((each) => !isValid(each));
    const valid = callers.filter((each) => isValid(each) && !each.name.endsWith('session'));
    for (const { disturb, starts, refuses } of states.map((name) => SERVER_STATES[name])) {
      await disturb?.(cluster);
      if (starts === 'after the disturbance') gateway = await world.start(0);
      if (refuses === 'credentials')
        for (const log of [world.notes, warnings])
          await until('the log line', () => log.join().includes('may not check'));
      if (refuses !== undefined) {
        await until('the denial', () => gateway.settings.isDenied);
        // Any user may check certificates.
        const unverifiable = callers.filter(
          (each) => refuses === 'credentials' || each.certificate === undefined,
        );
        await expectRefused(ownRoutes(unverifiable), ([, caller]) => (isValid(caller) ? [503] : [401, 503]));
      } else await expectServed(ownRoutes(valid));
      await expectRefused(
        [...ownRoutes(refused), ...cellsOf(samples(), refused, 2)],
        orUnavailable(STATUSES),
      );
      await cluster.heal();
      await expectServed(ownRoutes(callers.filter(isValid)));
      await expectRefused(ownRoutes(refused), STATUSES);
    }
  },
);

test('a gateway whose own credentials are refused closes the streams of API keys and sessions', async () => {
  const { cluster, callers, start } = await setUp();
  const { url } = await start();
  const open = (method: string) => {
    const headers = bearer(callers.find(({ name }) => name === `valid ${method}`)!);
    return new OpenRequest(url, `GET /${method}?stream`, { ca: cluster.ca, headers });
  };
  const methods = ['key', 'session'];
  const streams = methods.map(open);
  for (const stream of streams) await stream.follow(new RegExp(MARKER));
  await cluster.changeServerUser({ active: false });
  for (const stream of streams) await stream.finish();
  for (const method of methods) expect((await open(method).finish(new RegExp(MARKER))).status).toBe(503);
});

test('a route admits only callers with one of its roles, and nothing public passes as a credential', async () => {
  const { cluster, callers, start, tls } = await setUp();
  const { gateway, shop } = cluster.admin;
  const consumers = consumersOf(['valid', 'similar', 'entitled']);
  const policies = { known: { auth: METHODS }, staff: { auth: METHODS, roles: ['auditor', 'staff'] } };
  await gateway.apply(
    {
      shop: false,
      routes: Object.keys(policies).map((use) => ({ path: `/${use}`, to: 'app', use })),
      policies,
      consumers: {
        ...consumers,
        similar: { ...consumers['similar']!, roles: ['staf', 'Staff', 'staffs', 'admin'] },
        entitled: { ...consumers['entitled']!, roles: ['billing', 'staff'] },
      },
      services: { app: { urls: [await startInstance(application)] } },
      https: { clientCa: tls.clientCa },
    },
    { base: 1 },
  );
  const login = { name: 'staff', password: 'correct horse' };
  const { user } = Object(await shop.users.register({ ...login, email: 'staff@example.org' }));
  await shop.users.update(user.userId, { role: 'staff' });
  const session: string = Object(await shop.users.startSession(login)).token;
  const [known, staff] = samplesOf(cluster, (await start()).port, ['/known', '/staff']) as [Sample, Sample];
  await expectServed(cellsOf([known, staff], [keyOf('entitled'), session].map(holding)));

  const namesake: Caller = {
    name: 'namesake',
    entitled: 'never',
    certificate: cluster.authority.user('staff'),
  };
  const neighbours = [...callers.filter(isValid), holding(keyOf('similar')), namesake];
  await expectServed(cellsOf([known], neighbours));
  await expectRefused(cellsOf([staff], neighbours), () => [403]);

  const { key: digest } = consumers['entitled']!;
  const sessionHash = createHash('sha256').update(session).digest('base64url');
  const publicTexts = [
    'entitled',
    'staff',
    String(user.userId),
    digest,
    digest.slice('sha256:'.length),
    sessionHash,
  ];
  const foreign: Caller = {
    name: 'foreign',
    entitled: 'never',
    certificate: new TestAuthority().user('valid'),
  };
  const impostors = [...[...publicTexts, keyOf('entitled').slice(0, -1)].map(holding), foreign];
  await expectRefused(cellsOf([known, staff], impostors), () => [401]);
});

test('a gateway that may not read its configuration serves no default routes, also after a restart in an outage', async () => {
  const { cluster, start, directory } = await setUp();
  await cluster.admin.auth.updateUser('server', { roles: ['service'] });
  const denied = await start(0);
  expect(await until('the denial', () => denied.settings.problem)).toContain('server may not read gateway');
  await until('the cache', () => existsSync(`${directory}/settings`));
  writeFileSync(`${directory}/instances`, '{}');
  await cluster.stop(1);
  for (const { port } of [denied, await start(0)])
    for (const path of ['/readyz', '/docs'])
      expect((await requestSecurely(`127.0.0.1:${port}`, path, { ca: cluster.ca }))[0]).toBe(503);
});

test('the fingerprints that gateways have saved stay valid', () => {
  expect(holderFingerprint('ann')).toMatchInlineSnapshot(`"45680800.-900477008"`);
});
