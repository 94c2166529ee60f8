/** The unmodified Kubernetes control plane on three Kvorum nodes. */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { start } from '../../../cli/run-cli.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { kvorum } from '../../processes/command.ts';
import { LoneNode } from '../../processes/lone-node.ts';
import { RealEtcd } from '../etcd/real-etcd.ts';
import { ControlPlane, type ItemList } from './control-plane.ts';
import { EtcdApiServers, KvorumStore } from './kvorum-store.ts';
import { ObjectWatch } from './object-watch.ts';
import { ObjectWorkload } from './object-workload.ts';

const OBJECTS = Number(process.env['OBJECTS'] ?? 5_000);
/** Whether every node is restarted, in addition to killing the leader. */
const HAS_RESTARTS = OBJECTS > 1_000;
const WATCHERS = 3;
const TIMEOUT_MS = 120_000;

test('objects survive a leader failure, and each watcher sees each change once', async () => {
  await using store = await KvorumStore.start();
  await using plane = await ControlPlane.start(store.urls);
  const { local } = store.cluster;
  const watches = await Promise.all(
    Array.from({ length: WATCHERS }, () => new ObjectWatch(plane, ObjectWorkload.path).begin()),
  );
  const workload = new ObjectWorkload(plane, OBJECTS);
  const making = workload.make();
  const leader = await store.cluster.leader();
  await until({ what: 'the first objects', timeoutMs: TIMEOUT_MS }, () => watches[0]!.changes.length > 20);
  await local.kill(leader);
  await making;
  await local.start([leader]);
  const changing = workload.change('changed');
  if (HAS_RESTARTS) for (const id of local.ids) await local.restart(id);
  await changing;
  const objects = await workload.list();
  expect(objects).toHaveLength(OBJECTS);
  expect(await restored(store, plane.directory, OBJECTS)).toEqual(objects);
  await workload.remove();
  expect(await workload.list()).toEqual([]);

  const count = 3 * OBJECTS;
  await until({ what: `${count} changes`, timeoutMs: TIMEOUT_MS }, () =>
    watches.every(({ changes }) => changes.length >= count),
  );
  for (const watch of watches) await watch.end();
  const [first, ...others] = watches.map(({ changes }) => changes);
  for (const other of others) expect(other).toEqual(first);
  expect(first).toHaveLength(count);
  expect(new Set(first).size).toBe(count);
  expect(watches.map(({ forgotten }) => forgotten)).toEqual([0, 0, 0]);
});

/** Restores a backup of the store on a single node, and lists the objects through a control plane on that node. */
async function restored(
  { cluster }: KvorumStore,
  directory: string,
  count: number,
): Promise<readonly string[]> {
  const [file, restoredDirectory] = [join(directory, 'all.backup'), join(directory, 'restored')];
  const saved = await kvorum('backup', 'save', file, '--endpoints', cluster.endpoints.join(','));
  expect(saved).toMatchObject({ status: 0 });
  expect(await kvorum('backup', 'restore', file, restoredDirectory)).toMatchObject({ status: 0 });
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  await using _node = new LoneNode(['--dir', restoredDirectory, '--address', address]);
  await using edges = await EtcdApiServers.start([address], directory);
  await using plane = await ControlPlane.start(edges.urls);
  // Await here, so that the listing finishes before the control plane is disposed of.
  return await new ObjectWorkload(plane, count).list();
}

test('controllers create the pods of a deployment, and the scheduler assigns each to a host', async () => {
  await using store = await KvorumStore.start();
  await using plane = await ControlPlane.start(store.urls, { controllers: true });
  const labels = { app: 'web' };
  const capacity = { cpu: '8', memory: '16Gi', pods: '50' };
  await plane.ask('POST', '/api/v1/nodes', { metadata: { name: 'host' } });
  const ready = { type: 'Ready', status: 'True', reason: 'Ready', message: '' };
  await plane.ask('PATCH', '/api/v1/nodes/host/status', {
    status: { capacity, allocatable: capacity, conditions: [ready] },
  });
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web' }] } };
  const made = await plane.ask('POST', '/apis/apps/v1/namespaces/default/deployments', {
    metadata: { name: 'web' },
    spec: { replicas: 3, selector: { matchLabels: labels }, template },
  });
  expect(made.status).toBe(201);
  const pods = await until({ what: 'pods with a host', timeoutMs: TIMEOUT_MS }, async () => {
    const { body } = await plane.ask('GET', '/api/v1/namespaces/default/pods');
    const hosts = (body as ItemList).items.map(
      ({ spec }) => (spec as { readonly nodeName?: string }).nodeName,
    );
    return hosts.filter((host) => host === 'host').length === 3 ? hosts : undefined;
  });
  expect(pods).toHaveLength(3);
});

const versions = (list: readonly string[]): number[] => list.map((each) => Number(each.split(' ')[1]));

test('an API server moves from etcd with `import --follow`, and an informer misses nothing', async () => {
  await using etcd = await RealEtcd.start();
  await using store = await KvorumStore.start();
  const source = `http://${etcd.address}`;
  await using plane = await ControlPlane.start([source]);
  const informer = await new ObjectWatch(plane, ObjectWorkload.path).begin();
  const workload = new ObjectWorkload(plane, 50);
  const cached = (): readonly string[] =>
    [...informer.objects].flatMap(([name, version]) => (name.startsWith('map-') ? `${name} ${version}` : []));
  const expectCached = async (): Promise<void> => {
    const objects = new Set(await workload.list());
    await expect.poll(() => new Set(cached()), { timeout: TIMEOUT_MS }).toEqual(objects);
  };
  await workload.make();
  const importing = start(['etcd', 'import', source, '--follow'], { endpoints: store.cluster.endpoints });
  await until('the copy', () => importing.stderr().includes('following etcd'));
  await workload.change('during the import');
  const before = await workload.list();
  await plane.moveTo(store.urls, async () => {
    importing.process.kill('SIGINT');
    expect(await importing.ended).toMatchObject({
      status: 0,
      stderr: expect.not.stringContaining('warning'),
    });
  });
  expect(await workload.list()).toEqual(before);
  await workload.change('after the move');
  expect(Math.min(...versions(await workload.list()))).toBeGreaterThan(Math.max(...versions(before)));
  await expectCached();
  await workload.remove();
  await expectCached();
  await informer.end();
});
