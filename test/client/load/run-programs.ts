/** The child process of `runPrograms`. */

import { type Client, connect } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import type { CallOptions } from '../../../src/client/options.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { DEFAULT_TIMING } from '../../../src/node/config.ts';
import { VirtualCluster } from '../../support/virtual/virtual-cluster.ts';
import { idle, VirtualProcess } from '../../support/virtual/virtual-process.ts';
import { World } from '../../support/virtual/world.ts';
import type { LoadProgram, LoadResult, Outcome, Part } from './load-program.ts';

/** The shortest TTL with which the manual expects a lease to survive a failover. */
const TTL_MS = 10_000;
const STREAM_INTERVAL_MS = 100;
const SETUP = { timeoutMs: 600_000 };

interface RunningJob {
  readonly run: JobRun;
  complete(): void;
}

const results: LoadResult[] = [];
for (const program of JSON.parse(process.argv[2]!) as LoadProgram[]) {
  const world = new World(program);
  const ticks = (program.electionMs ?? 0) / DEFAULT_TIMING.tickMs;
  const timing = { ...DEFAULT_TIMING, electionTicksMin: ticks, electionTicksMax: 2 * ticks };
  const cluster = new VirtualCluster(world, 3, ticks > 0 ? timing : {});
  await world.run(async () => void results.push(await runProgram(program, cluster)));
}
console.info(JSON.stringify(results));

async function runProgram(program: LoadProgram, cluster: VirtualCluster): Promise<LoadResult> {
  const client = connect(cluster.endpoints, { ...program.options, onConnection: () => undefined });
  await client.ready(SETUP);
  const lost: string[] = [];
  const held = await client.locks.mutex('import').lock({ ttlMs: TTL_MS });
  const lease = await client.leases.grant({ ttlMs: TTL_MS, ...SETUP });
  const registration = await register(client, () => lost.push('registration'));
  const job = await startJob(client, cluster, () => lost.push('job'));
  const message = program.parts.some(({ call }) => call === 'extend') ? await receive(client) : undefined;
  injectFaults(program, cluster);

  const zeroMs = performance.now();
  const running = Promise.all(
    program.parts.map(async (part) => {
      const { call = 'put', valueBytes = 1, timeoutMs, signalMs } = part;
      const value = 'x'.repeat(valueBytes);
      const options = (): CallOptions => ({
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(signalMs !== undefined && { signal: AbortSignal.timeout(signalMs) }),
      });
      const send = {
        put: () => client.kv.put('key', value, options()),
        'fenced put': () => client.kv.put('key', value, { ...options(), fence: held.fence }),
        get: () => client.kv.get('key', options()),
        'keep-alive': () => client.leases.keepAlive(lease.id, options()),
        heartbeat: () => client.registry.heartbeat(registration.service, registration.id, options()),
        report: () => registration.report('passing', options()),
        extend: () => message!.extend(600_000, options()),
        grant: () => client.leases.grant({ ttlMs: TTL_MS, ...options() }),
        progress: () => job.run.progress('done'),
      }[call];
      const outcomes: Outcome[] = [];
      await idle(part.atMs ?? 0);
      await runPart(part, async () => void outcomes.push(await outcomeOf(send, zeroMs)));
      return outcomes;
    }),
  );
  await (program.releaseAtMs === undefined ? running : idle(program.releaseAtMs));
  if (held.signal.aborted) lost.push('lock');
  void held.release();
  job.complete();
  const outcomes = await running;
  if (lease.signal.aborted) lost.push('lease');
  return { durationMs: performance.now() - zeroMs, outcomes, lost };
}

async function runPart({ shape, count, width = 1 }: Part, call: () => Promise<void>): Promise<unknown> {
  let left = count;
  const start = (most: number, afterEach?: number): Promise<unknown> => {
    const length = Math.min(left, most);
    left -= length;
    return Promise.all(
      Array.from({ length }, () => call().then(() => afterEach && start(afterEach, afterEach))),
    );
  };
  if (shape === 'burst') return start(count);
  if (shape !== 'stream') return start(width, shape === 'pool' ? 1 : width);
  const ticks = Array.from({ length: Math.ceil(count / width) }, (_, at) => idle(at * STREAM_INTERVAL_MS));
  return Promise.all(ticks.map((tick) => tick.then(() => start(width))));
}

async function outcomeOf(send: () => Promise<unknown>, zeroMs: number): Promise<Outcome> {
  const startMs = performance.now() - zeroMs;
  const error = await send().then(
    () => undefined,
    (thrown: StoreError) => thrown,
  );
  return {
    startMs,
    endMs: performance.now() - zeroMs,
    code: error?.code ?? 'ok',
    isUnknown: error?.outcome === 'unknown',
  };
}

async function register({ registry }: Client, onLost: () => void) {
  void (async () => {
    for await (const { kind } of registry.watch()) if (kind === 'critical') onLost();
  })();
  return registry.register({ service: 'importer', address: '10.0.0.1', port: 80, ttlMs: TTL_MS }, SETUP);
}

async function receive(client: Client) {
  const queue = client.queue('mail');
  await queue.send('hello', SETUP);
  return (await queue.receive({ finishMs: 600_000 }))[0];
}

/** Resolves once the client runs a job. Another client waits for its redelivery. */
async function startJob(
  client: Client,
  { endpoints }: VirtualCluster,
  onLost: () => void,
): Promise<RunningJob> {
  const job = defineJob('import');
  await client.job(job).send({}, SETUP);
  const running = await new Promise<RunningJob>((resolve) => {
    client.job(job).work((_, run) => new Promise<void>((complete) => resolve({ run, complete })), {
      concurrency: 1,
      signals: false,
    });
  });
  connect(endpoints, { onConnection: () => undefined })
    .job(job)
    .work(onLost, { signals: false });
  return running;
}

function injectFaults(program: LoadProgram, { nodes, leader }: VirtualCluster): void {
  const { pauses = [], syncMs = 1, refusedUntilMs, stall } = program;
  const { clock, network } = World.current;
  const processes = {
    application: [VirtualProcess.current],
    leader: [leader.process],
    followers: nodes.filter((node) => node !== leader).map((node) => node.process),
  };
  for (const node of nodes) node.syncMs = syncMs;
  if (stall !== undefined)
    for (const node of nodes) {
      clock.schedule(stall.atMs, () => (node.syncMs = stall.syncMs));
      clock.schedule(stall.atMs + stall.forMs, () => (node.syncMs = syncMs));
    }
  if (refusedUntilMs !== undefined)
    for (const { host } of processes.followers)
      clock.schedule(refusedUntilMs, network.cut(VirtualProcess.current.host, host, 'reset'));
  for (const { of, atMs, forMs } of pauses)
    for (const each of processes[of]) {
      clock.schedule(atMs, () => each.pause());
      clock.schedule(atMs + forMs, () => each.resume());
    }
}
