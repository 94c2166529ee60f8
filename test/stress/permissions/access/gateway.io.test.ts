/** A caller whom a gateway or a service refused, or would have refused, before a disturbance sees nothing during it. */

import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { PAGE_PATH } from '../../../../src/apps/gateway/built-in-page.ts';
import { BUILT_IN_AUTH_METHODS } from '../../../../src/apps/gateway/settings/checking/name-errors.ts';
import { holderFingerprint } from '../../../../src/lib/base/certificate-revocation.ts';
import { SINCE } from '../../../../src/lib/base/version.ts';
import { REPORT_PATH } from '../../../../src/service/gateway-views.ts';
import { join } from '../../../../src/service/join.ts';
import { CONFIRMATION_PATH } from '../../../../src/service/registry/confirmation.ts';
import { REQUESTS_PATH } from '../../../../src/service/requests/handled-request.ts';
import { METRICS_REPORT_PATH } from '../../../../src/service/self-reports.ts';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { clientOf } from '../../../client/fixture.ts';
import { foreignAuthority, foreignCertificate } from '../../../lib/tls/foreign-certificates.ts';
import { requestSecurely } from '../../../node/test-authority.ts';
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
  orderedStates,
  type Sample,
} from './matrix.ts';

/** The built-in paths that external callers may read. */
const OPEN: Record<string, string> = {
  '/livez': 'a health check',
  '/readyz': 'a health check',
  [CONFIRMATION_PATH]: 'a health check',
};
const NAMED_PATHS = { CONFIRMATION_PATH, METRICS_REPORT_PATH, PAGE_PATH, REPORT_PATH, REQUESTS_PATH };
const BUILT_IN_PATHS = ['/livez', '/readyz', '/metrics', ...Object.values(NAMED_PATHS)];
const METHODS = BUILT_IN_AUTH_METHODS.filter((method) => method !== 'none');
const FORMER = ['used-revoked', 'unused-revoked'];
/** Users whose closed connections show that a server has processed all earlier revocations. */
const CANARIES = ['first', 'second'];

const FOREIGN_CA = foreignAuthority('Company');

const application: RequestListener = (_, response) => response.end(MARKER);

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

async function setUp(protocol?: number) {
  const cluster = await DisturbedCluster.start(1, {}, protocol);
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
  const [folder, notes] = [temporaryDirectory(), [] as string[]];
  const start = (startMs = 60_000) =>
    startGuardedGateway(clientOf([cluster.nodes.address(1)], cluster.serverOptions(token)), {
      folder,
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
    folder,
    notes,
    start,
    tls: { clientCa, cert, key },
  };
}

function samplesOf({ ca }: DisturbedCluster, port: number, paths: readonly string[]): Sample[] {
  return paths.map((path) => ({
    name: path,
    open: OPEN[path],
    async send(caller) {
      // These callers are external, although they connect from this host.
      const options = {
        ca,
        ...caller.certificate,
        headers: { ...bearer(caller), 'x-forwarded-for': '203.0.113.1' },
      };
      const [status, text] = await requestSecurely(`127.0.0.1:${port}`, path, options).catch(
        (error) => [0, String(error)] as const,
      );
      return { isServed: status === 200, text };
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
  // The CA needs the challenges, the dashboard authorizes its actions, and the last is a pattern for the others.
  const others = ['ACME_PATH', 'ACTION_PATH', 'INTERNAL_PATH'];
  const known = [...BUILT_IN_PATHS, ...Object.keys(NAMED_PATHS), ...others];
  expect([...found].filter((path) => !known.includes(path))).toEqual([]);
});

const STATES = ['paused', 'outage', 'started during an outage', 'own credentials refused'];

test.each(orderedStates(STATES))(
  'a gateway and a service admit no refused caller: %s, protocol %s',
  async (states, protocol) => {
    const warnings = captureWarnings();
    const world = await setUp(protocol);
    const { cluster, callers } = world;
    let gateway = await world.start();
    const store = clientOf([cluster.nodes.address(1)], cluster.serverOptions(world.token));
    const server = createServer(application).listen(0, '127.0.0.1');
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
      ...samplesOf(cluster, service.place.port, ['/certificate', ...BUILT_IN_PATHS]),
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
    const saved = (name: string) => readFileSync(`${world.folder}/${name}`, 'utf8');
    await until('the saved configuration', () => JSON.parse(saved('settings')).revision === 2);
    if (protocol >= SINCE.accessChanges)
      await until('the saved list', () => saved('revocations').includes(holderFingerprint('second')));

    // An earlier cluster has no list of revocations, so a server knows only the certificates that it has seen.
    const refused = callers.filter(
      (each) => !isValid(each) && (protocol >= SINCE.accessChanges || isUsed(each)),
    );
    const valid = callers.filter((each) => isValid(each) && !each.name.endsWith('session'));
    for (const state of states) {
      if (state === 'paused') cluster.blockEntries(1);
      if (state.includes('outage')) await cluster.stop(1);
      if (state.startsWith('started')) gateway = await world.start(0);
      if (state.startsWith('own')) {
        await cluster.admin.auth.updateUser('server', { active: false });
        for (const log of [world.notes, warnings])
          await until('the log line', () => log.join().includes('may not check'));
        await until('the denial', () => gateway.settings.isDenied);
        await expectRefused(ownRoutes(callers));
      } else await expectServed(ownRoutes(valid));
      await expectRefused([...ownRoutes(refused), ...cellsOf(samples(), refused, 2)]);
      await cluster.heal();
      await cluster.admin.auth.updateUser('server', { active: true });
      await expectServed(ownRoutes(callers.filter(isValid)));
      await expectRefused(ownRoutes(refused));
    }
  },
);

test('a gateway that may not read its configuration serves no default routes, also after a restart in an outage', async () => {
  const { cluster, start, folder } = await setUp();
  await cluster.admin.auth.updateUser('server', { roles: ['service'] });
  const denied = await start(0);
  expect(await until('the denial', () => denied.settings.problem)).toContain('server may not read gateway');
  await until('the cache', () => existsSync(`${folder}/settings`));
  writeFileSync(`${folder}/instances`, '{}');
  await cluster.stop(1);
  for (const { port } of [denied, await start(0)])
    for (const path of ['/readyz', '/docs'])
      expect((await requestSecurely(`127.0.0.1:${port}`, path, { ca: cluster.ca }))[0]).toBe(503);
});

test('the fingerprints that gateways have saved stay valid', () => {
  expect(holderFingerprint('ann')).toMatchInlineSnapshot(`"45680800.-900477008"`);
});
