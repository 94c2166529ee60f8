/** Endpoints of several clusters, host names with several addresses, and clients that can reach only some nodes. */

import { expect, onTestFinished, test } from 'vitest';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { clientOf, isUnreachable, refusingEndpoint, setUp, timeOutAfter } from '../fixture.ts';
import { ScriptedCluster } from '../scripted-cluster.ts';

async function failure(call: Promise<unknown>): Promise<StoreError> {
  const error = await call.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (!(error instanceof StoreError)) throw new Error('the call should have failed', { cause: error });
  return error;
}

/** Starts single-node clusters, as if one backup had been restored on several hosts. */
async function twins(): Promise<readonly ScriptedCluster[]> {
  const clusters = await Promise.all([1, 2, 3].map(() => ScriptedCluster.start(1)));
  for (const [at, cluster] of clusters.entries()) {
    cluster.clusterId = `restored-${at + 1}`;
    onTestFinished(() => cluster.close());
  }
  return clusters;
}

test('endpoints of different clusters are rejected by name, and no write reaches them', async () => {
  const clusters = await twins();
  const endpoints = clusters.flatMap((cluster) => cluster.endpoints);
  const client = clientOf(endpoints);
  const calls = [client.kv.put('a', '1'), client.kv.get('a'), client.watch({ key: 'a' }).next()];
  for (const error of await Promise.all(calls.map(failure))) {
    expect(error).toMatchObject({ code: 'CLUSTER_MISMATCH', outcome: 'not-applied' });
    for (const [at, endpoint] of endpoints.entries())
      expect(error.message).toContain(`${endpoint} to restored-${at + 1}`);
  }
  expect(clusters.map((cluster) => cluster.version('a'))).toEqual([0, 0, 0]);
  expect(clusters.flatMap(({ seen }) => seen).some(({ frame }) => frame.kind === 'command')).toBe(false);
});

test('a client works again as soon as its endpoints belong to one cluster', async () => {
  const [one, two, three] = await twins();
  const client = clientOf([one, two, three].flatMap((cluster) => cluster?.endpoints ?? []));
  expect(await failure(client.kv.put('a', '1'))).toMatchObject({ code: 'CLUSTER_MISMATCH' });
  await Promise.all([two?.close(), three?.close()]);
  await until('the client to work', () => {
    client.kv.put('a', '1').catch(() => undefined);
    return one?.version('a') !== 0;
  });
});

test('a second cluster is detected even if its endpoint responds later', async () => {
  const [port = 0] = await freePorts(1);
  const { cluster } = await setUp(1);
  const client = clientOf([...cluster.endpoints, `127.0.0.1:${port}`]);
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
  const late = await ScriptedCluster.start(1, port);
  late.clusterId = 'restored';
  onTestFinished(() => late.close());
  expect(await failure(client.watch({ key: 'a' }).next())).toMatchObject({ code: 'CLUSTER_MISMATCH' });
  expect(await failure(client.kv.put('a', '2'))).toMatchObject({ code: 'CLUSTER_MISMATCH' });
});

test('a client closed before all endpoints have responded leaves no connection open', async () => {
  const { cluster, client } = await setUp(2);
  cluster.leader = undefined;
  const [, second] = cluster.nodes;
  if (second !== undefined) second.silent = true;
  const reading = failure(client.kv.get('a'));
  await until('the second endpoint to be asked', () => second?.connections === 1);
  await client.close();
  expect(await reading).toMatchObject({ code: 'CLOSED' });
  await until('the end of the connections', () => cluster.nodes.every((node) => node.connections === 0));
});

test('a client with a cluster id ignores the nodes of other clusters', async () => {
  const clusters = await twins();
  const endpoints = clusters.flatMap((cluster) => cluster.endpoints);
  const client = clientOf(endpoints, { clusterId: 'restored-2' });
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
  expect(clusters.map((cluster) => cluster.version('a'))).toEqual([0, 1, 0]);
});

test('a client works even if one endpoint is down or unresponsive', async () => {
  const { cluster } = await setUp(1);
  const silent = await ScriptedCluster.start(1);
  onTestFinished(() => silent.close());
  silent.fault = () => 'ignore';
  const client = clientOf([await refusingEndpoint(), ...silent.endpoints, ...cluster.endpoints]);
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
});

test("a client connects to only one node if its endpoints are the members' addresses", async () => {
  const { cluster, client } = await setUp(3);
  await client.kv.put('a', '1');
  expect(new Set(cluster.seen.map(({ node }) => node))).toEqual(new Set([1]));
});

test('a host name is resolved for each connection, and all its addresses are tried', async () => {
  const { cluster } = await setUp(1);
  const port = cluster.endpoints[0]?.split(':')[1];
  cluster.advertised = ['gone.test:1'];
  // Nothing listens on the first address, since the node has moved.
  let addresses: readonly string[] = ['::1', '127.0.0.1'];
  const lookups: string[] = [];
  const client = clientOf([`store.test:${port}`], {
    resolve: (host) => {
      lookups.push(host);
      return Promise.resolve(addresses);
    },
  });
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
  addresses = ['127.0.0.1'];
  const before = lookups.length;
  cluster.node(1).cut();
  expect(await client.kv.put('a', '2')).toMatchObject({ version: 2 });
  expect(lookups.length).toBeGreaterThan(before);
});

test('a client that can reach only a follower can write, read and watch through it', async () => {
  await using cluster = await InProcessCluster.create(3);
  // The nodes know each other by a host name that the client cannot resolve, as behind a tunnel.
  const members = cluster.members.map(({ id, address }) => {
    return { id, address: address.replace('127.0.0.1', 'localhost') };
  });
  await Promise.all(members.map(({ id }) => cluster.startNode(id, { members, listen: cluster.address(id) })));
  const leader = await cluster.leader();
  const follower = leader === 1 ? 2 : 1;
  const client = clientOf([cluster.address(follower)], {
    resolve: (host) => Promise.reject(new Error(`no such host: ${host}`)),
  });
  const watch = client.watch({ key: 'a' });
  const first = watch.next();
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
  expect((await client.kv.get('a'))?.text()).toBe('1');
  expect((await first).value?.text()).toBe('1');
  expect((await client.kv.get('a', { from: 'any' }))?.text()).toBe('1');
  // The client also reaches the next leader, whichever node that is.
  await client.leader.transfer();
  expect(await client.kv.put('a', '2')).toMatchObject({ version: 2 });
  expect((await watch.next()).value?.text()).toBe('2');
});

test('a client bypasses a partitioned node and writes through a node that reaches the leader', async () => {
  await using cluster = await InProcessCluster.create(3);
  // The client cannot resolve the names by which the nodes know each other.
  const members = cluster.members.map(({ id, address }) => {
    return { id, address: address.replace('127.0.0.1', 'localhost') };
  });
  await Promise.all(members.map(({ id }) => cluster.startNode(id, { members, listen: cluster.address(id) })));
  const follower = (await cluster.leader()) === 1 ? 2 : 1;
  const { cluster: cutOff } = await setUp(1);
  cutOff.leader = undefined;
  cutOff.advertised = members.map(({ address }) => address);
  const client = clientOf([...cutOff.endpoints, cluster.address(follower)], {
    resolve: (host) => Promise.reject(new Error(`no such host: ${host}`)),
  });
  expect(await client.kv.put('a', '1', { timeoutMs: 5_000 })).toMatchObject({ version: 1 });
});

test("a client that cannot reach the leader gets an error that names the leader's address", async () => {
  const { cluster } = await setUp(2);
  const leader = await refusingEndpoint();
  const others = cluster.endpoints.slice(1);
  cluster.advertised = [leader, ...others];
  const error = await failure(timeOutAfter(isUnreachable, others, ({ kv }) => kv.put('a', '1')));
  expect(error).toMatchObject({ code: 'UNREACHABLE', outcome: 'not-applied' });
  expect(error.message).toContain(`the leader is at ${leader}, which cannot be reached from here`);
  expect(error.advice).toContain('KVORUM_ENDPOINTS');
});

test('a client detects a recovered cluster next to a surviving node of the old cluster', async () => {
  const [old, recovered] = [await ScriptedCluster.start(2), await ScriptedCluster.start(1)];
  for (const cluster of [old, recovered]) onTestFinished(() => cluster.close());
  old.leader = undefined;
  recovered.clusterId = 'recovered';
  const endpoints = [old.endpoints[0] ?? '', ...recovered.endpoints];
  old.advertised = endpoints;
  const error = await failure(clientOf(endpoints).kv.put('a', '1'));
  expect(error).toMatchObject({ code: 'CLUSTER_MISMATCH', outcome: 'not-applied' });
  expect(error.message).toContain(`${endpoints[0]} to test, ${endpoints[1]} to recovered`);
});

test('a client finds its nodes again after one of them reported outdated addresses', async () => {
  const { cluster } = await setUp(2);
  const [leader, follower] = [cluster.node(1), cluster.node(2)];
  const client = clientOf([follower.address]);
  await client.kv.put('a', '1');
  // A node that has just started may know the others only from an old list.
  const [gone = 0] = await freePorts(1);
  leader.announce([1, 2].map((id) => ({ id, address: `127.0.0.1:${gone + id - 1}` })));
  await client.kv.put('a', '2');
  await follower.stop();
  leader.cut();
  expect(await client.kv.put('a', '3')).toMatchObject({ version: 3 });
});

test('during an election a client backs off before each node, asks it only once, and finds the leader', async () => {
  const backoffMs = 100;
  const contacted: string[] = [];
  const cluster = await ScriptedCluster.start(12);
  onTestFinished(() => cluster.close());
  cluster.leader = undefined;
  for (const node of cluster.nodes) node.onConnection = () => contacted.push(node.address);
  const sinceMs = performance.now();
  const options = { clusterId: cluster.clusterId, backoffMinMs: backoffMs, backoffMaxMs: backoffMs };
  const put = clientOf(cluster.endpoints, options).kv.put('a', '1');
  await until('twelve connections', () => contacted.length >= 12);
  // The first two need no backoff, and jitter shortens each of the others by at most half.
  expect(performance.now() - sinceMs).toBeGreaterThan((9 * backoffMs) / 2);
  cluster.leader = 4;
  await put;
  expect(contacted.toSorted()).toEqual(cluster.endpoints.toSorted());
  expect(cluster.version('a')).toBe(1);
});

test('a lost connection does not let a restored copy at a learned address replace the cluster', async () => {
  const [{ cluster, client }, { cluster: copy }] = [await setUp(1), await setUp(1)];
  copy.clusterId = `${cluster.clusterId}~0000abcd`;
  cluster.advertised = copy.endpoints;
  await client.kv.put('a', '1');
  cluster.node(1).cut();
  expect(await client.kv.put('a', '2')).toMatchObject({ version: 2 });
  expect(await Promise.race([client.replaced, Promise.resolve('kept')])).toBe('kept');
});

test("another cluster at the leader's address counts as unreachable", async () => {
  await using other = await InProcessCluster.start(1);
  const { cluster } = await setUp(2);
  const followers = cluster.endpoints.slice(1);
  cluster.clusterId = 'own';
  cluster.advertised = [other.address(1), ...followers];
  const error = await failure(timeOutAfter(isUnreachable, followers, ({ kv }) => kv.put('a', '1')));
  expect(error).toMatchObject({ code: 'UNREACHABLE', outcome: 'not-applied' });
  expect(error.message).toContain('leads to another cluster');
});
