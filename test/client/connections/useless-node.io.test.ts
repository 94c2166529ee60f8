/** A client leaves a node that responds, but cannot serve it. */

import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { ReadTarget } from '../../../src/client/connections/read-connection.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, setUp } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

const HOUR_MS = 3_600_000;
const PATIENT = { silenceMaxMs: HOUR_MS, pingIntervalMs: HOUR_MS, handshakeTimeoutMs: HOUR_MS };

/** Returns the node of each frame of a kind. */
function receivers({ seen }: ScriptedCluster, kind: string): readonly number[] {
  return seen.filter(({ frame }) => frame.kind === kind).map(({ node }) => node);
}

async function servingNode(cluster: ScriptedCluster, { kv }: Client, from: ReadTarget): Promise<number> {
  await kv.get('a', { consistency: 'stale', from });
  return receivers(cluster, 'query').at(-1)!;
}

test.for(['any', 'nearest'] as const)(
  'reads from %s reach the leader if no follower confirms them',
  async (from) => {
    const { cluster, client } = await setUp(3, PATIENT);
    await client.ready();
    cluster.fault = ({ kind }, node) => (kind === 'hello' && node === 1 ? 'ignore' : undefined);
    expect(await servingNode(cluster, client, from)).not.toBe(1);
    cluster.fault = ({ kind }, node) => (kind === 'query' && node !== 1 ? 'READ_UNCONFIRMED' : undefined);
    expect(await servingNode(cluster, client, from)).toBe(1);
  },
);

test('reads return to the nearest node only minutes after it could not confirm one', async () => {
  const { cluster, client } = await setUp(2, { ...PATIENT, timeoutMs: HOUR_MS });
  using clock = StoppedClock.ofClients();
  let isFaulty = false;
  cluster.fault = ({ kind }, node) => {
    if (node === 1) return kind === 'ping' ? 'ignore' : undefined;
    return kind === 'query' && isFaulty ? 'READ_UNCONFIRMED' : undefined;
  };
  const read = (): Promise<number> => servingNode(cluster, client, 'nearest');
  await until('the nearest node', async () => (await read()) === 2);
  isFaulty = true;
  expect(await read()).toBe(1);
  isFaulty = false;
  cluster.seen.length = 0;
  clock.advance(30_000);
  await read();
  await until('a survey', () => receivers(cluster, 'hello').includes(2) && cluster.node(2).connections === 0);
  expect(await read()).toBe(1);
  clock.advance(120_000);
  await until('the nearest node again', async () => (await read()) === 2);
});

test('an unconfirmed read from a given node stays there', async () => {
  const { cluster, client } = await setUp(3, PATIENT);
  let refusals = 3;
  cluster.fault = ({ kind }) => (kind === 'query' && refusals-- > 0 ? 'READ_UNCONFIRMED' : undefined);
  await servingNode(cluster, client, 2);
  expect(receivers(cluster, 'query')).toEqual([2, 2, 2, 2]);
});

test('reads from any node use the leader while no follower responds, and a follower once one does', async () => {
  const { cluster } = await setUp(2);
  cluster.advertised = cluster.endpoints.map((address) => address.replace('127.0.0.1', 'node.invalid'));
  let open!: () => void;
  const firewall = new Promise<string[]>((resolve) => (open = () => resolve(['127.0.0.1'])));
  const client = clientOf([cluster.node(1).address], { ...PATIENT, resolve: () => firewall });
  await client.ready();
  expect(await servingNode(cluster, client, 'any')).toBe(1);
  open();
  await until('a read from the follower', async () => (await servingNode(cluster, client, 'any')) === 2);
});

test.for([
  { after: 'has stepped down', reports: [undefined], hellos: [1, 2, 3] },
  { after: 'has handed over', reports: [undefined, 3], hellos: [1, 3] },
])('a client that only watches leaves a leader that $after', async ({ reports, hellos }) => {
  const { cluster } = await setUp(3);
  const old = cluster.node(1);
  const event = clientOf([old.address], PATIENT).watch({ key: 'a' }).next();
  await until('the watch', () => old.watches === 1);
  cluster.leader = 3;
  for (const leader of reports) {
    old.believes = leader;
    old.announce();
  }
  await until('the watch at the new leader', () => cluster.node(3).watches === 1);
  expect([...new Set(receivers(cluster, 'hello'))]).toEqual(hellos);
  await clientOf(cluster.endpoints).kv.put('a', '1');
  expect((await event).value?.text()).toBe('1');
});

test('reads from any node leave each slow one, unless all are slow, and those from a given node stay', async () => {
  const { cluster, client } = await setUp(3, { ...PATIENT, timeoutMs: HOUR_MS });
  using clock = StoppedClock.ofClients();
  const read = (): Promise<number> => servingNode(cluster, client, 'any');
  await servingNode(cluster, client, 2);
  for (const isLast of [false, false, true]) {
    const node = cluster.node(await read());
    node.isSlow = true;
    node.announce();
    cluster.seen.length = 0;
    clock.advance(5000);
    if (!isLast) await until('a fast node', async () => cluster.node(await read()).isSlow === undefined);
    else
      await until(
        'a search',
        async () => (await read()) === node.id && receivers(cluster, 'hello').length >= 2,
      );
    expect((await read()) === node.id).toBe(isLast);
  }
  expect(await servingNode(cluster, client, 2)).toBe(2);
});
