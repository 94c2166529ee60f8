import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import type { DashboardUpdate } from '../../../src/apps/dashboard/dashboard-update.ts';
import { Dashboard } from '../../../src/apps/dashboard/dashboard.ts';
import { connect } from '../../../src/client/client.ts';
import { fill, tickets } from '../../client/collection/fixture.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { startGateway } from '../gateway/proxy/gateway-fixture.ts';
import { serve } from './dashboard-fixture.ts';

const TIMEOUT_MS = 60_000;

async function sendGet(
  { url }: { readonly url: string },
  path: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<IncomingMessage> {
  const [response] = (await once(get(new URL(path, url), { headers }), 'response')) as [IncomingMessage];
  return response;
}

async function statusAndBodyOf(
  ...args: Parameters<typeof sendGet>
): Promise<readonly [number | undefined, string]> {
  const response = await sendGet(...args);
  return [response.statusCode, await text(response)];
}

/** Collects the updates that a page receives. */
async function readUpdates(...args: Parameters<typeof sendGet>): Promise<DashboardUpdate[]> {
  const response = await sendGet(...args);
  const updates: DashboardUpdate[] = [];
  let rest = '';
  response.setEncoding('utf8').on('data', (chunk: string) => {
    const events = (rest + chunk).split('\n\n');
    rest = events.pop() ?? '';
    for (const event of events) updates.push(JSON.parse(event.replace(/^data: /, '')) as DashboardUpdate);
  });
  onTestFinished(() => void response.destroy());
  return updates;
}

test('a page first gets all services in batches, and then only changes', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const register = (service: string): Promise<unknown> =>
    client.registry.registerOnce(
      { service, id: '1', address: 'h', port: 1, ttlMs: 600_000 },
      { timeoutMs: TIMEOUT_MS },
    );
  const names = Array.from({ length: 1_200 }, (_, at) => `s${at}`);
  await Promise.all(names.map(register));
  const dashboard = await serve(cluster);
  const updates = await readUpdates(dashboard, 'events');
  const last = await until('all services', () => updates.find(({ more }) => !more));
  const rows = updates.flatMap(({ services = [] }) => services);
  expect(new Set(rows.map(({ name }) => name))).toEqual(new Set(names));
  expect(Math.max(...updates.map(({ services = [] }) => services.length))).toBe(500);
  expect(updates[0]).toMatchObject({ page: expect.any(String), nodes: [{ name: 'n1', state: 'leader' }] });

  const before = updates.indexOf(last) + 1;
  await register('new');
  await client.registry.deregister('s7', '1');
  const later = () => updates.slice(before);
  await until('the end of a service', () => later().find(({ gone }) => gone !== undefined));
  expect(later().flatMap(({ services = [] }) => services.map(({ name }) => name))).toEqual(['new']);
  expect(later().flatMap(({ gone = [] }) => gone)).toEqual(['s7']);
});

test('without authentication, only a browser on the same host is served', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const dashboard = await serve(cluster);
  const [status, page] = await statusAndBodyOf(dashboard, '');
  expect([status, page.startsWith('<!doctype html>')]).toEqual([200, true]);
  for (const headers of [{ host: 'stranger.example' }, { 'x-forwarded-for': '127.0.0.1' }])
    expect(await statusAndBodyOf(dashboard, 'events', headers)).toEqual([
      403,
      expect.stringContaining('its own host'),
    ]);
  expect((await statusAndBodyOf(dashboard, 'nothing'))[0]).toBe(404);
  expect((await fetch(dashboard.url, { method: 'POST' })).status).toBe(405);
  const named = await serve(cluster, { trustedNetwork: true, names: ['dash'] });
  expect((await statusAndBodyOf(named, '', { host: 'dash:7490' }))[0]).toBe(200);
  expect(await statusAndBodyOf(named, '', { host: 'other' })).toEqual([
    403,
    expect.stringContaining('--allow-host'),
  ]);
});

test('a dashboard that has reached no node does not claim that authentication is disabled', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.stop(1);
  const dashboard = await serve(cluster);
  expect(await statusAndBodyOf(dashboard, '', { host: 'dashboard.example' })).toEqual([
    503,
    expect.stringContaining('No node responds'),
  ]);
  expect((await statusAndBodyOf(dashboard, ''))[0]).toBe(200);
});

test('with authentication, each user sees only what the nodes permit', async () => {
  const status = { machine: 'cluster', may: 'read', from: 'status', to: 'status\0' } as const;
  const registry = { machine: 'registry', may: 'read', from: '' } as const;
  await using guarded = await GuardedCluster.start(1, { watcher: [status, registry], observer2: [status] });
  const dashboard = await serve(guarded.cluster);
  const refused = await sendGet(dashboard, '');
  expect([refused.statusCode, refused.headers['www-authenticate']]).toEqual([
    401,
    expect.stringMatching(/^Basic/),
  ]);
  const sentenceFor = async (user: string): Promise<string> => {
    const updates = await readUpdates(dashboard, 'events', headersOf(user));
    const update = await until('the services', () => updates.find(({ summary, more }) => summary && !more));
    return update.summary?.text ?? '';
  };
  expect(await sentenceFor('watcher')).toBe('n1 is the leader, 1 of 1 nodes respond, and nothing is wrong.');
  expect(await sentenceFor('observer2')).toBe(await sentenceFor('watcher'));
  expect((await statusAndBodyOf(dashboard, 'events', headersOf('stranger')))[0]).toBe(401);

  const { authorization = '' } = headersOf('root');
  await using root = connect(guarded.cluster.address(1), { token: authorization.replace('Bearer ', '') });
  await root.auth.updateUser('watcher', { password: 'correct horse: battery' });
  const logIn = async (password: string): Promise<readonly [number | undefined, string]> => {
    const login = Buffer.from(`watcher:${password}`).toString('base64');
    return statusAndBodyOf(dashboard, '', { authorization: `Basic ${login}` });
  };
  expect((await logIn('correct horse: battery'))[0]).toBe(200);
  expect(await logIn('wrong')).toEqual([401, expect.stringContaining('the name or the password is wrong')]);
});

const denied = (grant: string) => ({
  problem: expect.stringMatching(` with --read ${grant}$`),
  isDenied: true,
});

test('a viewer sees only the collections that the nodes permit', async () => {
  const status = { machine: 'cluster', may: 'read', from: 'status', to: 'status\0' } as const;
  const read = { machine: 'kvorum-collection', may: 'read', from: 'tickets', to: 'tickets\0' } as const;
  await using guarded = await GuardedCluster.start(1, { clerk: [status, read], watcher: [status] });
  await using root = connect(guarded.cluster.address(1), { token: tokenOf('root'), timeoutMs: TIMEOUT_MS });
  await fill(root.collection(tickets), 1);
  const dashboard = await serve(guarded.cluster);
  const partsFor = async (user: string, query: string): Promise<unknown> => {
    const updates = await readUpdates(dashboard, `events?view=collections${query}`, headersOf(user));
    return until('the view', () => updates.find(({ parts }) => parts !== undefined)?.parts);
  };
  expect(await partsFor('watcher', '&collection=tickets')).toEqual(denied('collection:tickets'));
  expect(await partsFor('watcher', '')).toEqual(denied('collection'));
  expect(await partsFor('clerk', '')).toMatchObject({ collections: [{ name: 'tickets' }] });
  expect(await partsFor('clerk', '&collection=tickets')).toMatchObject({
    page: { documents: [{ key: '"t0"' }] },
  });
});

test('a gateway serves the dashboard to internal callers, and closes its event streams when it stops', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const page = new Dashboard({
    connect: (access) => connect(cluster.address(1), access),
    guide: GATEWAY_GUIDE,
  });
  const { url, metricsUrl = '', ...running } = await startGateway({ services: {} }, { page });
  expect((await fetch(`${url}/_kvorum/`)).status).toBe(404);
  const gateway = { ...running, url: metricsUrl };
  const moved = await sendGet(gateway, '/_kvorum?only=wrong');
  expect([moved.statusCode, moved.headers.location]).toEqual([308, '_kvorum/?only=wrong']);
  expect((await statusAndBodyOf(gateway, '/_kvorum/'))[0]).toBe(200);
  expect((await statusAndBodyOf(gateway, '/_kvorum/page.js'))[0]).toBe(200);
  for (const path of ['/_kvorum/nothing', '/_kvorum-page.js'])
    expect([path, (await statusAndBodyOf(gateway, path))[0]]).toEqual([path, 404]);
  expect((await statusAndBodyOf(gateway, '/_kvorum/', { 'x-forwarded-for': '10.0.0.1' }))[0]).toBe(404);
  const stream = await sendGet(gateway, '/_kvorum/events');
  await once(stream, 'data');
  const ended = once(stream.resume(), 'end');
  await gateway.close();
  await ended;
});

test('after a restore from backup, pages are disconnected and then show the new cluster', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const dashboard = await serve(cluster);
  const stream = await sendGet(dashboard, 'events');
  await once(stream, 'data');
  const ended = once(stream.resume(), 'end');
  await cluster.stop(1);
  cluster.directories.delete(1);
  await cluster.startNode(1, { clusterId: 'restored' });
  await ended;
  const updates = await readUpdates(dashboard, 'events');
  await until('the new leader', () =>
    updates.find(({ summary }) => summary?.text.startsWith('n1 is the leader')),
  );
});

test("the traffic view shows each node's metrics, and lists the processes that report none", async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const gone = { service: 'gone', id: '1', address: '127.0.0.1', port: 1, ttlMs: 600_000 };
  await client.registry.registerOnce({ ...gone, meta: { tells: 'figures' } }, { timeoutMs: TIMEOUT_MS });
  const updates = await readUpdates(await serve(cluster), 'events?view=traffic');
  const parts = await until('the figures', () => updates.find((each) => each.parts !== undefined)?.parts);
  expect(parts).toMatchObject({
    performance: null,
    nodes: { rows: [{ name: 'n1', health: 'fine' }], total: 1 },
    silent: { rows: [{ services: ['gone'], address: '127.0.0.1:1' }], total: 1 },
  });
});
