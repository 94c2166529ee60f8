/**
 * A child process on the virtual platform: two applications run each loop of the client, with a function that calls the
 * cluster, through outages. All timeouts and TTLs are the defaults.
 */

import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import * as fc from 'fast-check';
import { type Client, connect } from '../../../../src/client/client.ts';
import { defineJob } from '../../../../src/client/jobs/define-job.ts';
import { LOCK_TTL_MS } from '../../../../src/client/lock/lock-acquirer.ts';
import type { LockScope } from '../../../../src/client/lock/run-with-lock.ts';
import { retry } from '../../../../src/lib/process/retry.ts';
import { join } from '../../../../src/service/join.ts';
import { checkProperty, describeFailure } from '../../../support/check-property.ts';
import { type Fault, injectFault } from '../../../support/virtual/inject-fault.ts';
import { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import { idle, VirtualProcess } from '../../../support/virtual/virtual-process.ts';
import { World } from '../../../support/virtual/world.ts';
import { JOB_RECOVERY_MS } from './time-bounds.ts';
import { hostOfApp } from './topology.ts';

/** Shorter than a call's timeout, between that and the lock's TTL, and longer. A few outlast a registration too. */
const OUTAGES_MS = [2_000, 6_500, LOCK_TTL_MS + 2_000];
const SHARDS = 2;
const WRITE_INTERVAL_MS = 1_000;
const SCHEDULE_MS = 2_000;

interface Application {
  readonly process: VirtualProcess;
  /** The scopes in which its function of `lead` is running. */
  readonly terms: Set<LockScope>;
  mirrored(): string | undefined;
}

const how = fc.constantFrom('drop', 'forget', 'reset');
const outages = fc.oneof(
  fc.record({ kind: fc.constant('restart-cluster'), how: fc.constantFrom('kill', 'stop', 'power cut') }),
  fc.record({
    kind: fc.constant('cut'),
    sides: fc.constantFrom('client | cluster', 'client and node | peers'),
    node: fc.constant(0),
    how,
    direction: fc.constantFrom('both', 'in', 'out'),
  }),
) satisfies fc.Arbitrary<Fault>;

const plans = fc.record({
  seed: fc.noShrink(fc.nat()),
  steps: fc.array(
    fc.record({
      afterMs: fc.constantFrom(0, 700, 4_000),
      app: fc.nat(1),
      fault: outages,
      forMs: fc.oneof(
        { arbitrary: fc.constantFrom(...OUTAGES_MS), weight: 15 },
        { arbitrary: fc.constant(90_000), weight: 1 },
      ),
    }),
    { minLength: 1, maxLength: 2 },
  ),
});

type Plan = typeof plans extends fc.Arbitrary<infer Value> ? Value : never;

const EXAMPLES = OUTAGES_MS.map((forMs): [Plan] => [
  { seed: 1, steps: [{ afterMs: 0, app: 0, fault: { kind: 'restart-cluster', how: 'kill' }, forMs }] },
]);

const request = JSON.parse(process.argv[2]!) as Readonly<Record<'seed' | 'cases', number>>;
const details = await checkProperty(fc.property(plans, runCase), {
  seed: request.seed,
  numRuns: EXAMPLES.length + request.cases,
  examples: EXAMPLES,
});
console.info(
  JSON.stringify({ cases: details.numRuns - EXAMPLES.length, failure: await describeFailure(details) }),
);

async function runCase({ seed, steps }: Plan): Promise<void> {
  const world = new World({ seed, latencyMs: 1 });
  const cluster = new VirtualCluster(world, 3, { limits: { stateWriteTicks: 20 } });
  await world.run(async () => {
    const apps = [0, 1].map((at) => startApplication(world.spawn(hostOfApp(at)), cluster));
    const clients = apps.map(({ process }) => process);
    await idle(4_000);
    for (const { afterMs, app, fault, forMs } of steps) {
      await idle(afterMs);
      const heal = injectFault(fault, { cluster, client: clients[app]!, clients });
      await idle(forMs);
      heal();
    }
    await using client = connect(cluster.endpoints);
    const deadlineMs = performance.now() + JOB_RECOVERY_MS;
    await retry({ delayMs: 0, shouldRetry: () => performance.now() < deadlineMs }, () =>
      checkLoops(client, apps),
    );
  });
}

function startApplication(process: VirtualProcess, { endpoints }: VirtualCluster): Application {
  const app: Application = { process, terms: new Set(), mirrored: () => undefined };
  const { host } = process;
  process.run(() => {
    const client = connect(endpoints, { onConnection: () => undefined });
    const keepWriting = async (key: string, { fence, signal }: LockScope): Promise<void> => {
      for (; !signal.aborted; await idle(WRITE_INTERVAL_MS))
        await client.kv.put(key, host, { fence, signal });
    };
    const lead = (scope: LockScope): Promise<void> => {
      app.terms.add(scope);
      return keepWriting(`led/${host}`, scope).finally(() => app.terms.delete(scope));
    };
    const mirror = client.mirror('mirrored', { decode: (entry) => entry.text() });
    app.mirrored = () => mirror.get('mirrored');
    const shards = client.locks.shards('shards', SHARDS);
    const loops = {
      lead: client.locks.election('election').lead(host, lead),
      shards: shards.run((scope) => keepWriting(`shard/${scope.shard}`, scope), { signals: false }),
      mirror: mirror.ended,
    };
    for (const [name, loop] of Object.entries(loops))
      void loop.catch(String).then((end) => fail(`${name} of ${host} has ended with ${String(end)}`));
    // A queue for each host shows that each of the workers has survived.
    for (const job of jobsOf(host))
      client
        .job(job)
        .work(() => client.kv.put(`job/${job.name}`, '').then(() => undefined), { signals: false });
    const server = createServer().listen({ host, port: 80 });
    void join(server, { service: 'web', id: host, address: host, store: client, signals: false });
  });
  return app;
}

function jobsOf(host: string) {
  return [defineJob(`sent-${host}`), defineJob(`scheduled-${host}`, { everyMs: SCHEDULE_MS })] as const;
}

/** Ends the case. */
function fail(message: string): void {
  VirtualProcess.current.run(() => assert.fail(message));
}

/** Deletes what the loops have written, and expects it again. */
async function checkLoops(client: Client, apps: readonly Application[]): Promise<void> {
  const hosts = apps.map(({ process }) => process.host);
  for (const prefix of ['job/', 'led/', 'shard/']) await client.kv.deletePrefix(prefix);
  await client.kv.put('mirrored', 'healed');
  for (const host of hosts) await client.job(jobsOf(host)[0]).send({});
  await idle(2 * SCHEDULE_MS);
  const leaders = apps.flatMap(({ process, terms }) => Array.from(terms, () => process.host));
  const election = await client.locks.get('election');
  assert.deepEqual([leaders, election?.waiting], [[election?.holders[0]?.value], apps.length - 1]);
  const { entries } = await client.kv.range({ from: 'job/', to: 'shard0' });
  const expected = [
    ...hosts.flatMap((host) => jobsOf(host).map(({ name }) => `job/${name}`)),
    ...Array.from({ length: SHARDS }, (_, shard) => `shard/${shard}`),
    `led/${leaders[0]}`,
    'mirrored',
  ];
  assert.deepEqual(
    entries.map(({ key }) => key).filter((key) => !key.startsWith('kvorum/')),
    expected.sort(),
  );
  const owners = await client.locks.shards('shards', SHARDS).owners();
  const instances = await client.registry.lookup('web', { passingOnly: true });
  assert.deepEqual(
    [owners.map(({ host }) => host).sort(), instances.map(({ id }) => id), apps.map((app) => app.mirrored())],
    [hosts, hosts, hosts.map(() => 'healed')],
  );
}
