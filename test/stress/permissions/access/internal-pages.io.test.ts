/** Who reads a gateway's internal pages, the recorded requests of gateways and services, and a loopback node's status. */

import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { hostname } from 'node:os';
import { expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { Dashboard } from '../../../../src/apps/dashboard/dashboard.ts';
import { ProofSigner } from '../../../../src/client/auth/instance-proofs.ts';
import { type Client, connect } from '../../../../src/client/client.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { PROOF_TTL_MS, type ProofKey, signProof } from '../../../../src/lib/passwords/instance-proof.ts';
import { proofRoutes } from '../../../../src/node/auth/proof-routes.ts';
import { GATEWAY_NAME } from '../../../../src/service/gateway-name.ts';
import { PROOF_HEADER, REQUESTS_PATH } from '../../../../src/service/handled-request.ts';
import { findRequest } from '../../../../src/service/requests/find-requests.ts';
import { REQUESTS_REPORT, selfReportMeta } from '../../../../src/service/self-reports.ts';
import { MEMBER_HEADER } from '../../../../src/wire/wire-limits.ts';
import { startGateway, startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { run } from '../../../cli/run-cli.ts';
import { clientOf } from '../../../client/fixture.ts';
import { setUpNodes } from '../../../node/set-up-nodes.ts';
import { startService, urlOf } from '../../../service/fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { StoppedClock } from '../../../support/stopped-clock.ts';
import { until } from '../../../support/until.ts';
import { DisturbedCluster, OPERATOR_TOKEN } from './disturbed-cluster.ts';
import { INTERNAL_PATHS } from './internal-paths.ts';
import { MARKER } from './matrix.ts';
import { ROUTES } from './node-samples.ts';
import { OpenRequest } from './open-request.ts';

const FOREIGN = { host: 'rebound.example' };

async function statusAt(url: string, line: string, headers: OutgoingHttpHeaders = {}): Promise<number> {
  return (await new OpenRequest(url, line, { headers }).finish(/./)).status;
}

/** Starts a gateway and a service, which both record a request whose path has the marker. */
async function startInstances(client: Client) {
  const service = await startService({ store: client, service: 'web', id: '1' }, (_, response) => {
    response.writeHead(500).end();
  });
  const gateway = await startGateway({ services: { web: [] } }, { client });
  const { id } = await until('the gateway in the registry', async () =>
    (await client.registry.lookup(GATEWAY_NAME)).find(({ meta }) => 'tellsPort' in meta),
  );
  const response = await until('a response of the service', async () => {
    const each = await fetch(`${gateway.url}/web/${MARKER}`);
    return each.status === 500 && each;
  });
  const instances = [
    { service: GATEWAY_NAME, id, url: gateway.metricsUrl ?? '' },
    { service: 'web', id: '1', url: urlOf(service) },
  ] as const;
  /** Returns the status at each instance. A refusal must lack the marker. */
  const statuses = (headers: OutgoingHttpHeaders = {}): Promise<number[]> =>
    Promise.all(
      instances.map(async ({ url }) => {
        const { status, text } = await new OpenRequest(url, `GET ${REQUESTS_PATH}`, { headers }).finish();
        expect(text.includes(MARKER)).toBe(status === 200);
        return status;
      }),
    );
  return { instances, statuses, requestId: response.headers.get('x-request-id') ?? '' };
}

function clientWith(cluster: DisturbedCluster, token: string | undefined, nodeId = 1): Client {
  return clientOf([cluster.nodes.address(nodeId)], { ...cluster.serverOptions(token), timeoutMs: 60_000 });
}

async function addUser({ admin }: DisturbedCluster, name: string, read: readonly string[]) {
  await admin.auth.addRole(name, { read });
  await admin.auth.addUser(name, { roles: [name] });
  return Object(await admin.auth.createToken(name)) as { readonly id: number; readonly token: string };
}

async function proofOf(client: Client, audience: { readonly service: string; readonly id: string }) {
  const proof = await until('a proof', () => new ProofSigner(client).sign(audience));
  return { [PROOF_HEADER]: `${proof} ${audience.service}` };
}

test('the public ports of a loopback gateway serve no internal page, even to its own host', async () => {
  const { client } = await setUpNodes(1);
  const page = new Dashboard({
    connect: (access) => connect(client.endpoints, access),
    guide: GATEWAY_GUIDE,
  });
  const [httpPort = 0] = await freePorts(1);
  const { url, metricsUrl = '' } = await startGateway({ services: {} }, { client, page, httpPort });
  for (const path of INTERNAL_PATHS) {
    const statuses = [url, `http://127.0.0.1:${httpPort}`, metricsUrl].map((each) =>
      statusAt(each, `GET ${path}`),
    );
    expect([path, await Promise.all(statuses)]).toEqual([path, [404, 404, 200]]);
  }
  expect(await statusAt(url, 'POST /_kvorum/act')).toBe(404);
});

test('without authentication, recorded requests need a proof, or a caller that the dashboard admits', async () => {
  const cluster = await DisturbedCluster.start(1);
  const { instances, statuses } = await startInstances(cluster.admin);
  const remote = { 'x-real-ip': '10.0.0.9' };
  expect(await statuses()).toEqual([200, 200]);
  expect(await statuses(FOREIGN)).toEqual([403, 403]);
  expect(await statuses(remote)).toEqual([403, 403]);
  const proof = await proofOf(clientWith(cluster, undefined), instances[1]);
  expect(await statuses({ ...remote, ...proof })).toEqual([403, 200]);

  await addUser(cluster, 'anonymous', ['registry']);
  await cluster.admin.auth.addUser('root', { roles: ['admin'] });
  await cluster.admin.auth.createToken('root');
  await cluster.enableAuth();
  expect(await statuses(proof)).toEqual([403, 403]);
  await cluster.stop(1);
  expect(await statuses()).toEqual([503, 503]);
  await cluster.heal();
});

test('with authentication, a proof admits its user to one instance, briefly, and while the user may look it up', async () => {
  const cluster = await DisturbedCluster.start(3);
  const viewer = await addUser(cluster, 'viewer', ['registry']);
  const neighbour = await addUser(cluster, 'neighbour', ['registry:other']);
  await cluster.admin.auth.addUser('root', { roles: ['admin'] });
  await cluster.admin.auth.createToken('root');
  await cluster.enableAuth();
  const { instances, statuses, requestId } = await startInstances(clientWith(cluster, OPERATOR_TOKEN));
  const [gateway, web] = instances;
  const client = clientWith(cluster, viewer.token, 2);
  expect(await statuses()).toEqual([403, 403]);
  expect(await statuses({ authorization: `Bearer ${viewer.token}` })).toEqual([403, 403]);
  expect(await statuses(await proofOf(client, gateway))).toEqual([200, 403]);
  expect(await statuses(await proofOf(client, { ...web, id: '2' }))).toEqual([403, 403]);
  expect(await statuses(await proofOf(client, { ...web, service: 'other' }))).toEqual([403, 403]);
  expect(await statuses(await proofOf(clientWith(cluster, neighbour.token), web))).toEqual([403, 403]);
  expect(await statuses({ [PROOF_HEADER]: `2.a.${'a'.repeat(43)} web` })).toEqual([403, 403]);
  for (const each of [client, cluster.admin, clientWith(cluster, OPERATOR_TOKEN)])
    expect((await findRequest(each, requestId)).requests).toHaveLength(2);

  const proof = await proofOf(client, web);
  expect(await statuses(proof)).toEqual([403, 200]);
  await cluster.admin.auth.revokeToken(viewer.id);
  await cluster.settle();
  expect(await statuses(proof)).toEqual([403, 403]);
});

test('a proof expires', async () => {
  const records = new RecordTree();
  const principal = { user: 'anonymous', address: '127.0.0.1', revalidate: () => undefined };
  const [issue, verify] = proofRoutes({
    nodeId: 1,
    currentRecords: () => records,
    admit: () => ({ principal }),
  });
  using clock = StoppedClock.ofServers();
  const { body: key } = await issue!.handle({} as IncomingMessage);
  const proof = signProof(key as ProofKey, { service: 'web', id: '1' });
  const request = { url: `/proof?proof=${proof}&service=web&instance=1` } as IncomingMessage;
  clock.advance(PROOF_TTL_MS - 1);
  expect(await verify!.handle(request)).toMatchObject({ body: { isValid: true } });
  clock.advance(1);
  expect(await verify!.handle(request)).toMatchObject({ body: { isValid: false } });
});

test('recorded requests can be traced without a quorum', async () => {
  const cluster = await DisturbedCluster.start(2);
  await cluster.admin.auth.addUser('root', { roles: ['admin'] });
  await cluster.admin.auth.createToken('root');
  await cluster.enableAuth();
  const { statuses, requestId } = await startInstances(cluster.admin);
  expect(await statuses()).toEqual([403, 403]);
  await cluster.stop(2);
  expect((await findRequest(cluster.admin, requestId)).requests).toHaveLength(2);
  await cluster.heal();
});

test('`trace`, `why` and the dashboard send an instance a proof, and no credentials', async () => {
  const { client } = await setUpNodes(1);
  const received: IncomingHttpHeaders[] = [];
  const url = await startInstance(({ headers }, response) => {
    received.push(headers);
    response.end('{"requests":[]}');
  });
  const address = { address: '127.0.0.1', port: Number(new URL(url).port), ttlMs: 600_000 };
  await client.registry.registerOnce({
    service: GATEWAY_NAME,
    ...address,
    meta: selfReportMeta([REQUESTS_REPORT]),
  });
  await client.auth.addUser('ann', { roles: ['admin'] });
  const { token } = Object(await client.auth.createToken('ann'));
  await client.auth.setMode('on');
  const options = { endpoints: client.endpoints, env: { KVORUM_TOKEN: token } };
  await run(['trace'], options);
  await run(['why', 'refused', 'unknown'], options);
  expect(received).toHaveLength(2);
  const page = new Dashboard({
    connect: (access) => connect(client.endpoints, access),
    guide: GATEWAY_GUIDE,
  });
  const { metricsUrl = '' } = await startGateway({ services: {} }, { page });
  const headers = { authorization: `Bearer ${token}` };
  await new OpenRequest(metricsUrl, 'GET /_kvorum/events?view=requests', { headers }).finish(/"problem":""/);
  expect(received.length).toBeGreaterThan(2);
  expect(received.filter((each) => !(PROOF_HEADER in each) || 'authorization' in each)).toEqual([]);
  expect(JSON.stringify(received)).not.toContain(token);
});

test('no web page reads a loopback node through a foreign Host, which a client may use', async () => {
  const { cluster } = await setUpNodes(2);
  const url = `http://${cluster.address(1)}`;
  const guarded = ROUTES.filter(
    ({ path, access }) => access.kind === 'permission' || /whoami|key/.test(path),
  );
  // A page chooses these headers, and its browser adds an origin to each POST.
  const chosen = [
    {},
    { 'x-forwarded-for': '127.0.0.1' },
    { authorization: 'Bearer kvd_YQ.' },
    { [MEMBER_HEADER]: 2 },
  ];
  for (const { path, methods } of guarded.filter((route) => route.brief === undefined))
    for (const headers of chosen) {
      const origin = methods[0] === 'POST' && { origin: `http://${FOREIGN.host}` };
      const status = await statusAt(url, `${methods[0]} ${path}`, { ...FOREIGN, ...origin, ...headers });
      expect([path, status]).toEqual([path, path === '/faults' && MEMBER_HEADER in headers ? 400 : 401]);
    }
  const health = await new OpenRequest(url, 'GET /health', { headers: FOREIGN }).finish();
  expect(JSON.parse(health.text)).toEqual({ running: true });

  const ofClient = { ...FOREIGN, 'content-length': 0 };
  const admitted = [
    { host: 'localhost:1' },
    { host: hostname() },
    ofClient,
    { ...ofClient, [MEMBER_HEADER]: 2 },
  ];
  for (const headers of admitted)
    expect([headers, await statusAt(url, 'GET /status', headers)]).toEqual([headers, 200]);
});
