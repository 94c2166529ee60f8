import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { throttle } from '../../cluster/throttle.ts';
import { findProgram } from '../../src/lib/platform/programs.ts';
import type { Bench, Benchmark, Measurements, Subject, Threshold } from '../benchmark.ts';
import { median } from '../measure/statistics.ts';
import { EtcdTarget } from '../targets/etcd.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { ServerProcess } from '../targets/server-process.ts';
import type { LeaderProcess, StoreTarget } from '../targets/target.ts';

type Store = KvorumTarget | EtcdTarget;
/** Slows down the leader, and returns a function that must be called before the store stops. */
type Fault = (leader: LeaderProcess) => () => Promise<unknown>;

const SLOW_MS = 300;
/** The shortest round trip of the proxy, which a slow link needs. */
const PROXY_RTT_MS = 2;
const HEALTHY_SECONDS = 4;
const SLOW_SECONDS = 20;
const PUTS_PER_SECOND = 20;
const PUT_TIMEOUT_MS = 5_000;
/** A second counts as slow if its median put takes this much longer than a healthy one. */
const SLOW_SECOND_MS = 30;
const VALUE = new Uint8Array(256);

const FAULTS: Readonly<Record<string, Fault>> = { disk: slowDisk, processor: slowProcessor, link: slowLink };

/** Measures how long a slow leader slows the puts. Each fault gets a new cluster, since handovers have a cooldown. */
export const SLOW_LEADER_BENCHMARK: Benchmark = {
  name: 'slow-leader',
  asks: `time to recover from a leader's slow disk, processor or link (${SLOW_SECONDS} s: never), and the latency afterwards`,
  bars: Object.keys(FAULTS).flatMap((cause): Threshold[] => [
    { figure: `${cause}RecoverySeconds`, wants: 'at most', bar: 15, unit: 's' },
    { figure: `${cause}OverHealthy`, wants: 'at most', bar: 1.5 },
    { figure: `${cause}AfterMs`, over: 'etcd', wants: 'at most', bar: 0.5 },
  ]),
  rounds: 1,
  begin: async (bench) => [
    subjectOf(bench, 'kvorum', (firstPort, rttMs) => KvorumTarget.create({ firstPort, rttMs })),
    ...(bench.hasPeer('etcd')
      ? [subjectOf(bench, 'etcd', (port, rttMs) => EtcdTarget.create(port, rttMs))]
      : []),
  ],
};

function subjectOf(
  bench: Bench,
  name: string,
  create: (port: number, rttMs: number) => Promise<Store>,
): Subject {
  const measure = async (): Promise<Measurements> => {
    const measurements: Record<string, number> = {};
    for (const [cause, fault] of Object.entries(FAULTS)) {
      if (fault === slowDisk && findProgram('strace') === undefined) {
        bench.note('  the slow disk is left out, since it needs strace');
        continue;
      }
      const store = await bench.start(await create(bench.nextPort(), fault === slowLink ? PROXY_RTT_MS : 0));
      bench.note(`       ${name.padEnd(16)}slow ${cause}`);
      for (const [metric, value] of Object.entries(await measureFault(bench, store, fault)))
        measurements[cause + metric] = value;
    }
    return measurements;
  };
  return { name, measure };
}

async function measureFault({ isQuick }: Bench, store: Store, fault: Fault): Promise<Measurements> {
  const healthyMs = median(await medianOfEachSecond(store, isQuick ? 1 : HEALTHY_SECONDS));
  const end = fault(await store.leaderProcess());
  const seconds = await medianOfEachSecond(store, isQuick ? 1 : SLOW_SECONDS);
  await end();
  const afterMs = median(seconds.slice(-HEALTHY_SECONDS));
  return {
    HealthyMs: healthyMs,
    RecoverySeconds: seconds.findLastIndex((ms) => ms > healthyMs + SLOW_SECOND_MS) + 1,
    AfterMs: afterMs,
    OverHealthy: afterMs / healthyMs,
  };
}

/** Starts puts at a fixed rate. A put that fails counts with its timeout. */
async function medianOfEachSecond(store: StoreTarget, seconds: number): Promise<readonly number[]> {
  const put = async (atSeconds: number): Promise<number> => {
    await sleep(1000 * atSeconds);
    const sinceMs = performance.now();
    return store.putWithin('slow', VALUE, PUT_TIMEOUT_MS).then(
      () => performance.now() - sinceMs,
      () => PUT_TIMEOUT_MS,
    );
  };
  const putsOf = (second: number): Promise<number[]> =>
    Promise.all(Array.from({ length: PUTS_PER_SECOND }, (_, at) => put(second + at / PUTS_PER_SECOND)));
  return Promise.all(Array.from({ length: seconds }, (_, second) => putsOf(second).then(median)));
}

function slowDisk({ pid, syncsByWriting }: LeaderProcess): ReturnType<Fault> {
  const others = readdirSync(`/proc/${pid}/task`).filter((thread) => thread !== String(pid));
  const tracers = syncsByWriting
    ? [delayCalls('fdatasync,pwrite64', `-p${pid}`), delayCalls('fdatasync', `-p${others.join()}`)]
    : [delayCalls('fdatasync', '-f', `-p${pid}`)];
  return () => Promise.all(tracers.map((tracer) => tracer.kill()));
}

function delayCalls(calls: string, ...threads: readonly string[]): ServerProcess {
  return new ServerProcess('strace', [
    ...threads,
    `-etrace=${calls}`,
    `-einject=${calls}:delay_enter=${SLOW_MS * 1000}`,
  ]);
}

function slowProcessor({ pid }: LeaderProcess): ReturnType<Fault> {
  let isOn = true;
  const throttling = throttle(
    (signal) => process.kill(pid, signal),
    () => isOn,
  );
  return () => {
    isOn = false;
    return throttling.then(() => process.kill(pid, 'SIGCONT'));
  };
}

function slowLink({ slowLinks }: LeaderProcess): ReturnType<Fault> {
  slowLinks(SLOW_MS);
  return () => Promise.resolve();
}
