/**
 * A child process on the virtual platform: while faults come and go, an operator rotates tokens and the cluster's secret.
 * Entitled clients keep their watches and locks, and a client whose token is deleted gets DENIED.
 */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { type Client, connect } from '../../../../src/client/client.ts';
import type { ClientOptions } from '../../../../src/client/options.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { HashThreads } from '../../../../src/lib/passwords/hash-threads.ts';
import { retry } from '../../../../src/lib/process/retry.ts';
import { checkProperty, describeFailure } from '../../../support/check-property.ts';
import { injectFault } from '../../../support/virtual/inject-fault.ts';
import { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import { idle, type VirtualProcess } from '../../../support/virtual/virtual-process.ts';
import { World } from '../../../support/virtual/world.ts';
import { checkConnections } from './check-connections.ts';
import { clientFaults, nodeFaults, timed } from './generate-acts.ts';
import type { TimedFault } from './plan.ts';
import { RECOVERY_MS } from './time-bounds.ts';
import { hostOfApp } from './topology.ts';

const USERS = ['by-password', 'by-token', 'revoked'] as const;
const PASSWORD = 'correct horse';
const NO_DEADLINE = { timeoutMs: Infinity };
const RETRIES = {
  delayMs: 300,
  shouldRetry: (error: unknown) => error instanceof StoreError && error.code !== 'DENIED',
};
/** Longer than all faults of a case, so that only a refusal could end a lock. */
const LOCK_TTL_MS = 300_000;

interface Holder {
  readonly process: VirtualProcess;
  readonly client: Client;
  readonly lock: { readonly signal: AbortSignal; readonly token: number };
  readonly keys: string[];
  failure?: StoreError;
}

const plans = fc.record({
  seed: fc.noShrink(fc.nat()),
  nodes: fc.constantFrom(3, 5),
  standby: fc.boolean(),
  steps: fc.array(
    fc.record({
      fault: timed(fc.oneof(nodeFaults, nodeFaults, clientFaults), 300, 1_500, 6_000),
      app: fc.nat(1),
      /** Time from the fault's beginning to the rotation. */
      afterMs: fc.constantFrom(0, 100, 1_000, 2_000, 7_000),
      rotates: fc.constantFrom('secret', 'token'),
    }),
    { minLength: 1, maxLength: 4 },
  ),
});

type Plan = typeof plans extends fc.Arbitrary<infer Value> ? Value : never;

/** A handshake with the former token arrives after its deletion. */
const DELAYED_HANDSHAKE: Plan = {
  seed: 588314970,
  nodes: 3,
  standby: false,
  steps: [
    { fault: { kind: 'pause-node', node: 0, forMs: 300 }, app: 0, afterMs: 0, rotates: 'token' },
    {
      fault: { kind: 'cut', sides: 'client | cluster', node: 0, how: 'drop', direction: 'out', forMs: 300 },
      app: 1,
      afterMs: 0,
      rotates: 'token',
    },
    {
      fault: { kind: 'cut', sides: 'node | peers', node: 0, how: 'drop', direction: 'both', forMs: 300 },
      app: 0,
      afterMs: 0,
      rotates: 'secret',
    },
    { fault: { kind: 'restart-cluster', how: 'kill', forMs: 300 }, app: 0, afterMs: 0, rotates: 'secret' },
  ],
};

// A real thread would run outside virtual time.
HashThreads.prototype.hash = async ({ password, salt }) =>
  createHash('sha256').update(password).update(salt).digest();

const { seed, cases } = JSON.parse(process.argv[2]!) as { readonly seed: number; readonly cases: number };
const details = await checkProperty(fc.property(plans, runCase), {
  seed,
  numRuns: cases,
  examples: [[DELAYED_HANDSHAKE]],
});
console.info(JSON.stringify({ cases: details.numRuns, failure: await describeFailure(details) }));

async function runCase({ nodes, standby, steps, ...plan }: Plan): Promise<void> {
  const world = new World({ seed: plan.seed, latencyMs: 1 });
  const cluster = new VirtualCluster(world, nodes, { limits: { stateWriteTicks: 20 } });
  checkConnections(world);
  await world.run(async () => {
    const admin = await enableAuth(cluster);
    const tokens = {
      'by-token': await createToken(admin, 'by-token'),
      revoked: await createToken(admin, 'revoked'),
    };
    const holders: Holder[] = [];
    for (const [at, user] of USERS.entries()) {
      const access =
        user === 'by-password' ? { user, password: PASSWORD } : { currentToken: () => tokens[user].token };
      holders.push(await startHolder(world.spawn(hostOfApp(at)), cluster, user, { ...access, standby }));
    }
    const written: string[] = [];
    const write = async (): Promise<void> => {
      const key = `app/${written.length}`;
      written.push(key);
      await retry(RETRIES, () => admin.kv.put(key, '', NO_DEADLINE));
    };
    const rotateToken = async (): Promise<void> => {
      const former = tokens['by-token'];
      tokens['by-token'] = await createToken(admin, 'by-token');
      await retry(RETRIES, () => admin.auth.revokeToken(former.id, NO_DEADLINE));
    };
    for (const { fault, app, afterMs, rotates } of steps) {
      const healed = disturb(fault, cluster, holders, app);
      await idle(afterMs);
      await (rotates === 'token'
        ? rotateToken()
        : retry(RETRIES, () => admin.auth.rotateSecret(NO_DEADLINE)));
      await Promise.all([write(), healed]);
    }
    await retry(RETRIES, () => admin.auth.revokeToken(tokens.revoked.id, NO_DEADLINE));
    await write();
    await idle(RECOVERY_MS);

    assert.equal(holders[2]!.failure?.code, 'DENIED');
    for (const [at, { failure, keys, lock }] of holders.slice(0, 2).entries()) {
      assert.equal(failure && `${USERS[at]}: ${failure.message}`, undefined);
      assert.deepEqual([...new Set(keys)], written);
      assert.ifError(lock.signal.reason);
      assert.equal((await admin.locks.election(USERS[at]!).leader())?.token, lock.token);
    }
    await Promise.all([
      admin.close(),
      ...holders.map(({ process, client }) => process.call(() => client.close())),
    ]);
  });
}

/** Adds the users, and returns an administrator's client. */
async function enableAuth({ endpoints }: VirtualCluster): Promise<Client> {
  await using open = connect(endpoints);
  await open.auth.addRole('app', { own: ['kv:app/', 'lock'] }, NO_DEADLINE);
  for (const user of USERS)
    await open.auth.addUser(user, { roles: ['app'], password: PASSWORD }, NO_DEADLINE);
  await open.auth.addUser('root', { roles: ['admin'] }, NO_DEADLINE);
  const { token } = await createToken(open, 'root');
  await open.auth.setMode('on', NO_DEADLINE);
  return connect(endpoints, { token, onConnection: () => undefined });
}

async function createToken(
  { auth }: Client,
  user: string,
): Promise<{ readonly id: number; readonly token: string }> {
  const made = await retry(RETRIES, () => auth.createToken(user, NO_DEADLINE));
  assert(made.kind === 'token');
  return made;
}

/** Starts an application that holds a lock, and watches. */
function startHolder(
  process: VirtualProcess,
  { endpoints }: VirtualCluster,
  name: string,
  options: ClientOptions,
): Promise<Holder> {
  return process.call(async () => {
    const client = connect(endpoints, {
      ...options,
      onConnection: (event) => World.current.log(JSON.stringify(event)),
    });
    const lock = await client.locks.mutex(name).lock({ ttlMs: LOCK_TTL_MS, program: 'app' });
    const holder: Holder = { process, client, lock, keys: [] };
    const watch = async (): Promise<void> => {
      for await (const { key } of client.watch({ prefix: 'app/', fromRevision: 1 })) holder.keys.push(key);
    };
    watch().catch((error: StoreError) => (holder.failure = error));
    return holder;
  });
}

async function disturb(
  fault: TimedFault,
  cluster: VirtualCluster,
  holders: readonly Holder[],
  app: number,
): Promise<void> {
  const clients = holders.map(({ process }) => process);
  const heal = injectFault(fault, { cluster, client: clients[app]!, clients });
  await idle(fault.forMs);
  heal();
}
