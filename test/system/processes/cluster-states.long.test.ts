/** One real cluster goes through the states of an incident. In each, all commands and views must agree. */

import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { WebhookReceiver } from '../../apps/alerts/webhook-receiver.ts';
import { run, start } from '../../cli/run-cli.ts';
import { FaultNetwork } from '../../stress/faults/fault-network.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { type Expected, expectAlert, expectViews, type ViewSources } from './cluster-views.ts';

interface Site extends ViewSources {
  readonly proxies: FaultNetwork;
  readonly client: Client;
}

/** Roles of the nodes before the state is entered. */
interface Roles {
  readonly leader: number;
  readonly follower: number;
  readonly other: number;
}

/** Puts the cluster into a state. Stopped nodes and partitions are repaired afterwards without a `repair`. */
type EnterState = (site: Site, roles: Roles) => Promise<Expected & { readonly repair?: () => unknown }>;

const LEADER_MS = 90_000;
const ALL = [1, 2, 3];
const NO_LEADER = { alert: 'no-leader', unready: ALL, health: 'sick' } as const;

function partitioned(id: number): Expected {
  const summary = `LEADER is the leader, 3 of 3 nodes respond, and n${id} cannot reach the leader`;
  return { inactive: [id], unready: [id], alert: `majority-at-risk n${id}`, summary, health: 'sick' };
}

function down(id: number): Expected {
  const summary = `LEADER is the leader, 2 of 3 nodes respond, and n${id} does not respond;`;
  return { ...partitioned(id), unreachable: [`n${id}`], dead: [id], summary };
}

const STATES: Readonly<Record<string, EnterState>> = {
  'all is well': async () => ({
    summary: 'LEADER is the leader, 3 of 3 nodes respond, and nothing is wrong.',
    health: 'fine',
  }),
  'a follower is down': async ({ cluster }, { follower }) => {
    await cluster.kill(follower);
    return down(follower);
  },
  'a follower hangs': async ({ cluster }, { follower }) => {
    cluster.pause(follower);
    return { ...down(follower), repair: () => cluster.resume(follower) };
  },
  'a follower is partitioned': async ({ cluster }, { leader, follower, other }) => {
    await cluster.network.partition([[follower], [leader, other]]);
    return partitioned(follower);
  },
  'a follower receives, but cannot send': async ({ cluster }, { leader, follower, other }) => {
    const body = JSON.stringify({ cutTo: [leader, other] });
    await (await fetch(`http://${cluster.listenOf(follower)}/faults`, { method: 'POST', body })).text();
    return { ...partitioned(follower), unready: [], readyUntilTimeout: follower };
  },
  'the leader is partitioned and deposed': async ({ cluster }, { leader, follower, other }) => {
    await cluster.network.partition([[leader], [follower, other]]);
    return partitioned(leader);
  },
  'only this host cannot reach a follower': async ({ proxies }, { follower }) => ({
    unreachable: [`n${follower}`],
    summary: `n${follower} does not respond here, though the other nodes hear from it`,
    health: 'warning',
    repair: proxies.inject([['client', follower]], { cut: true }),
  }),
  'a new node has not joined yet': async ({ client }) => {
    const [port] = await freePorts(1);
    const { id } = await client.members.add(`127.0.0.1:${port}`);
    const summary = '3 of 4 nodes respond, and nothing is wrong';
    const repair = (): Promise<void> => client.members.remove(id);
    return { unreachable: [`n${id}`], inactive: [id], summary, health: 'fine', repair };
  },
  'no node reaches another': async ({ cluster }) => {
    await cluster.network.partition([[1], [2], [3]]);
    return { ...NO_LEADER, summary: 'There is no leader, 3 of 3 nodes respond' };
  },
  'a majority is down': async ({ cluster }) => {
    await Promise.all([cluster.kill(1), cluster.kill(2)]);
    const summary = 'There is no leader, 1 of 3 nodes respond, and n1 does not respond; n2 does not respond';
    return { ...NO_LEADER, unreachable: ['n1', 'n2'], dead: [1, 2], summary };
  },
  'all nodes are down': async ({ cluster }) => {
    await Promise.all(ALL.map((id) => cluster.kill(id)));
    return { ...NO_LEADER, unreachable: ['-', '-', '-'], dead: ALL, summary: 'No node responds at' };
  },
};

test('all commands and views agree in each state of a real cluster', { timeout: 900_000 }, async () => {
  const site = await openSite();
  const { cluster } = site;
  for (const [state, enter] of Object.entries(STATES)) {
    await cluster.start();
    await Promise.all(ALL.map((id) => cluster.readiness.waitUntilResponding(id)));
    await cluster.network.heal();
    await expectAlert(site, `before ${state}`);
    const leader = await cluster.readiness.waitUntilLed(LEADER_MS);
    const follower = (leader % 3) + 1;
    const { repair, ...expected } = await enter(site, { leader, follower, other: (follower % 3) + 1 });
    await expectViews(site, state, expected);
    await repair?.();
  }
  await cluster.start();
  await cluster.readiness.waitUntilLed(LEADER_MS);
  await expectMismatch(site);
});

/** The last state: one endpoint belongs to a different cluster. */
async function expectMismatch({ endpoints: own }: Site): Promise<void> {
  const [port] = await freePorts(1);
  const foreign = `127.0.0.1:${port}`;
  const identity = ['--id', '1', '--members', `1=${foreign}`, '--cluster-id', 'other'];
  start(['node', '--dir', join(temporaryDirectory(), 'other'), ...identity]);
  const endpoints = [...own, foreign];
  await until('the mismatch', async () =>
    (await run(['status'], { endpoints })).stderr.includes('CLUSTER_MISMATCH'),
  );
  const lines = ['why no-leader', 'member list', 'alert list', 'top --once'];
  for (const { stdout, stderr } of await Promise.all(
    lines.map((line) => run(line.split(' '), { endpoints })),
  )) {
    expect(stdout + stderr).toMatch(/belong to (?:different|2) clusters/);
    expect(stderr).not.toMatch(/^\s+at /m);
  }
}

/** Starts three nodes behind proxies, the alerting process and the dashboard. */
async function openSite(): Promise<Site> {
  const cwd = temporaryDirectory();
  const ports = await freePorts(6);
  const addresses = ALL.map((id) => ({
    id,
    address: `127.0.0.1:${ports[id - 1]}`,
    listen: `127.0.0.1:${ports[id + 2]}`,
  }));
  const proxies = new FaultNetwork(new SeededRandom(1));
  const hook = await WebhookReceiver.open();
  const cluster = await LocalCluster.create({
    path: join(cwd, 'cluster'),
    size: 3,
    firstPort: ports[0] ?? 0,
    addresses,
  });
  const { endpoints } = cluster;
  await Promise.all(addresses.map((address) => proxies.add(address)));
  const client = connect(endpoints, { timeoutMs: LEADER_MS });
  onTestFinished(async () => {
    await client.close();
    await Promise.all([cluster.killAll(), proxies.close(), hook[Symbol.asyncDispose]()]);
  });
  await cluster.start();
  await cluster.readiness.waitUntilLed(LEADER_MS);
  start(['alert', 'run', '--patience', '0.02', '--webhook', hook.url.href], { endpoints, cwd });
  const dashboard = start(['dashboard', '--port', '0'], { endpoints, cwd });
  const dashboardUrl = await until('the dashboard', () => /http:\S+/.exec(dashboard.stdout())?.[0]);
  return {
    cluster,
    proxies,
    client,
    hook,
    endpoints,
    dashboardUrl,
    listens: addresses.map(({ listen }) => listen),
  };
}
