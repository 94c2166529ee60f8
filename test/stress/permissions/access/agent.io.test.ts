/** A caller whom a Consul agent refused, or would have refused, before a disturbance sees and changes nothing during it. */

import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { ENDPOINTS } from '../../../../src/apps/consul/http/endpoints.ts';
import { serveConsul } from '../../../../src/apps/consul/serve-consul.ts';
import { connect } from '../../../../src/client/client.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { agentSamples, BILLING, dnsSamples, nameOf, REQUESTS, sendToAgent } from './agent-samples.ts';
import {
  type Caller,
  createCallers,
  createNearCallers,
  createServerToken,
  setEnvironmentToken,
} from './callers.ts';
import { DisturbedCluster } from './disturbed-cluster.ts';
import {
  beginWaits,
  cellsOf,
  expectRefused,
  expectServed,
  isUsed,
  isValid,
  LATE_MARKER,
  MARKER,
  nearCells,
  type NearEntitlements,
  orUnavailable,
  type StatusRule,
  type Wait,
} from './matrix.ts';
import { nodesFor, orderedStates, SERVER_STATES, type ServerState } from './server-states.ts';

const ANONYMOUS: Caller = { name: 'anonymous', entitled: 'never' };
/** Public services, whose removal from the agent's copy on disk shows that it has processed all earlier changes. */
const CANARIES = ['first', 'second'];
/** What needs no node, and so works in an outage. */
const LOCAL = /GET \/v1\/(catalog|health|agent)\/(?!.*consistent)|check\/pass/;
/** What the agent asks the nodes with its own token. */
const FORWARDED = /\/v1\/(kv|txn|session\/create|event\/fire)|consistent/;

const NEAR: NearEntitlements = {
  reader: /^GET|session\/renew/,
  writer: /^(PUT|DELETE)/,
};
/** The lists, which leave out what the caller may not see. */
const FILTERED =
  /^GET \/(sd\/prometheus |v1\/(agent\/(checks|members|services)|catalog\/(node|services)|health\/(node|state)))/;
/** Like Consul, the agent responds with 403 also to an unknown token. */
const STATUSES: StatusRule = ([{ name }]) => {
  if (name.startsWith('DNS')) return [404];
  return FILTERED.test(name) ? [200] : [403];
};

async function setUp({ hasToken = true, nodes = 1, protocol = undefined as number | undefined } = {}) {
  const cluster = await DisturbedCluster.start(nodes, {}, protocol);
  const { auth, kv, registry } = cluster.admin;
  const { all, impostors, endAccess } = await createCallers(cluster.admin, cluster.authority);
  const callers = all.filter(({ certificate }) => certificate === undefined);
  const valid = callers.find(isValid)!;
  const own = hasToken ? await createServerToken(cluster.admin) : undefined;
  await auth.addRole('public', { read: CANARIES.map((name) => `registry:${name}`) });
  if (hasToken) await auth.addUser('anonymous', { roles: ['public'] });
  for (const service of CANARIES) await registry.register({ service, address: '127.0.0.2', port: 1 });
  if (hasToken) await cluster.enableAuth();
  if (own !== undefined) setEnvironmentToken(own);
  const [directory, notes] = [temporaryDirectory(), [] as string[]];
  const connectAs = (token: string | undefined) =>
    connect(cluster.nodes.address(1), cluster.serverOptions(token));
  const onNote = (note: string) => void notes.push(note);
  const start = async () => {
    const [client, hostPort] = [connectAs(own), { address: '127.0.0.1', port: 0 }];
    const host = {
      http: hostPort,
      dns: { hostPort },
      node: 'one',
      address: hostPort.address,
      directory,
    };
    const agent = await serveConsul({
      ...host,
      client,
      connect: connectAs,
      runsScripts: true,
      signals: false,
      onNote,
    });
    onTestFinished(() => agent.close().then(() => client.close()));
    return agent;
  };
  const ask = (line: string, body?: object) =>
    until(line, () => sendToAgent(world.agent, valid, line, body).then((each) => each.isServed && each));
  const seed = async () => {
    await kv.put('private', MARKER);
    await ask('PUT /v1/agent/service/register', BILLING);
    await ask('GET /v1/catalog/service/billing');
  };
  const copy = () => readFile(`${directory}/catalog.json`, 'utf8').catch(() => '');
  /** Returns once the agent knows, although no former caller has used it since. */
  const revoke = async () => {
    await until('the copy', async () => (await copy()).includes('"second"'));
    await endAccess();
    for (const [at, name] of CANARIES.entries()) {
      await auth.setRole('public', { read: CANARIES.slice(at + 1).map((each) => `registry:${each}`) });
      await until(`the revocation of ${name}`, async () => !(await copy()).includes(`"${name}"`));
    }
  };
  const world = {
    cluster,
    callers,
    impostors,
    valid,
    notes,
    agent: await start(),
    start,
    ask,
    seed,
    revoke,
    endAccess,
  };
  return world;
}

type World = Awaited<ReturnType<typeof setUp>>;

/** Creates one resource of each kind, and returns the session's id. */
async function fill({ seed, ask }: World): Promise<string> {
  await seed();
  await ask(`PUT /v1/event/fire/${MARKER}`);
  return JSON.parse((await ask('PUT /v1/session/create', { Name: MARKER, Checks: [], TTL: '1h' })).text).ID;
}

async function contentsOf({ cluster, ask }: World): Promise<unknown> {
  const { entries } = await cluster.admin.kv.range({ prefix: '' });
  const checks = JSON.parse((await ask('GET /v1/agent/checks')).text);
  return [
    entries.map(({ key, modRevision }) => [key, modRevision]),
    (await ask('GET /v1/agent/services')).text,
    Object.keys(checks).map((id) => [id, checks[id].Status]),
  ];
}

async function expectNoAccess(
  { agent, callers }: World,
  session: string,
  rule: StatusRule,
  count?: number,
): Promise<void> {
  const [samples, refused] = [agentSamples(agent, session), callers.filter((each) => !isValid(each))];
  const cached = cellsOf(
    samples.filter(({ name }) => LOCAL.test(name)),
    callers.filter(isUsed),
    1,
  );
  await expectRefused(
    [...cached, ...cellsOf(samples, refused, count), ...cellsOf(dnsSamples(agent), [ANONYMOUS])],
    rule,
  );
}

/** Lets the agent cache the decisions on the used and the valid callers. */
async function use({ agent, callers }: World, session: string): Promise<void> {
  const samples = agentSamples(agent, session).filter(({ name }) =>
    /GET .*(catalog\/services|kv)|PUT \/v1\/kv|check\/pass/.test(name),
  );
  await expectServed(
    cellsOf(
      samples,
      callers.filter((each) => isUsed(each) || isValid(each)),
    ),
  );
}

async function enter(world: World, { starts, disturb, refuses }: ServerState): Promise<void> {
  if (starts === 'after the disturbance') await world.agent.close();
  await disturb?.(world.cluster);
  if (starts === 'after the disturbance') world.agent = await world.start();
  if (refuses !== undefined)
    await until('the log line', () => world.notes.some((note) => /needs a token|may not/.test(note)));
}

test('every endpoint of the agent has a sample, or is public', () => {
  const guarded = ENDPOINTS.filter(({ access }) => access.kind !== 'public');
  expect(guarded.map(nameOf).toSorted()).toEqual(Object.keys(REQUESTS).toSorted());
});

test.each(orderedStates())('an agent admits no refused caller: %s, protocol %s', async (names, protocol) => {
  const world = await setUp({ protocol, nodes: nodesFor(names) });
  const session = await fill(world);
  await use(world, session);
  await world.revoke();
  const before = await contentsOf(world);
  for (const name of names) {
    const state = SERVER_STATES[name];
    await enter(world, state);
    await expectNoAccess(world, session, orUnavailable(STATUSES), 1);
    if (state.refuses !== undefined) {
      const forwarded = agentSamples(world.agent, session).filter((each) => FORWARDED.test(each.name));
      await expectRefused(cellsOf(forwarded, [world.valid]), () => [503]);
    }
    const hasDecisions = state.refuses === undefined && state.starts === undefined;
    const working = agentSamples(world.agent, session).filter(
      (each) => each.open === undefined && hasDecisions && LOCAL.test(each.name),
    );
    await expectServed(cellsOf(working, [world.valid]));
    await world.cluster.heal();
    expect(await contentsOf(world)).toEqual(before);
  }
});

test('an agent without a token closes with `auth enable`', async () => {
  const world = await setUp({ hasToken: false });
  const session = await fill(world);
  await expectServed(cellsOf(dnsSamples(world.agent), [ANONYMOUS]));
  await world.endAccess();
  await world.cluster.enableAuth();
  const isOpen = async () => (await sendToAgent(world.agent, ANONYMOUS, 'GET /v1/agent/services')).isServed;
  await until('the refusal', async () => !(await isOpen()));
  const before = await contentsOf(world);
  // Any caller may ask for a list, but a consistent one needs the agent's own token.
  await expectNoAccess(
    world,
    session,
    (cell) => (/(nodes|services)\?consistent/.test(cell[0].name) ? [503] : STATUSES(cell)),
    2,
  );
  expect(await contentsOf(world)).toEqual(before);
});

test('a healthy agent serves only valid callers, also on an empty host and after a wait', async () => {
  const world = await setUp();
  const { agent, callers, ask } = world;
  const maintenance = agentSamples(agent, '').filter(({ name }) => name.includes('agent/maintenance'));
  await expectRefused(
    cellsOf(
      maintenance,
      callers.filter(({ entitled }) => entitled === 'never'),
    ),
    STATUSES,
  );
  await ask('PUT /v1/agent/maintenance?enable=false');
  const session = await fill(world);
  await use(world, session);
  const blocking =
    (path: string): Wait =>
    async (caller) => {
      let text = '';
      const { index } = await sendToAgent(agent, caller, `GET ${path}`);
      sendToAgent(agent, caller, `GET ${path}&index=${index}`).then((each) => (text = each.text), String);
      return () => text;
    };
  const paths = ['kv/private?raw', 'event/list?', 'catalog/services?', 'health/service/billing?'];
  const checkWaits = await beginWaits(
    Object.fromEntries(paths.map((path) => [path, blocking(`/v1/${path}`)])),
    callers,
  );
  await world.revoke();
  await world.cluster.admin.kv.put('private', LATE_MARKER);
  await ask(`PUT /v1/event/fire/${LATE_MARKER}`);
  await ask('PUT /v1/agent/service/register', { ...BILLING, Tags: [LATE_MARKER] });
  const before = await contentsOf(world);
  await expectNoAccess(world, session, STATUSES);
  const samples = agentSamples(agent, session);
  const reads = samples.filter(({ name }) => /^GET \S*(kv\/private|catalog\/service\/billing) $/.test(name));
  const near = await createNearCallers(world.cluster.admin);
  // The cached decision on a read does not cover a write of the same key.
  const writes = samples.filter(({ name }) => /^(PUT|DELETE) \/v1\/kv/.test(name));
  await expectServed(cellsOf(reads, [near.get('reader')!]));
  await expectRefused(cellsOf(writes, [near.get('reader')!]), STATUSES);
  await expectRefused([...nearCells(samples, near, NEAR), ...cellsOf(reads, world.impostors)], STATUSES);
  await checkWaits();
  expect(await contentsOf(world)).toEqual(before);
  const guarded = samples.filter(({ open }) => open === undefined);
  await expectServed(
    cellsOf(
      guarded.filter(({ changes }) => !changes),
      [world.valid],
    ),
  );
  for (const sample of guarded.filter(({ changes }) => changes)) {
    await expectServed([[sample, world.valid]]);
    await world.seed();
  }
});
