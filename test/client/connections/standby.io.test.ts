/** A client keeps idle connections to the other voters, so that a failover needs no handshake. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import type { ClientOptions, ConnectionEvent } from '../../../src/client/options.ts';
import type { NodeLimits } from '../../../src/node/config.ts';
import { MEMBER_HEADER, OPERATOR_HEADER, STANDBY_HEADER } from '../../../src/wire/wire-limits.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { RawClient } from '../../node/raw-client.ts';
import { cases } from '../../support/cases.ts';
import { until } from '../../support/until.ts';
import { clientOf, setUp } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

const PACKAGE = new URL('../../../dist/package/index.js', import.meta.url);
const HOUR_MS = 3_600_000;
const SOON = { standbyDelayMs: 5 };
const STANDBY = { ...SOON, standby: true };

async function startCluster(limits: Partial<NodeLimits> = {}): Promise<InProcessCluster> {
  const cluster = await InProcessCluster.create(3, limits);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, { tickMs: 20 })));
  await cluster.leader();
  await cluster.untilNumbered();
  return cluster;
}

/** Waits until the nodes together count these connections. */
async function untilCounted({ nodes }: InProcessCluster, clients: number, standby: number): Promise<void> {
  await until(`${clients} clients and ${standby} standby connections`, () => {
    const statuses = Array.from(nodes.values(), (node) => node.status());
    return (
      statuses.reduce((sum, { connections }) => sum + connections, 0) === clients &&
      statuses.reduce((sum, { counts }) => sum + counts['standbyConnections']!, 0) === standby
    );
  });
}

/** Starts scripted nodes that name their voters, and a client that is connected to the leader. */
async function setUpScripted(
  size: number,
  voters: readonly number[],
  options: ClientOptions = {},
): ReturnType<typeof setUp> {
  const { cluster } = await setUp(size);
  cluster.voters = voters;
  const client = clientOf([cluster.node(1).address], { ...STANDBY, silenceMaxMs: HOUR_MS, ...options });
  await client.ready();
  return { cluster, client };
}

function hellos({ nodes, seen }: ScriptedCluster): readonly number[] {
  return nodes.map(
    ({ id }) => seen.filter(({ node, frame }) => node === id && frame.kind === 'hello').length,
  );
}

/** Returns after another client has opened its standby connections later than earlier clients would have. */
async function outlastDelay(): Promise<void> {
  const { cluster } = await setUpScripted(2, [1, 2], { standbyDelayMs: 20 * SOON.standbyDelayMs });
  await until('a standby connection', () => cluster.node(2).connections === 1);
}

test('calls and watches follow transfers and a stopped leader, although no handshake can complete', async () => {
  const cluster = await startCluster();
  const operator = clientOf(cluster.endpoints, { standby: false });
  let gate: Promise<undefined> = Promise.resolve(undefined);
  let openGate: (() => void) | undefined;
  const client = clientOf(cluster.endpoints, { ...STANDBY, silenceMaxMs: HOUR_MS, currentToken: () => gate });
  const watch = client.watch({ key: 'a', fromRevision: 1 });
  let version = 0;
  const failOver = async (act: () => Promise<unknown>): Promise<void> => {
    await operator.ready();
    await untilCounted(cluster, 2, 2);
    gate = new Promise((resolve) => (openGate = () => resolve(undefined)));
    await act();
    version++;
    expect(await client.kv.put('a', String(version))).toMatchObject({ version });
    expect((await watch.next()).value?.text()).toBe(String(version));
    openGate?.();
  };
  await client.ready();
  const transfer = fc.property(fc.integer({ min: 1, max: 3 }), (id) =>
    failOver(() => operator.leader.transfer(id)),
  );
  await fc.assert(transfer, { numRuns: cases(12), endOnFailure: true });
  await until(
    'one watch',
    () => [...cluster.nodes.values()].filter((node) => node.status().watches > 0).length === 1,
  );
  await failOver(async () => cluster.stop(await cluster.leader()));
});

test.for<[string, (client: Client) => Promise<AsyncDisposable>]>([
  ['registration', ({ registry }) => registry.register({ service: 'a', address: '127.0.0.1', port: 0 })],
  ['lease', ({ leases }) => leases.grant({ ttlMs: HOUR_MS })],
])('by default, a client has standby connections while it holds a %s', async ([, acquire]) => {
  const cluster = await startCluster();
  await acquire(clientOf(cluster.endpoints, { ...SOON, standby: false }));
  const held = await acquire(clientOf(cluster.endpoints, SOON));
  await untilCounted(cluster, 2, 2);
  await held[Symbol.asyncDispose]();
  await untilCounted(cluster, 2, 0);
});

test('standby connections give way at the connection limit, without an event or a warning', async () => {
  const cluster = await startCluster({ connectionsMax: 1 });
  const leader = await cluster.leader();
  const follower = (leader % 3) + 1;
  const events: ConnectionEvent[] = [];
  const client = clientOf([cluster.address(leader)], {
    ...STANDBY,
    onConnection: (event) => events.push(event),
  });
  await client.ready();
  await untilCounted(cluster, 1, 2);
  const ordinary = await cluster.client(follower);
  await untilCounted(cluster, 2, 1);
  await outlastDelay();
  await untilCounted(cluster, 2, 1);
  await client.kv.put('a', '1');
  ordinary.close();
  await untilCounted(cluster, 1, 2);
  expect(events).toEqual([{ kind: 'connected', endpoint: cluster.address(leader), leader: true }]);
  expect(cluster.logged('client refused')).toEqual([]);
});

test('a standby connection gives way only to a request that its node really relays', async () => {
  const cluster = await startCluster({ connectionsMax: 1, operatorConnectionsMax: 1 });
  await cluster.client(1, { [STANDBY_HEADER]: 'true' });
  await cluster.client(1, { [OPERATOR_HEADER]: 'true' });
  const standbyAfterRequestFor = async (member: number): Promise<number | undefined> => {
    const headers = { [MEMBER_HEADER]: String(member), connection: 'close' };
    const response = await fetch(`http://${cluster.address(1)}/health`, { headers });
    await response.text();
    expect(response.headers.get(MEMBER_HEADER)).toBe(String(member));
    return cluster.nodes.get(1)!.status().counts['standbyConnections'];
  };
  expect(await standbyAfterRequestFor(1)).toBe(1);
  expect(await standbyAfterRequestFor(2)).toBe(0);
});

test('a standby connection does not give way to another one that names its node as the member', async () => {
  const cluster = await startCluster({ connectionsMax: 1 });
  await cluster.client(1, { [STANDBY_HEADER]: 'true' });
  const headers = { [MEMBER_HEADER]: '1', [STANDBY_HEADER]: 'true' };
  const surplus = new RawClient(cluster.address(1), '/client', headers);
  await surplus.opened();
  surplus.send({ kind: 'hello', clusterId: undefined, client: 'surplus' });
  const { kind } = await until('the response to the hello', () => surplus.frames[0]);
  surplus.close();
  expect(kind).toBe('goodbye');
  expect(cluster.nodes.get(1)!.status().counts['standbyConnections']).toBe(1);
});

test('a client dials only voters, and after a crash asks for no relay to the leader that they still report', async () => {
  const { cluster, client } = await setUpScripted(4, [1, 2, 3]);
  await until('the standby connections', () => hellos(cluster).join() === '1,1,1,0');
  await outlastDelay();
  expect(hellos(cluster)).toEqual([1, 1, 1, 0]);
  await cluster.node(1).stop();
  await client.kv.get('a', { consistency: 'stale' });
  cluster.leader = 3;
  await client.kv.put('a', '1');
  expect(hellos(cluster).slice(0, 3)).toEqual([1, 1, 1]);
});

test('behind a single address, a client opens no standby connection', async () => {
  const { cluster } = await setUp(3);
  cluster.voters = [1, 2, 3];
  const balancer = cluster.node(1).address.replace('127.0.0.1', 'balancer.invalid');
  await clientOf([balancer], { ...STANDBY, resolve: () => Promise.resolve(['127.0.0.1']) }).ready();
  await outlastDelay();
  expect(hellos(cluster)).toEqual([1, 0, 0]);
});

test('behind mapped ports, the standby connections use the configured endpoints', async () => {
  const { cluster, client } = await setUp(3, { ...STANDBY, resolve: () => Promise.resolve([]) });
  cluster.voters = [1, 2, 3];
  cluster.advertised = cluster.nodes.map(({ id }) => `node-${id}.invalid:7401`);
  await client.ready();
  await outlastDelay();
  await until('the standby connections', () => cluster.nodes.every(({ connections }) => connections === 1));
});

test('standby connections do not keep a process alive, but one that is taken into use does', async () => {
  const { cluster } = await setUp(3);
  cluster.voters = [1, 2, 3];
  const script = `import { once } from 'node:events';
    import { connect } from ${JSON.stringify(PACKAGE)};
    const client = connect('${cluster.node(1).address}', ${JSON.stringify(STANDBY)});
    const sockets = () => process.getActiveResourcesInfo().filter((kind) => kind === 'TCPSocketWrap').length;
    await client.ready();
    await once(process.stdin.resume(), 'end');
    await client.kv.put('a', '1');
    console.log(sockets());
    client.unref();`;
  const exited = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script]);
  onTestFinished(() => void exited.child.kill());
  await until('the standby connections', () => hellos(cluster).join() === '1,1,1');
  await cluster.node(1).stop();
  cluster.leader = 2;
  exited.child.stdin?.end();
  expect((await exited).stdout).toBe('1\n');
});

test('unref() closes a pending standby dial, which could keep the process alive, and starts no other', async () => {
  const { cluster } = await setUp(2);
  cluster.voters = [1, 2];
  cluster.node(2).silent = true;
  const timeouts = { handshakeTimeoutMs: HOUR_MS, silenceMaxMs: HOUR_MS };
  const client = clientOf([cluster.node(1).address], { ...STANDBY, ...timeouts });
  await client.ready();
  await until('the dial', () => hellos(cluster)[1] === 1);
  client.unref();
  await until('its end', () => cluster.node(2).connections === 0);
  await outlastDelay();
  expect(hellos(cluster)).toEqual([1, 1]);
});

test('the option must be a boolean', () => {
  expect(() => connect('127.0.0.1:1', { standby: 'false' as never })).toThrow(
    'standby of connect() must be true or false',
  );
});
