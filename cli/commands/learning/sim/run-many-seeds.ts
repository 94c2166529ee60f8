import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { entryPointUrl } from '../../../../src/lib/base/entry-point-url.ts';
import { SITUATIONS } from '../../../../src/testing/simulation/reports/situations.ts';
import { runSeed, type RunOptions, type RunResult } from '../../../../src/testing/simulation/run.ts';
import { context } from '../../../context.ts';
import { note, print, printJson, printTable } from '../../../output/output.ts';
import { explainFailure, replayOf } from './failure.ts';
import type { SimWorkerData, SimWorkerReply } from './sim-worker.ts';
import type { SubjectOf } from './subject.ts';

export interface ManySeedsOptions {
  readonly seeds: number;
  readonly jobs: number;
  readonly json: boolean;
  /** Module with the user's custom simulation; undefined simulates Kvorum's built-in state machines. */
  readonly test: string | undefined;
  readonly subjectOf: SubjectOf;
}

interface Tally {
  readonly failures: { readonly options: RunOptions; readonly result: RunResult }[];
  readonly coverage: Map<string, number>;
  done: number;
  repeated: number;
  simulatedMs: number;
  events: number;
  turns: number;
  operations: number;
}

const FAILURES_REPORTED_MAX = 5;
const PROGRESS_EVERY_MS = 500;
/** Interval between progress lines if stderr is not a terminal, in ms. */
const PROGRESS_LINE_EVERY_MS = 60_000;
/** Minimum number of seeds for the coverage check, which requires every entry of `SITUATIONS` to have occurred. */
const MARKS_FROM_SEEDS = 1000;
const CANARY_SEEDS_MAX = 10;
/**
 * Size of the young generation of each thread's heap, in MB. A run creates many short-lived objects: the larger the
 * young generation, the fewer of them survive a garbage collection and have to be copied.
 */
const YOUNG_GENERATION_MB = 192;

/**
 * Runs consecutive seeds, starting at `options.seed`, in worker threads, and prints a report. The first SIGINT or
 * SIGTERM stops early; the report then covers the seeds that were run.
 *
 * @returns true if a run failed, the checks missed the canary (a deliberately injected disk fault), or an entry of
 *   `SITUATIONS` never occurred
 */
export async function runManySeeds(
  options: RunOptions,
  { seeds, jobs, json, test, subjectOf }: ManySeedsOptions,
): Promise<boolean> {
  disableGcThreads();
  const canary = findCanary(options, subjectOf);
  const tally: Tally = {
    failures: [],
    coverage: new Map(),
    done: 0,
    repeated: 0,
    simulatedMs: 0,
    events: 0,
    turns: 0,
    operations: 0,
  };
  const startedMs = performance.now();
  const everyMs = context().stderr.isTTY ? PROGRESS_EVERY_MS : PROGRESS_LINE_EVERY_MS;
  const progress = setInterval(() => showProgress(tally, seeds, startedMs), everyMs);
  let next = options.seed;
  let end = options.seed + seeds;
  const take = (): RunOptions | undefined => (next < end ? { ...options, seed: next++ } : undefined);
  const stop = (): void => {
    end = next;
  };
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    await Promise.all(Array.from({ length: Math.min(jobs, seeds) }, () => runWorker(take, tally, { test })));
  } finally {
    clearInterval(progress);
    process.off('SIGINT', stop).off('SIGTERM', stop);
    if (context().stderr.isTTY) context().stderr.write('\r\x1b[K');
  }
  const judgesMarks = test === undefined && options.faults === undefined && tally.done >= MARKS_FROM_SEEDS;
  const never = judgesMarks ? neverSeen(tally, options) : [];
  report(tally, { wallMs: performance.now() - startedMs, json, canary, never });
  return tally.failures.length > 0 || canary === undefined || never.length > 0;
}

/** Runs seeds in one worker thread until none is left. */
async function runWorker(
  take: () => RunOptions | undefined,
  tally: Tally,
  workerData: SimWorkerData,
): Promise<void> {
  const worker = new Worker(entryPointUrl(import.meta.url, './sim-worker.ts'), {
    workerData,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  });
  try {
    await new Promise<void>((resolve, reject) => {
      let options: RunOptions | undefined;
      const give = (): void => {
        options = take();
        if (options === undefined) resolve();
        else worker.postMessage(options, []);
      };
      worker.on('error', (cause: Error) => {
        const replay = options === undefined ? '' : `; replay: ${replayOf(options, workerData.test)}`;
        reject(new Error(`a thread of the simulator died: ${cause.message}${replay}`, { cause }));
      });
      worker.on('message', (reply: SimWorkerReply) => {
        count(tally, reply, workerData);
        give();
      });
      give();
    });
  } finally {
    await worker.terminate();
  }
}

function count(tally: Tally, { options, result, repeated }: SimWorkerReply, { test }: SimWorkerData): void {
  tally.done++;
  if (repeated) tally.repeated++;
  tally.simulatedMs += result.simulatedMs;
  tally.events += result.events;
  tally.turns += result.turns;
  tally.operations += result.operations;
  for (const [name, times] of Object.entries(result.marks))
    tally.coverage.set(name, (tally.coverage.get(name) ?? 0) + times);
  if (result.failure === undefined) return;
  tally.failures.push({ options, result });
  if (tally.failures.length <= FAILURES_REPORTED_MAX) explainFailure(options, result, test);
}

function showProgress({ done, simulatedMs, failures }: Tally, seeds: number, startedMs: number): void {
  const seconds = (performance.now() - startedMs) / 1000;
  const left = done === 0 ? '' : `, ${Math.ceil((seconds * (seeds - done)) / done)} s left`;
  const line = `${done} of ${seeds} seeds, ${(simulatedMs / 3.6e6).toFixed(1)} cluster-hours, ${failures.length} failed${left}`;
  context().stderr.write(context().stderr.isTTY ? `\r\x1b[K${line}` : `${line}\n`);
}

interface ReportOptions {
  readonly wallMs: number;
  readonly json: boolean;
  /** First seed whose run detected the canary, a disk fault injected to test the checks; undefined if no run did. */
  readonly canary: number | undefined;
  readonly never: readonly string[];
}

function report(tally: Tally, { wallMs, json, canary, never }: ReportOptions): void {
  const { done, repeated, simulatedMs, events, turns, operations, failures, coverage } = tally;
  const sorted = Object.fromEntries([...coverage].sort(([a], [b]) => (a < b ? -1 : 1)));
  const summary = {
    seeds: done,
    repeated,
    failed: failures.length,
    canary: canary ?? null,
    simulatedHours: simulatedMs / 3.6e6,
    wallSeconds: wallMs / 1000,
    clusterHoursPerMinute: (60 * simulatedMs) / 3600 / wallMs,
    eventsPerSecond: Math.round((1000 * events) / wallMs),
    turnsPerSecond: Math.round((1000 * turns) / wallMs),
    calls: operations,
    faults: [...coverage].reduce((sum, [name, times]) => sum + (name.startsWith('fault: ') ? times : 0), 0),
    timesRealTime: Math.round(simulatedMs / wallMs),
  };
  if (json) {
    const failed = failures.map(({ options, result }) => ({ seed: options.seed, failure: result.failure }));
    printJson({ ...summary, marks: sorted, never, failures: failed });
    return;
  }
  printCoverage(sorted);
  print('');
  print(
    `${summary.seeds} seeds, ${summary.failed} failed: ${summary.simulatedHours.toFixed(1)} simulated hours in ${summary.wallSeconds.toFixed(1)} s ` +
      `(${summary.clusterHoursPerMinute.toFixed(1)} cluster-hours a minute, ${summary.timesRealTime} times real time), ` +
      `${summary.eventsPerSecond} events/s, ${summary.calls} calls, ${summary.faults} faults`,
  );
  print(
    canary === undefined
      ? 'These runs prove nothing: the checks missed disks that report writes before they are stored.'
      : `The checks work: with seed ${canary} they found disks that report writes before they are stored. ` +
          `${repeated} seeds were run twice, with equal results.`,
  );
  for (const name of never) note(`This situation never occurred, but is required in this many runs: ${name}`);
}

/** Coverage check: returns the entries of `SITUATIONS` that occurred in none of the runs. */
function neverSeen({ coverage }: Tally, { nodes }: RunOptions): readonly string[] {
  // Many situations cannot occur with one or two nodes.
  if (nodes !== undefined && nodes < 3) return [];
  return SITUATIONS.filter((name) => !coverage.has(name));
}

/**
 * Tests the checks themselves: runs seeds with disks that acknowledge writes before they are durable. Returns the first
 * seed whose run fails; undefined if none of `CANARY_SEEDS_MAX` seeds does.
 */
function findCanary(options: RunOptions, subjectOf: SubjectOf): number | undefined {
  for (let seed = options.seed; seed < options.seed + CANARY_SEEDS_MAX; seed++) {
    const { failure } = runSeed({ ...options, seed, seconds: 20, canary: true }, subjectOf);
    if (failure !== undefined) return seed;
  }
  return undefined;
}

/** Disables the garbage collector's helper threads, which would take CPU time from the threads that run seeds. */
function disableGcThreads(): void {
  for (const flag of ['parallel-scavenge', 'concurrent-marking', 'concurrent-sweeping'])
    setFlagsFromString(`--no-${flag}`);
}

/** Prints a table of how often each fault and each resulting situation occurred. */
export function printCoverage(coverage: Readonly<Record<string, number>>): void {
  print('');
  printTable(
    ['WHAT HAPPENED', 'TIMES'],
    Object.entries(coverage).map(([name, times]) => [name, String(times)]),
  );
}
