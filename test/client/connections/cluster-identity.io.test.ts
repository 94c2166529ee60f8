/** What a client does with a node, by what the node announces and by where the client finds it. */

import { expect, onTestFinished, test } from 'vitest';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, refusingEndpoint } from '../fixture.ts';
import { ScriptedCluster, type ScriptedNode } from '../scripted-cluster.ts';

type Identity = Partial<Pick<ScriptedCluster, 'clusterId' | 'clusterNumber' | 'ancestors'>>;

const OWN = { clusterId: 'shop~0000000a', clusterNumber: 7 };
const FORMING = { ...OWN, clusterNumber: 0 };
const CHILD = { clusterId: 'shop~0000000b', clusterNumber: 7, ancestors: [0xa] };

/** The client's cluster, and the other node's. */
const RELATIONS: Record<string, readonly [Identity, Identity]> = {
  same: [OWN, OWN],
  'no number yet': [OWN, FORMING],
  'own is forming': [FORMING, OWN],
  'both are forming': [FORMING, FORMING],
  namesake: [OWN, { ...OWN, clusterNumber: 8 }],
  child: [OWN, CHILD],
  'starting child': [OWN, { ...CHILD, clusterNumber: 0 }],
  sibling: [OWN, { ...CHILD, ancestors: [] }],
  parent: [OWN, { ...OWN, clusterId: 'shop' }],
  "namesake's child": [OWN, { ...CHILD, clusterNumber: 8 }],
  'other name': [OWN, { clusterId: 'other', clusterNumber: 8 }],
};

/** Except at the start, the other node appears once the client's own node has stopped. */
const ADDRESSES = ['at the start', 'same endpoint', 'other endpoint', 'learned address'] as const;

test('the outcome of a put for each relation and address', async () => {
  const rows = [['', ...ADDRESSES]];
  for (const [name, pair] of Object.entries(RELATIONS))
    rows.push([name, ...(await Promise.all(ADDRESSES.map((address) => outcomeOf(pair, address))))]);
  const lines = rows.map((row) => row.map((cell) => cell.padEnd(18)).join(''));
  expect(`\n${lines.map((line) => line.trimEnd()).join('\n')}\n`).toMatchInlineSnapshot(`
    "
                      at the start      same endpoint     other endpoint    learned address
    same              written           written           written           written
    no number yet     written           waits             waits             waits
    own is forming    written           written           written           waits
    both are forming  written           written           written           written
    namesake          CLUSTER_MISMATCH  written           waits             waits
    child             CLUSTER_MISMATCH  replaced          replaced          replaced
    starting child    CLUSTER_MISMATCH  replaced          CLUSTER_MISMATCH  waits
    sibling           CLUSTER_MISMATCH  replaced          replaced          waits
    parent            CLUSTER_MISMATCH  replaced          replaced          waits
    namesake's child  CLUSTER_MISMATCH  replaced          CLUSTER_MISMATCH  waits
    other name        CLUSTER_MISMATCH  replaced          CLUSTER_MISMATCH  waits
    "
  `);
});

test('a node that had no number at its handshake gets no call once it leads another cluster', async () => {
  const [own, other] = await Promise.all([start(OWN), start(FORMING)]);
  const endpoints = [own.node(1).address, other.node(1).address];
  own.advertised = other.advertised = endpoints;
  other.leader = undefined;
  const reasons: string[] = [];
  const client = clientOf(endpoints, {
    onConnection: (event) => 'reason' in event && reasons.push(event.reason),
  });
  await client.ready();
  own.leader = undefined;
  const put = client.kv.put('a', '1');
  await until('a handshake with the other node', () => other.seen.length > 0);
  other.clusterNumber = 8;
  other.leader = 1;
  await until(
    'several attempts',
    () => other.version('a') > 0 || reasons.filter((each) => each.includes('another cluster')).length > 2,
  );
  own.leader = 1;
  own.node(1).announce();
  await put;
  expect([own.version('a'), other.version('a')]).toEqual([1, 0]);
});

test('a client asks its node again for the number, if that node names no leader', async () => {
  const cluster = await start(FORMING);
  cluster.leader = 2;
  cluster.node(1).believes = undefined;
  const put = clientOf([cluster.node(1).address]).kv.put('a', '1');
  await until('the handshake', () => cluster.seen.length > 0);
  cluster.clusterNumber = 7;
  await cluster.node(2).restart();
  expect(await put).toMatchObject({ version: 1 });
});

test('a client that has got its number at a learned address follows a recreation at its endpoint', async () => {
  const cluster = await start(FORMING);
  await cluster.node(2).restart();
  cluster.leader = 2;
  cluster.counts = { clusterNumber: 7 };
  cluster.advertised = [await refusingEndpoint(), cluster.node(2).address];
  const client = clientOf([cluster.node(1).address]);
  await client.ready();
  await until('the number', () => client.clusterNumber);
  cluster.clusterNumber = 8;
  cluster.node(2).cut();
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
});

test('at its deadline, a call says that its cluster does not respond, and that another one does', async () => {
  const endpoints = [(await start({ clusterId: 'other' })).node(1).address];
  using clock = StoppedClock.ofClients();
  const client = clientOf(endpoints, {
    clusterId: 'shop',
    timeoutMs: 20,
    backoffMinMs: 60_000,
    backoffMaxMs: 60_000,
  });
  await expect(client.kv.get('a')).rejects.toMatchObject({ code: 'CLUSTER_MISMATCH' });
  const late = client.kv.get('a');
  clock.advance(20);
  await expect(late).rejects.toMatchObject({
    code: 'CLUSTER_MISMATCH',
    message: expect.stringMatching(
      /the expected cluster does not respond at .*: a node there belongs to cluster other/,
    ),
  });
});

async function outcomeOf(pair: readonly [Identity, Identity], address: (typeof ADDRESSES)[number]) {
  const [own, other] = await Promise.all([start(pair[0]), start(pair[1])]);
  const [first, second] = [own.node(1), other.node(1)];
  if (address === 'learned address') own.advertised = [second.address, own.node(2).address];
  if (address === 'at the start') welcomeTogether([first, second]);
  else await second.stop();
  const isListed = address === 'at the start' || address === 'other endpoint';
  const target = address === 'same endpoint' ? first : second;
  const client = clientOf(isListed ? [first.address, second.address] : [first.address], {
    backoffMaxMs: 20,
    onConnection: () => undefined,
  });
  if (address !== 'at the start') {
    await client.ready();
    await first.stop();
    Object.assign(own, pair[1]);
    await target.restart();
  }
  let attempts = 0;
  target.onConnection = () => attempts++;
  let outcome: string | undefined;
  let isReplaced = false;
  void client.replaced.then(() => (isReplaced = true));
  client.kv.put('a', '1').then(
    () => (outcome = 'written'),
    ({ code }: StoreError) => (outcome = code),
  );
  await until(
    'an outcome',
    () => outcome === 'written' || (address === 'at the start' ? outcome : attempts > 5),
  );
  const result = isReplaced ? 'replaced' : (outcome ?? 'waits');
  await client.close();
  return result;
}

/** Starts a cluster whose second member is down. A client of a single node would keep probing its other endpoints. */
async function start(identity: Identity): Promise<ScriptedCluster> {
  const cluster = Object.assign(await ScriptedCluster.start(2), identity);
  onTestFinished(() => cluster.close());
  await cluster.node(2).stop();
  return cluster;
}

/** A new client waits only briefly for its second endpoint, which a slow host could exceed. */
function welcomeTogether(nodes: readonly ScriptedNode[]): void {
  const held: (() => void)[] = [];
  let hellos = 0;
  for (const node of nodes)
    node.onHello = (welcome) => {
      held.push(welcome);
      if (++hellos >= nodes.length) for (const send of held.splice(0)) send();
    };
}
