import { expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import type { DashboardAction } from '../../../src/apps/dashboard/actions/action.ts';
import { Dashboard } from '../../../src/apps/dashboard/dashboard.ts';
import { connect } from '../../../src/client/client.ts';
import { GuardedCluster, headersOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { startGateway } from '../gateway/proxy/gateway-fixture.ts';
import { send, serve } from './dashboard-fixture.ts';

const PUT: DashboardAction = { kind: 'put', key: 'a', value: '1', ifRevision: 0, keepTtl: false };

test('a local viewer can drain, edit, roll back, silence and manage queues, and a conflict changes nothing', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  await client.registry.registerOnce({ service: 'web', id: '1', address: 'h', port: 1, ttlMs: 600_000 });
  await client.gateway.apply({ shop: false }, { base: 0 });
  await client.gateway.apply({}, { base: 1 });
  await client.kv.put('b', '');
  const mails = client.queue('mails');
  await mails.send('welcome');
  for (const message of await mails.receive()) await message.giveBack({ isFinal: true });
  const { url } = await serve(cluster);
  const acts: readonly DashboardAction[] = [
    { kind: 'drain', service: 'web', id: '1', undo: false },
    { kind: 'drain', service: 'web', id: '2', undo: false },
    PUT,
    // The response to the first attempt may have been lost.
    PUT,
    { ...PUT, value: '2' },
    { kind: 'restore', key: 'b', revision: 1, ifRevision: 1 },
    { kind: 'delete', key: 'a', ifRevision: 1 },
    { kind: 'delete', key: 'hex:ff', ifRevision: (await client.kv.put(Uint8Array.of(255), '')).revision },
    { kind: 'rollback', revision: 1, base: 2, reason: 'slow' },
    { kind: 'rollback', revision: 1, base: 2, reason: 'slow' },
    { kind: 'silence', name: 'node-down', subject: '', hours: 1, reason: '' },
    { kind: 'queue', queue: 'mails', verb: 'return' },
    { kind: 'queue', queue: 'mails', verb: 'run' },
    { kind: 'queue', queue: 'mails', verb: 'resume' },
    { kind: 'queue', queue: 'mails', verb: 'pause' },
  ];
  const done: unknown[] = [];
  for (const action of acts) {
    const [status, text] = await send(url, action);
    done.push([status, (JSON.parse(text) as { readonly isDone: boolean }).isDone]);
  }
  const wanted = [
    true,
    false,
    true,
    true,
    false,
    false,
    false,
    true,
    true,
    false,
    true,
    true,
    true,
    true,
    true,
  ];
  expect(done).toEqual(wanted.map((isDone) => [200, isDone]));
  expect(await client.registry.lookup('web')).toMatchObject([{ status: 'draining' }]);
  expect((await client.kv.get('a'))?.version).toBe(1);
  expect(await client.gateway.read()).toMatchObject({ revision: 3, document: '{"shop":false}' });
  expect((await client.alerts.list()).silences).toMatchObject([{ name: 'node-down' }]);
  expect(await mails.summary()).toMatchObject({ isPaused: true, counts: { ready: 2, failed: 0 } });
  expect(await send(url, { kind: 'queue', queue: 'mails', verb: 'burn' })).toEqual([400, expect.any(String)]);
  expect(await send(url, { kind: 'put', key: 'a' })).toEqual([400, expect.any(String)]);
});

test("draining an agent's instance warns that the agent may undo it", async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  await client.registry.registerOnce({
    service: 'web',
    id: '1',
    address: 'h',
    port: 1,
    ttlMs: 600_000,
    host: 'one',
  });
  const { url } = await serve(cluster);
  for (const undo of [false, true]) {
    const [, text] = await send(url, { kind: 'drain', service: 'web', id: '1', undo });
    expect(text).toContain('the agent of the host one may undo that');
    expect(text.includes('--undo')).toBe(undo);
  }
});

test('neither cross-origin pages nor other hosts can perform actions through the dashboard', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const page = new Dashboard({
    connect: (access) => connect(cluster.address(1), access),
    guide: GATEWAY_GUIDE,
  });
  const gateway = await startGateway({ services: {} }, { page });
  const own = (await serve(cluster)).url;
  const behind = `${gateway.metricsUrl}/_kvorum/`;
  for (const url of [own, behind])
    for (const headers of [
      { origin: 'http://stranger.example' },
      { origin: 'null' },
      { 'sec-fetch-site': 'same-site' },
      { 'x-kvorum-act': '' },
      { 'content-type': 'text/plain' },
    ])
      expect([headers, (await send(url, PUT, headers))[0]]).toEqual([headers, 403]);
  expect((await send(own, PUT, { 'x-forwarded-for': '127.0.0.1' }))[0]).toBe(403);
  expect((await send(behind, PUT, { 'x-forwarded-for': '127.0.0.1' }))[0]).toBe(404);
  expect(await client.kv.get('a')).toBeUndefined();
  expect((await send(behind, PUT))[0]).toBe(200);
  expect((await client.kv.get('a'))?.text()).toBe('1');
});

test('with authentication enabled, the nodes allow an action only if the viewer has permission for it', async () => {
  const key = { machine: 'kv', from: 'a', to: 'b' } as const;
  const grants = [
    { ...key, may: 'read' },
    { ...key, may: 'write' },
  ] as const;
  const status = { machine: 'cluster', may: 'read', from: 'status', to: 'status\0' } as const;
  await using guarded = await GuardedCluster.start(1, { writer: grants, watcher: [status] });
  const { url } = await serve(guarded.cluster);
  expect((await send(url, PUT))[0]).toBe(401);
  expect(await send(url, PUT, headersOf('watcher'))).toEqual([200, expect.stringMatching(/false.*DENIED/)]);
  expect(await send(url, PUT, headersOf('writer'))).toEqual([200, expect.stringContaining('true')]);
});
