import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { programPath } from '../../cluster/spawn-process.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import type { Measurements, Bench, Benchmark } from '../benchmark.ts';
import { runLoad } from '../measure/closed-load.ts';
import { fillState, keysIn, stateKey } from '../measure/large-state.ts';
import { runPaced } from '../measure/paced-load.ts';
import { scattered } from '../measure/scattered.ts';
import { exactCpuSeconds } from '../measure/usage.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { putOn, VALUE } from './keys.ts';

const STATE_MIB = 900;
const STATE_MIB_QUICK = 8;
const VALUE_BYTES = 8 * 1024;
const PUTS_PER_SECOND = 500;
const QUIET_MS = 10_000;
const QUIET_MS_QUICK = 500;

const IN_FLIGHT = 256;
/** The CPU time includes this rest after the puts, in which the last of them are shipped. */
const REST_MS = 2_500;
const SHIPPED_TIMEOUT_MS = 120_000;

const run = promisify(execFile);

/** Measures put latency while `npx kvorum backup save` writes a large state to the same disk. */
export const BACKUP_BENCHMARK: Benchmark = {
  name: 'backup',
  asks: 'puts at a fixed rate, during a backup of 900 MiB and without one',
  bars: [{ figure: 'p99Ms', over: 'without', wants: 'at most', bar: 2 }],
  begin: async (bench) => {
    const target = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const state = { stateMib: bench.isQuick ? STATE_MIB_QUICK : STATE_MIB, valueBytes: VALUE_BYTES };
    bench.note(
      `  filled 3 nodes with ${state.stateMib} MiB in ${(await fillState(target, state)).toFixed(1)} s`,
    );
    const put = (sequence: number): Promise<void> =>
      target.put(stateKey(scattered(sequence, keysIn(state))), VALUE);
    const quietMs = bench.isQuick ? QUIET_MS_QUICK : QUIET_MS;
    const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, quietMs));
    return [
      { name: 'kvorum', measure: () => measureDuring(put, () => save(target)) },
      { name: 'without', measure: () => measureDuring(put, pause) },
    ];
  },
};

/** Measures the nodes' CPU time for a put, in one cluster with continuous backup and in one without. */
export const CONTINUOUS_BACKUP_BENCHMARK: Benchmark = {
  name: 'continuous-backup',
  asks: "the nodes' CPU time for a put, with continuous backup and without",
  bars: [{ figure: 'cpuMicros', over: 'without', wants: 'at most', bar: 1.1 }],
  begin: async (bench) => {
    const shipped = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const plain = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const warmUp = async (target: KvorumTarget): Promise<Measurements> => {
      await bench.warmUp(target, { kind: 'put', operation: putOn(target, bench.keys), inFlight: IN_FLIGHT });
      return {};
    };
    // Shipping makes the log longer, so its first seconds allocate memory and segment files that are then reused.
    await whileShipping(shipped, () => warmUp(shipped));
    await warmUp(plain);
    return [
      { name: 'kvorum', measure: () => whileShipping(shipped, () => measureCpu(bench, shipped)) },
      { name: 'without', measure: () => measureCpu(bench, plain) },
    ];
  },
};

async function measureCpu(bench: Bench, target: KvorumTarget): Promise<Measurements> {
  const put = putOn(target, bench.keys);
  let puts = 0;
  const before = exactCpuSeconds(target.pids);
  const { perSecond } = await runLoad(() => put(puts++), {
    inFlight: IN_FLIGHT,
    durationMs: bench.durationMs,
  });
  await sleep(REST_MS);
  return { perSecond, cpuMicros: ((exactCpuSeconds(target.pids) - before) * 1e6) / puts };
}

/** Runs `kvorum backup run --continuous` during `work`, and checks that it ships everything. */
async function whileShipping(
  { directory, cluster, client }: KvorumTarget,
  work: () => Promise<Measurements>,
): Promise<Measurements> {
  const backupDirectory = join(directory, 'backups');
  await mkdir(backupDirectory, { recursive: true });
  const args = [
    'backup',
    'run',
    '--continuous',
    '--to',
    backupDirectory,
    '--endpoints',
    cluster.endpoints.join(','),
  ];
  const child = spawn(process.execPath, [programPath(), ...args], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  let gaps = 0;
  const shipped = async (): Promise<void> => {
    const { revision } = await client.kv.put('shipped', '');
    const wait = { what: 'the shipped log', timeoutMs: SHIPPED_TIMEOUT_MS };
    await waitUntil(wait, async () => {
      const { counts } = await client.status(cluster.addressOf(1));
      gaps = counts['backupLogGaps'] ?? 0;
      return (counts['recoverableToRevision'] ?? 0) >= revision ? true : undefined;
    });
  };
  try {
    await shipped();
    const measurements = await work();
    await shipped();
    return { ...measurements, gaps };
  } finally {
    child.kill();
    await exited;
  }
}

/** Puts keys at the fixed rate until `work` is done. */
async function measureDuring(
  put: (sequence: number) => Promise<void>,
  work: () => Promise<void>,
): Promise<Measurements> {
  const startMs = performance.now();
  let isFinished = false;
  const puts = runPaced(put, PUTS_PER_SECOND, () => isFinished);
  try {
    await work();
  } finally {
    isFinished = true;
  }
  const seconds = (performance.now() - startMs) / 1000;
  const { operations: _, ...measurements } = await puts;
  return { ...measurements, seconds };
}

async function save({ directory, cluster }: KvorumTarget): Promise<void> {
  const args = [
    'backup',
    'save',
    join(directory, 'bench.backup'),
    '--endpoints',
    cluster.endpoints.join(','),
  ];
  await run(process.execPath, [programPath(), ...args]);
}
