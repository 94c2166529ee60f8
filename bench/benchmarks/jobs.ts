import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../src/client/client.ts';
import { defineJob } from '../../src/client/jobs/define-job.ts';
import { field } from '../../src/core/machine/framework/field.ts';
import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { median } from '../measure/statistics.ts';
import { measureTarget } from '../measure/target-load.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { hasRedis, RedisTarget } from '../targets/redis.ts';
import type { JobsTarget, StoreTarget } from '../targets/target.ts';

/** Number of jobs in flight. A new job is sent when another completes. */
const IN_FLIGHT = 256;
/** Worker concurrencies: Kvorum's default, and what a busy application would set. */
const CONCURRENCIES = [10, 100] as const;
const BACKLOG = 200_000;
const JOBS_PER_TXN = 500;
/** Duration of a job of the backlog, in ms. */
const BACKLOG_JOB_MS = 20;
/** Interval in ms between the jobs whose latency is measured. */
const INTERVAL_MS = 10;
const SYNC = { fields: { shop: field.text({ max: 9 }) }, limit: { by: 'shop', concurrency: 3 } };

/**
 * Compares small jobs with BullMQ, whose Redis syncs every change to disk. Each job is sent in its own call, as an
 * application's request handlers would do. The worker's handler returns immediately. CPU time covers the servers and
 * the Node.js process that sends and processes the jobs.
 */
export const JOBS_BENCHMARK: Benchmark = {
  name: 'jobs',
  asks: `small jobs that one Node process sends and processes, ${IN_FLIGHT} in flight, of which 10 or 100 run at once`,
  bars: CONCURRENCIES.flatMap((concurrency) => [
    { figure: `perSecond${concurrency}`, over: 'bullmq', wants: 'at least', bar: 1 },
    { figure: `cpu${concurrency}`, over: 'bullmq', wants: 'at most', bar: 1 },
  ]),
  begin: async (bench) => {
    const targets: JobsTarget[] = (await bench.stores([])).filter(hasJobs);
    if (hasRedis()) targets.push(await bench.start(await RedisTarget.create(bench.nextPort())));
    else bench.note('redis-server is not on the PATH, so jobs are not compared with BullMQ');
    for (const target of targets) {
      const { operation, close } = await startJobs(target, Math.max(...CONCURRENCIES));
      await bench.warmUp(target, { kind: 'job', operation, inFlight: IN_FLIGHT, again: true });
      await close();
    }
    return targets.map((target) => ({ name: target.name, measure: () => measure(target, bench) }));
  },
};

/**
 * Measures the time from sending a job to its start: in an idle queue, and in one where a worker is processing another
 * tenant's backlog.
 */
export const JOB_TENANTS_BENCHMARK: Benchmark = {
  name: 'job-tenants',
  asks: "the start of one tenant's job beside another tenant's backlog of 200,000 jobs",
  bars: [{ figure: 'busyOverIdle', wants: 'at most', bar: 2 }],
  rounds: 3,
  begin: async (bench) => {
    const { client } = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const jobs = client.job(defineJob('busy', SYNC));
    const batch = Array.from({ length: JOBS_PER_TXN }, () => jobs.op.send({ shop: 'big' }));
    for (let sent = 0; sent < (bench.isQuick ? 2_000 : BACKLOG); sent += JOBS_PER_TXN)
      await client
        .txn()
        .do(...batch)
        .commit();
    return [{ name: 'kvorum', measure: () => measureTenants(client, bench) }];
  },
};

function hasJobs(store: StoreTarget): store is StoreTarget & JobsTarget {
  return 'work' in store;
}

async function measure(target: JobsTarget, { warmUpMs, durationMs }: Bench): Promise<Measurements> {
  const all: Record<string, number> = { othersCores: 0 };
  for (const concurrency of CONCURRENCIES) {
    const { operation, close } = await startJobs(target, concurrency);
    const load = { inFlight: IN_FLIGHT, warmUpMs, durationMs };
    const { othersCores = 0, ...measurements } = await measureTarget(target, operation, load);
    await close();
    const { clientCpu = 0, serversCpu = 0 } = measurements;
    const named = { cpu: clientCpu + serversCpu, ...measurements };
    for (const [name, value] of Object.entries(named)) all[`${name}${concurrency}`] = value;
    all['othersCores'] = Math.max(all['othersCores'] ?? 0, othersCores);
  }
  return all;
}

/** Starts a worker, and returns an operation that sends a job and waits until it is done. */
export async function startJobs(
  target: JobsTarget,
  concurrency: number,
): Promise<{ readonly operation: (id: number) => Promise<void>; readonly close: () => Promise<void> }> {
  const waiting = new Map<number, () => void>();
  const worker = await target.work(concurrency, ({ id }) => waiting.get(id)?.());
  const operation = async (id: number): Promise<void> => {
    const done = new Promise<void>((resolve) => waiting.set(id, resolve));
    await Promise.all([worker.send({ id, to: 'ann@example.com' }), done]);
  };
  return { operation, close: () => worker.close() };
}

async function measureTenants(client: Client, bench: Bench): Promise<Measurements> {
  const idleP50Ms = await medianStartMs(client, 'idle', bench);
  const busyP50Ms = await medianStartMs(client, 'busy', bench);
  const { ready: backlog } = await client.queue('busy').counts();
  return { busyOverIdle: busyP50Ms / idleP50Ms, idleP50Ms, busyP50Ms, backlog };
}

async function medianStartMs(
  client: Client,
  queue: string,
  { warmUpMs, durationMs }: Bench,
): Promise<number> {
  const jobs = client.job(defineJob(queue, SYNC));
  let onStart: (() => void) | undefined;
  await using _worker = jobs.work(({ shop }) => (shop === 'big' ? pause(BACKLOG_JOB_MS) : onStart?.()), {
    signals: false,
  });
  const latencies: number[] = [];
  const fromMs = performance.now() + warmUpMs;
  while (latencies.length === 0 || performance.now() < fromMs + durationMs) {
    const sentMs = performance.now();
    const started = new Promise<void>((resolve) => (onStart = resolve));
    await Promise.all([started, jobs.send({ shop: 'small' })]);
    if (sentMs >= fromMs) latencies.push(performance.now() - sentMs);
    await pause(INTERVAL_MS);
  }
  return median(latencies);
}
