/** A caller whom a node refused, or would have refused, before a disturbance sees and changes nothing during it. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { toLeaseId } from '../../../../src/client/lease/lease-id.ts';
import { LEASE_REQUESTS } from '../../../../src/core/machine/store/keys/lease-requests.ts';
import { clientOf } from '../../../client/fixture.ts';
import { MemoryState } from '../../../node/memory-storages.ts';
import { IS_THOROUGH } from '../../../support/cases.ts';
import { until } from '../../../support/until.ts';
import { type Caller, createCallers, createNearCallers, createServerToken } from './callers.ts';
import { DisturbedCluster, OPERATOR_TOKEN } from './disturbed-cluster.ts';
import {
  beginWaits,
  type Cell,
  cellsOf,
  DENIED,
  expectRefused,
  expectServed,
  isAuthenticated,
  isUsed,
  isValid,
  LATE_MARKER,
  MARKER,
  nearCells,
  type NearEntitlements,
  orUnavailable,
  type StatusRule,
} from './matrix.ts';
import { type NodeRoute, nodeSamples, nodeWatch, PATHS, ROUTES } from './node-samples.ts';

/** The samples that each exemption covers, by its words in the manual. */
const EXEMPTIONS = {
  'Status, metrics and the member list follow the stored state':
    /health|status|stages|costs|metrics|figures|member-list/,
  'The permission to skip a log entry follows the stored state too': /skip-entry/,
  'A node that is cut off or behind cannot know of a change':
    /\/|stale-query|watch|status|member-list|skip|join/,
};
const [STATUS, SKIP, BEHIND] = Object.values(EXEMPTIONS) as [RegExp, RegExp, RegExp];

const LOCAL_READS = /health|status|metrics|backup|audit|whoami|stale-query/;
const SHORT_LOG = { logEntriesMax: 20, logEntriesKept: 2, stateWriteTicks: 10 };

const NEAR: NearEntitlements = {
  reader: /query|watch/,
  writer: /^command/,
  status: /^(GET .health|GET .usage|\w+ .status|status-request)/,
  metrics: /figures|metrics|stages|costs/,
  members: /member-(list|check)/,
  backup: /backup/,
  audit: /audit/,
  auth: /clients|observed/,
};

const STATUSES: StatusRule = ([sample, caller]) => {
  // These two leave out what the caller may not see.
  if (sample.name.endsWith('/health') || (sample.name.endsWith('/whoami') && isAuthenticated(caller)))
    return [200];
  if (sample.name === 'peer') return [403];
  return DENIED([sample, caller]);
};

/** A node relays no HTTP request that writes, and a follower refers a change to its leader. */
const IN_A_CLUSTER: StatusRule = (cell) => {
  const [{ name }] = cell;
  if (name === 'POST /faults') return [...STATUSES(cell), 400];
  return /^(command|member-|leader-|join|skip)/.test(name) ? [...STATUSES(cell), 421] : STATUSES(cell);
};

interface State {
  /** Enables authentication, ends the former callers' access, and disturbs node 1, or the node that it returns. */
  enter(cluster: DisturbedCluster, endAccess: () => Promise<void>): Promise<number | void>;
  readonly limits?: object;
  readonly exempt?: readonly RegExp[];
  /** The requests that get their response only after the disturbance. */
  readonly isHeld?: (cell: Cell) => boolean;
  /** The samples that serve valid callers, and those that refuse even the operator token. */
  readonly works?: RegExp;
  readonly refusesOperator?: RegExp;
}

/** A state that begins after all nodes have learned of the revocations. */
function afterRevocations(disturb: (cluster: DisturbedCluster) => unknown): State['enter'] {
  return async (cluster, endAccess) => {
    await cluster.enableAuth();
    await endAccess();
    await disturb(cluster);
  };
}

async function crashAfterRevocations(cluster: DisturbedCluster, endAccess: () => Promise<void>) {
  await cluster.enableAuth();
  const crash = await cluster.prepareCrash();
  await endAccess();
  await crash();
}

/** Starts node 1 so far behind that it needs a snapshot, which does not complete. */
async function awaitSnapshot(cluster: DisturbedCluster): Promise<void> {
  for (let count = 0; count < 60; count++) await cluster.admin.kv.put(`filler/${count}`, 'x');
  cluster.blockSnapshot(1);
  await cluster.start(1);
  await until('a leader', () => cluster.nodes.nodes.get(1)!.status().leader);
}

const STATES: Readonly<Record<string, State>> = {
  healthy: { enter: afterRevocations(() => undefined), works: LOCAL_READS },
  'without a quorum': { enter: afterRevocations((cluster) => cluster.stop(2, 3)), works: LOCAL_READS },
  'cut off': { enter: afterRevocations((cluster) => cluster.cut(1, [2, 3])), works: LOCAL_READS },
  'crashed after `auth enable`': {
    async enter(cluster, endAccess) {
      const crash = await cluster.prepareCrash();
      await afterRevocations(crash)(cluster, endAccess);
      await cluster.start(1);
    },
    exempt: [STATUS, SKIP],
    works: STATUS,
  },
  'crashed after revocations': {
    async enter(cluster, endAccess) {
      await crashAfterRevocations(cluster, endAccess);
      await cluster.start(1);
    },
    exempt: [STATUS, SKIP],
    works: STATUS,
    refusesOperator: /backup|audit|whoami|proof-key/,
  },
  'elected after a crash, with paused disks': {
    async enter(cluster, endAccess) {
      await crashAfterRevocations(cluster, endAccess);
      for (const id of cluster.ids) cluster.blockEntries(id);
      await cluster.start(...cluster.ids);
      return until('a leader', () =>
        cluster.ids.find((id) => cluster.nodes.nodes.get(id)!.status().role === 'leader'),
      );
    },
    exempt: [STATUS, SKIP],
    // A node asks its quorum before it refuses credentials.
    isHeld: ([{ name }, { entitled }]) => entitled === 'never' || /query|watch|certificate/.test(name),
  },
  rebuilding: {
    limits: SHORT_LOG,
    enter: afterRevocations(async (cluster) => {
      await cluster.stop(1);
      Object.assign(cluster.nodes.directories.get(1)!, { state: new MemoryState() });
      await awaitSnapshot(cluster);
    }),
    exempt: [STATUS, SKIP],
  },
  'catching up with revocations': {
    limits: SHORT_LOG,
    async enter(cluster, endAccess) {
      await cluster.enableAuth();
      await cluster.stop(1);
      await endAccess();
      await awaitSnapshot(cluster);
    },
    exempt: [BEHIND],
  },
};

/** The ways to a node: direct, relayed by it to the leader and to a member, and relayed to it. */
function routesTo({ nodes, ca }: DisturbedCluster, id: number): readonly NodeRoute[] {
  const other = (id % 3) + 1;
  const via = (node: number, headers = {}) =>
    nodes.nodes.has(node) ? [{ address: nodes.address(node), ca, headers }] : [];
  return [
    ...via(id),
    ...via(id, { 'kvorum-relay': 'leader' }),
    ...via(id, { 'kvorum-member': String(other) }),
    ...via(other, { 'kvorum-member': String(id) }),
  ];
}

test('every path of a node has a sample, and the manual names every exemption', () => {
  expect(Object.keys(PATHS).toSorted()).toEqual(ROUTES.map(({ path }) => path).toSorted());
  for (const words of Object.keys(EXEMPTIONS))
    expect(readFileSync('src/docs/reference/access-checks.md', 'utf8')).toContain(words);
});

test.each(Object.keys(STATES))('a node that is %s admits no refused caller', async (name) => {
  const state = STATES[name]!;
  const cluster = await DisturbedCluster.start(3, state.limits);
  const { kv } = cluster.admin;
  const callers = await createCallers(cluster.admin, cluster.authority);
  for (const key of ['private', 'deletable']) await kv.put(key, MARKER);
  const endAccess = async (): Promise<void> => {
    await callers.endAccess();
    await cluster.settle();
  };
  const routes = routesTo(cluster, (await state.enter(cluster, endAccess)) ?? 1);

  // A node caches no decision, so earlier use matters only to the open connections of the next test.
  const refused = callers.all.filter((caller) => !isValid(caller) && !isUsed(caller));
  const guarded = routes
    .flatMap(nodeSamples)
    .filter((sample) => !state.exempt?.some((each) => each.test(sample.name)));
  const cells = state.exempt?.includes(BEHIND)
    ? cellsOf(
        guarded,
        refused.filter(({ name }) => IS_THOROUGH || name.includes('revoked')),
      )
    : cellsOf(guarded, refused, 1).filter(
        (_, at) => IS_THOROUGH || at % 3 === Number(process.env['SEED']) % 3,
      );
  const rule = name === 'healthy' ? IN_A_CLUSTER : orUnavailable((cell) => [...IN_A_CLUSTER(cell), 421]);
  const held = expectRefused(
    cells.filter((cell) => state.isHeld?.(cell)),
    rule,
  );
  await expectRefused(
    cells.filter((cell) => !state.isHeld?.(cell)),
    rule,
  );
  const matching = (names?: RegExp) => nodeSamples(routes[0]!).filter((sample) => names?.test(sample.name));
  await expectServed(cellsOf(matching(state.works), callers.all.filter(isValid), 1));
  const operator: Caller = { name: 'operator', entitled: 'always', token: OPERATOR_TOKEN };
  await expectRefused(cellsOf(matching(state.refusesOperator), [operator]), () => [503]);

  await cluster.heal();
  await held;
  expect((await kv.get('deletable'))?.text()).toBe(MARKER);
});

test('a node refuses callers with nearly the right permission, and impostors', async () => {
  const cluster = await DisturbedCluster.start(1);
  const { all, impostors } = await createCallers(cluster.admin, cluster.authority);
  const near = await createNearCallers(cluster.admin);
  await cluster.admin.kv.put('private', MARKER);
  await cluster.enableAuth();
  const samples = nodeSamples(routesTo(cluster, 1)[0]!);
  await expectRefused(
    [
      ...nearCells(samples, near, NEAR),
      ...cellsOf(
        samples,
        all.filter(({ name }) => name === 'neighbour token'),
      ),
      ...cellsOf(
        samples.filter(({ name }) => /^(GET .status|query)/.test(name)),
        impostors,
      ),
    ],
    STATUSES,
  );
  for (const [role, caller] of near)
    await expectServed(
      cellsOf(
        samples.filter(({ name }) => NEAR[role]?.test(name)),
        [caller],
      ),
    );
});

test('every sample serves a valid caller, and a watch ends with its access', async () => {
  const cluster = await DisturbedCluster.start(3);
  const callers = await createCallers(cluster.admin, cluster.authority);
  await cluster.enableAuth();
  const routes = routesTo(cluster, ((await cluster.nodes.leader()) % 3) + 1);
  const watches = Object.fromEntries(
    routes.map((route) => [JSON.stringify(route.headers), nodeWatch(route)]),
  );
  const checkWaits = await beginWaits(watches, callers.all);
  await callers.endAccess();
  await cluster.settle();
  await cluster.admin.kv.put('private', LATE_MARKER);
  await checkWaits();
  const http = nodeSamples(routes[0]!).filter(({ name }) => name.includes('/'));
  const samples = [...http, ...nodeSamples(routes[1]!)].filter(
    ({ open, name }) => open === undefined && name !== 'peer',
  );
  await expectServed(cellsOf(samples, callers.all.filter(isValid), 1));
});

test('a caller who may only read a key cannot delete it by revoking its lease', async () => {
  const cluster = await DisturbedCluster.start(1);
  const { admin, ca } = cluster;
  await createServerToken(admin);
  await admin.auth.addRole('reader', { read: ['kv'], write: ['lease'] });
  await admin.auth.addUser('reader', { roles: ['reader'] });
  const [attached, empty] = [toLeaseId(7n), toLeaseId(8n)];
  for (const id of [attached, empty])
    await admin.machine(LEASE_REQUESTS).command({ kind: 'grant', ttlMs: 600_000, id });
  await admin.kv.put('private', MARKER, { lease: 7n });
  await cluster.enableAuth();
  const { token } = Object(await admin.auth.createToken('reader'));
  const leases = clientOf(admin.endpoints, { tls: { ca }, token }).machine(LEASE_REQUESTS);
  await leases.command({ kind: 'revoke', id: empty });
  await expect(leases.command({ kind: 'revoke', id: attached })).rejects.toMatchObject({ code: 'DENIED' });
  expect((await admin.kv.get('private'))?.text()).toBe(MARKER);
});

test('a new password ends a login, also on an open connection', async () => {
  const cluster = await DisturbedCluster.start(1);
  const { admin } = cluster;
  const valid: Caller = { name: 'valid', entitled: 'always', token: await createServerToken(admin) };
  const password = 'correct horse';
  await admin.auth.addUser('ann', { password, roles: ['admin'] });
  await cluster.enableAuth();
  const route = routesTo(cluster, 1)[0]!;
  const body = JSON.stringify({ user: 'ann', password });
  const response = await admin.requestNode(route.address, { method: 'POST', path: '/login', body });
  const { token } = JSON.parse((await response.toArray()).join(''));
  const login: Caller = { name: 'used-login', entitled: 'formerly', token };
  const checkWaits = await beginWaits({ watch: nodeWatch(route) }, [login, valid]);
  await admin.auth.updateUser('ann', { password: 'another one' });
  await admin.kv.put('private', LATE_MARKER);
  await checkWaits();
  const queries = nodeSamples(route).filter(({ name }) => name === 'query');
  await expectRefused(cellsOf(queries, [login]), STATUSES);
});

test.each([
  ['observe', expectServed],
  ['on', (cells: readonly Cell[]) => expectRefused(cells, () => [503])],
])(
  'after a crash, a large transaction that sets the mode %s decides on anonymous callers',
  async (mode, check) => {
    const cluster = await DisturbedCluster.start(2, { txnChunkBytes: 4_096 });
    await cluster.nodes.untilNumbered();
    await createServerToken(cluster.admin);
    const crash = await cluster.prepareCrash();
    const success = [
      {
        kind: 'command',
        machine: 'kvorum-auth',
        body: { kind: 'set-mode', mode, secret: new Uint8Array(32) },
      },
      { kind: 'put', key: 'large', value: new Uint8Array(50_000) },
    ];
    await cluster.admin.machine('kvorum-txn').command({ kind: 'txn', compare: [], success, failure: [] });
    await crash();
    await cluster.start(1);
    const samples = nodeSamples(routesTo(cluster, 1)[0]!).filter(({ name }) => /whoami/.test(name));
    await check(cellsOf(samples, [{ name: 'anonymous', entitled: 'never' }]));
  },
);
