/** Takes the shop, the dashboard, the etcd API or the HTTP API through the states of its cluster and credentials. */

import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { Client } from '../../../../src/client/client.ts';
import type { ClientOptions } from '../../../../src/client/options.ts';
import { APP } from '../../../apps/api/api-fixture.ts';
import { clientOf } from '../../../client/fixture.ts';
import { captureWarnings } from '../../../support/capture-output.ts';
import { TIMEOUT_MS, until } from '../../../support/until.ts';
import {
  type Caller,
  type Callers,
  createCallers,
  createNearCallers,
  setEnvironmentToken,
} from './callers.ts';
import { DisturbedCluster } from './disturbed-cluster.ts';
import {
  beginWaits,
  type Cell,
  cellsOf,
  DENIED,
  expectRefused,
  expectServed,
  isUsed,
  isValid,
  MARKER,
  nearCells,
  type NearEntitlements,
  orUnavailable,
  type Sample,
  type StatusRule,
  type Wait,
} from './matrix.ts';
import { choose, SERVER_STATES, type StateName } from './server-states.ts';

/** How a server reaches its cluster. */
export interface AppAccess {
  /** The server's own token, which is an administrator's. */
  readonly token: string;
  readonly timeoutMs: number;
  readonly connect: (options: Omit<ClientOptions, 'endpoints'>) => Client;
}

export interface RunningApp {
  /** In an order in which a valid caller can send them. The first one reads the marker. */
  readonly samples: readonly Sample[];
  readonly waits: Readonly<Record<string, Wait>>;
}

export interface App {
  readonly callers: Callers;
  start(access: AppAccess): Promise<RunningApp>;
  /** Writes `LATE_MARKER` for each wait. */
  writeLate(): Promise<unknown>;
  /** Whether a caller without every permission still has the one for this sample. */
  readonly isEntitled?: (cell: Cell) => boolean;
  /** Absent if the server's callers are not the cluster's users. */
  readonly near?: NearEntitlements;
  /** By default `DENIED`. */
  readonly statusesOf?: StatusRule;
  /** The rule for a server that has never reached a node, if it differs. */
  readonly unconnectedStatusesOf?: StatusRule;
}

/** Ends the requests that a disturbance holds. Valid callers repeat theirs. */
const DISTURBED_TIMEOUT_MS = 300;

/** Number of samples that callers other than neighbours send outside the daily run. Each needs new TLS connections. */
const QUICK_SAMPLES = 8;

export async function checkApp(
  name: StateName,
  prepare: (cluster: DisturbedCluster) => Promise<App>,
): Promise<void> {
  const { nodes = 1, starts, disturb } = SERVER_STATES[name];
  captureWarnings();
  const cluster = await startFilled(nodes);
  const app = await prepare(cluster);
  const { all, impostors } = app.callers;
  const access = await accessTo(cluster, disturb === undefined ? TIMEOUT_MS : DISTURBED_TIMEOUT_MS);
  const { near, statusesOf = DENIED } = app;
  const nearCallers =
    name === 'healthy' && near !== undefined ? await createNearCallers(cluster.admin) : new Map();
  let rule = disturb === undefined ? statusesOf : orUnavailable(statusesOf);
  const refuse = (cells: readonly Cell[]) =>
    expectRefused(
      cells.filter((cell) => !app.isEntitled?.(cell)),
      rule,
    );
  setEnvironmentToken(access.token);

  if (starts !== 'before authentication') await cluster.enableAuth();
  let running = await app.start(access);
  const read = running.samples[0]!;
  if (starts === 'before authentication') {
    await read.send(all[0]!);
    await cluster.enableAuth();
  }
  await expectServed(
    cellsOf(
      [read],
      all.filter((caller) => isValid(caller) || isUsed(caller)),
    ),
  );
  await refuse(cellsOf([read], [...all.filter(({ entitled }) => entitled === 'never'), ...impostors]));

  const checkWaits = await beginWaits(disturb === undefined ? running.waits : {}, all);
  await app.callers.endAccess();
  await cluster.settle();
  // Revocations come last, so the other used callers send nothing more before the disturbance.
  for (const caller of all.filter((each) => each.name.startsWith('used-revoked')))
    await until(`the refusal of ${caller.name}`, async () => !(await read.send(caller)).isServed);
  await app.writeLate();
  await checkWaits();

  const before = await readContents(cluster.admin);
  await disturb?.(cluster);
  if (starts === 'after the disturbance') {
    running = await app.start(access);
    rule = app.unconnectedStatusesOf ?? rule;
  }
  // Neighbours are authenticated, so only they reach each entry point's own check.
  const always = all.filter((caller) => name === 'healthy' && caller.name.startsWith('neighbour'));
  const others = all.filter((caller) => !isValid(caller) && !always.includes(caller));
  await refuse([
    ...cellsOf(running.samples, always),
    ...nearCells(running.samples, nearCallers, near ?? {}),
    ...cellsOf(choose(running.samples, QUICK_SAMPLES), others, 1),
  ]);
  await cluster.heal();
  expect(await readContents(cluster.admin)).toEqual(before);

  if (name !== 'healthy') return;
  const valid = await fc.sample(fc.constantFrom(...all.filter(isValid)), { numRuns: running.samples.length });
  for (const [at, sample] of running.samples.entries()) await expectServed([[sample, valid[at]!]]);
}

/** Starts a cluster with a marked key, document, job, run, instance and gateway route. */
export async function startFilled(nodes = 1): Promise<DisturbedCluster> {
  const cluster = await DisturbedCluster.start(nodes);
  const { admin } = cluster;
  await cluster.nodes.untilNumbered();
  // The last administrator cannot lose access.
  await admin.auth.addUser('spare', { roles: ['admin'] });
  await admin.auth.createToken('spare');
  for (const key of ['private', 'deletable']) await admin.kv.put(key, MARKER);
  await admin.collection(APP.items).insert({ id: 'private', name: MARKER });
  await admin.job(APP.double).send({ n: 1 }, { id: 'private' });
  await admin.workflow(APP.approval).start({ n: 1 }, { id: 'private' });
  await admin.registry.registerOnce({
    service: 'web',
    id: '1',
    address: '127.0.0.1',
    port: 0,
    tags: [MARKER],
    ttlMs: 600_000,
  });
  await admin.gateway.apply({ shop: false, routes: [{ path: `/${MARKER}`, to: 'web' }] }, { base: 0 });
  return cluster;
}

export async function accessTo(
  { admin, ca }: DisturbedCluster,
  timeoutMs: number = TIMEOUT_MS,
): Promise<AppAccess> {
  await admin.auth.addUser('server', { roles: ['admin'] });
  const made = await admin.auth.createToken('server');
  if (made.kind === 'refused') throw new Error(made.message);
  const common = { tls: { ca }, timeoutMs, onConnection: () => undefined };
  return {
    token: made.token,
    timeoutMs,
    connect: (options) => clientOf(admin.endpoints, { ...common, ...options }),
  };
}

/** The callers of a server that does not authenticate by certificates. */
export async function createTokenCallers({ admin, authority }: DisturbedCluster): Promise<Callers> {
  const callers = await createCallers(admin, authority);
  return { ...callers, all: callers.all.filter(({ certificate }: Caller) => certificate === undefined) };
}

/** Reads what the samples could change. The revision would also count the servers' own registrations. */
function readContents(admin: Client): Promise<unknown> {
  return Promise.all([
    admin.kv
      .range({ prefix: '' })
      .then(({ entries }) => entries.map(({ key, modRevision }) => [key, modRevision])),
    admin.collection(APP.items).get('private'),
    admin.collection(APP.items).get('new'),
    ...['double', 'approval'].map(async (name) => {
      const summary = await admin.queue(name).summary();
      return [summary?.counts, summary?.isPaused];
    }),
    admin.registry.lookup('web'),
    admin.gateway.history(),
    admin.alerts.list().then(({ silences }) => silences),
    admin.leases.list().then((leases) => leases.map(({ id }) => id)),
    admin.shop.events(0).then(({ events }) => events),
    admin.auth.mode(),
    admin.auth.roles(),
    admin.auth.users().then((users) => users.filter(({ name }) => name !== 'server')),
  ]);
}
