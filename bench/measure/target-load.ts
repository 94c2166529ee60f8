import type { Measurements } from '../benchmark.ts';
import type { Servers } from '../targets/target.ts';
import { type Activity, activityOf } from './activity.ts';
import { type LoadOptions, runLoad } from './closed-load.ts';
import { DiskCounter } from './disk-counter.ts';
import { hostCpuSeconds, mainThreadCpuSeconds, type Usage, usageOf } from './usage.ts';

export interface TargetLoadOptions extends LoadOptions {
  /** Bytes that each operation stores; 0, the default, for operations that only read. */
  readonly bytesEach?: number;
}

/**
 * Runs a load on a target. Returns its throughput, latencies and resource usage:
 *
 * - `serversCpu` and `clientCpu`: CPU seconds per 1,000 operations, of all servers and of this process.
 * - `leaderCpu`: the same for the main thread of Kvorum's leader, which is the limit when each node has its own host.
 * - `othersCores`: number of cores that all other processes kept busy meanwhile.
 * - `rssMib` and `peakRssMib`: current and peak memory of the server that uses the most.
 * - `wakes`, `systemCalls` and `messages` per 1,000 operations: see `Activity`.
 * - `writtenPerByte`: write amplification, the bytes written to disk by all servers together per byte put.
 */
export async function measureTarget(
  target: Servers,
  operation: (sequence: number) => Promise<void>,
  { bytesEach = 0, inFlight, warmUpMs = 0, durationMs }: TargetLoadOptions,
): Promise<Measurements> {
  if (warmUpMs > 0) await runLoad(operation, { inFlight, durationMs: warmUpMs });
  const writes = bytesEach > 0 && target.directory !== undefined;
  const disk = writes ? DiskCounter.of(target.directory) : undefined;
  const writtenBefore = disk?.flushedBytes() ?? 0;
  const leaderPid = await target.leaderPid?.();
  const before = snapshot(target, leaderPid);
  const { operations, ...measurements } = await runLoad(operation, { inFlight, durationMs });
  const after = snapshot(target, leaderPid);
  const written = (disk?.flushedBytes() ?? 0) - writtenBefore;
  const perThousand = (seconds: number): number => (seconds * 1000) / operations;
  const client = after.clientSeconds - before.clientSeconds;
  return {
    ...measurements,
    clientCpu: perThousand(client),
    ...(after.leaderSeconds !== undefined && {
      leaderCpu: perThousand(after.leaderSeconds - (before.leaderSeconds ?? 0)),
    }),
    ...serverMeasurements(before, after, perThousand),
    ...activityMeasurements(before.activity, after.activity, operations),
    ...(disk === undefined ? {} : { writtenPerByte: written / (operations * bytesEach) }),
  };
}

interface Snapshot {
  readonly timeSeconds: number;
  readonly clientSeconds: number;
  readonly leaderSeconds: number | undefined;
  readonly machineSeconds: number | undefined;
  readonly servers: Usage | undefined;
  readonly activity: Activity | undefined;
}

function snapshot({ pids }: Servers, leaderPid: number | undefined): Snapshot {
  const { user, system } = process.cpuUsage();
  return {
    timeSeconds: performance.now() / 1000,
    clientSeconds: (user + system) / 1e6,
    leaderSeconds: mainThreadCpuSeconds(leaderPid),
    machineSeconds: hostCpuSeconds(),
    servers: usageOf(pids),
    activity: activityOf(pids),
  };
}

function activityMeasurements(
  before: Activity | undefined,
  after: Activity | undefined,
  operations: number,
): Measurements {
  if (before === undefined || after === undefined) return {};
  const since = (what: keyof Activity): number => ((after[what] - before[what]) * 1000) / operations;
  return { wakes: since('wakes'), systemCalls: since('systemCalls'), messages: since('messages') };
}

function serverMeasurements(
  before: Snapshot,
  after: Snapshot,
  perThousand: (seconds: number) => number,
): Measurements {
  if (before.servers === undefined || after.servers === undefined) return {};
  const { cpuSeconds, rssMib, peakRssMib } = after.servers;
  const serverSeconds = cpuSeconds - before.servers.cpuSeconds;
  const usage = { serversCpu: perThousand(serverSeconds), rssMib, peakRssMib };
  if (before.machineSeconds === undefined || after.machineSeconds === undefined) return usage;
  const clientSeconds = after.clientSeconds - before.clientSeconds;
  const others = after.machineSeconds - before.machineSeconds - serverSeconds - clientSeconds;
  const othersCores = Math.max(0, others / (after.timeSeconds - before.timeSeconds));
  return { ...usage, othersCores };
}
