import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { lastLines } from '../../../cluster/last-lines.ts';
import { waitUntilReady } from '../../../cluster/local-part.ts';
import { waitUntil } from '../../../cluster/wait-until.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { checkAll, readAll, readFailures } from './aftermath.ts';
import { Arena } from './arena.ts';
import { mechanisms } from './faults/all-faults.ts';
import type { Tool } from './faults/all-faults.ts';
import type { FaultKind, FaultContext } from './faults/fault-context.ts';
import { nowNs, READS, Recorder } from './history.ts';
import type { Operation } from './history.ts';
import { runRound } from './rounds.ts';
import type { InjectedFault } from './rounds.ts';
import { Sampler } from './sampler.ts';
import type { Sample } from './sampler.ts';
import { type Round, schedule } from './schedule.ts';
import { Watchers } from './workloads/watchers.ts';
import { startWorkloads } from './workloads/workload.ts';
import type { Workload } from './workloads/workload.ts';

export interface NemesisOptions {
  /** Directory for the data, the logs and the history. */
  readonly path: string;
  readonly nodes: number;
  readonly seed: number;
  readonly durationMs: number;
  readonly workloads: readonly Workload[];
  /** Tools not to use even if this host has them. */
  readonly without: readonly Tool[];
  /** Names of the faults to use; undefined for all. */
  readonly only: readonly string[] | undefined;
  /** Approximate calls per second, of all clients together. */
  readonly rate: number;
  /** Longest allowed time from the healing of a round's last fault until a new write is acknowledged. */
  readonly progressMsMax: number;
  /** Whether connections are encrypted, with certificates being rotated. */
  readonly tls?: boolean;
  readonly say: (line: string) => void;
}

/** Recovery of the cluster after one round of faults. */
export interface Recovery {
  readonly atMs: number;
  /** Time until a write that started after the healing was acknowledged. */
  readonly firstMs: number;
  /** Time until every workload had received a response. */
  readonly allMs: number;
}

export interface NemesisResult {
  /** Descriptions of everything that went wrong; empty if the run passed. */
  readonly problems: readonly string[];
  readonly kinds: readonly string[];
  readonly happened: readonly InjectedFault[];
  readonly heals: readonly Recovery[];
  readonly operations: readonly Operation[];
  readonly samples: readonly Sample[];
  readonly events: number;
  readonly durationMs: number;
  /** Value of `performance.now()` at the start of the run, in ms. */
  readonly beginMs: number;
}

const PROGRESS_TIMEOUT_MS = 60_000;
const WATCHERS = 3;
/** Number of `kvorum etcd` processes. Each takes CPU time that the nodes need to recover. */
const ETCD_SERVERS = 2;
/** A run of at least this length continues until every kind of fault has occurred. */
const ALL_KINDS_MS = 5 * 60_000;
/** A fault that had no effect is injected again up to this many times. */
const REINJECTIONS_MAX = 3;
/** Low enough for a crowd of clients to exhaust their share, which is 204 connections. */
const OPEN_FILES_MAX = 400;

/**
 * Runs a cluster of real processes under load, injecting faults of every kind. The faults come in rounds, and all are
 * healed after each round. At the end, every guarantee is checked against the history of what the clients did and saw.
 */
export async function runNemesis(options: NemesisOptions): Promise<NemesisResult> {
  const { path, nodes, seed, only, tls = false } = options;
  const { kinds, has, notes } = mechanisms(options.without, tls);
  for (const note of notes) options.say(note);
  const chosen = only === undefined ? kinds : kinds.filter(({ name }) => only.includes(name));
  const nodeFlags = [
    '--limit=stateWriteTicks=50,logEntriesMax=1000,logEntriesKept=250,logSegmentBytes=262144,txnChunkBytes=200',
  ];
  const arena = await Arena.create({
    path,
    nodes,
    seed,
    has,
    fakes: true,
    tls,
    nodeFlags,
    openFilesMax: OPEN_FILES_MAX,
  });
  try {
    const { cluster } = arena;
    await Promise.all([arena.start(), cluster.etcd.start(cluster, cluster.ids.slice(0, ETCD_SERVERS))]);
    await waitUntilReady(cluster.etcd.sidecars.partsOf(cluster));
    return await new Run(options, arena, chosen).execute();
  } finally {
    await arena.close();
  }
}

class Run {
  readonly #options: NemesisOptions;
  readonly #arena: Arena;
  readonly #kinds: readonly FaultKind[];
  readonly #recorder: Recorder;
  readonly #watchers: Watchers;
  readonly #sampler: Sampler;
  readonly #beginMs = performance.now();
  readonly #happened: InjectedFault[] = [];
  readonly #heals: Recovery[] = [];
  readonly #problems: string[] = [];
  readonly #field: FaultContext;

  constructor(options: NemesisOptions, arena: Arena, kinds: readonly FaultKind[]) {
    this.#options = options;
    this.#arena = arena;
    this.#kinds = kinds;
    const { cluster, network, disks, clocks, injected, authority } = arena;
    this.#recorder = new Recorder(join(options.path, 'history.jsonl'));
    this.#watchers = new Watchers(() => cluster.endpoints, WATCHERS);
    this.#sampler = new Sampler(cluster, this.#beginMs);
    const taken = new Set<NodeId>();
    this.#field = {
      cluster,
      network,
      disks,
      clocks,
      injected,
      authority,
      watchers: this.#watchers,
      ownKeys: [],
      taken,
      join: (newcomer) => arena.join({ ...newcomer, onNamed: (id) => taken.add(id) }),
      relocate: (id) => arena.relocate(id),
      swap: (one, other) => arena.swap(one, other),
      freeAddress: () => arena.freeAddress(),
      dismiss: (id) => arena.dismiss(id),
      leader: () => this.#sampler.leader,
    };
  }

  async execute(): Promise<NemesisResult> {
    const { workloads, seed, rate, durationMs } = this.#options;
    const load = startWorkloads(workloads, {
      endpoints: () => this.#arena.cluster.endpoints,
      etcd: this.#arena.cluster.etcd.urls.map((url) => new URL(url).host),
      recorder: this.#recorder,
      seed,
      rate,
      onFailure: (error) => this.#problems.push(`a workload failed: ${String(error)}`),
    });
    await this.#progress();
    const missing = new Set(durationMs < ALL_KINDS_MS ? [] : this.#kinds);
    for (const round of schedule(this.#kinds, seed)) {
      // On a busy host, the first calls alone may take longer than a short run.
      const isFinished = this.#nowMs() > durationMs && missing.size === 0 && this.#happened.length > 0;
      if (isFinished || this.#problems.length > 0) break;
      await this.#runRound(round);
      for (const { kind } of round.faults) missing.delete(kind);
      await sleep(Math.min(round.quietMs, Math.max(0, durationMs - this.#nowMs())));
    }
    await this.#reinjectIneffective();
    await load.stop();
    const loadMs = this.#nowMs();
    const { cluster } = this.#arena;
    const { operations } = this.#recorder;
    const { ownKeys } = this.#field;
    this.#options.say(`${this.#stamp()} the calls are over; reading every node`);
    try {
      const aftermath = await readAll(cluster, operations, this.#watchers);
      await this.#arena.close();
      this.#problems.push(...checkAll({ operations, ownKeys }, aftermath, this.#watchers, this.#options.say));
    } catch (error) {
      this.#problems.push(`the nodes could not be read at the end: ${String(error)}`);
      await this.#watchers.close();
    }
    this.#sampler.stop();
    this.#problems.push(...readFailures(cluster));
    this.#checkFaults();
    await this.#recorder.close();
    return {
      problems: this.#problems,
      kinds: this.#kinds.map(({ name }) => name),
      happened: this.#happened,
      heals: this.#heals,
      operations,
      samples: this.#sampler.samples,
      events: this.#watchers.seen[0]?.reduce((sum, { events }) => sum + events.length, 0) ?? 0,
      durationMs: loadMs,
      beginMs: this.#beginMs,
    };
  }

  async #runRound(round: Round): Promise<void> {
    const say = (line: string): void => this.#options.say(`${this.#stamp()} ${line}`);
    const outcome = await runRound(round, { field: this.#field, nowMs: () => this.#nowMs(), say });
    this.#happened.push(...outcome.happened);
    this.#problems.push(...outcome.problems);
    // The run stops at the first problem, which is more informative than the lack of progress that would follow.
    if (outcome.problems.length > 0) return;
    await this.#checkRecovery();
    await this.#watchers.reconnect(round.faults.length);
  }

  /**
   * Re-injects the kinds of faults that had no effect, one at a time. In a short run each kind is injected only once or
   * twice, and another fault may have stopped the nodes that it targeted.
   */
  async #reinjectIneffective(): Promise<void> {
    for (let time = 1; time <= REINJECTIONS_MAX; time++) {
      for (const kind of this.#kinds.filter(({ name }) => this.#hadNoEffect(name))) {
        if (this.#problems.length > 0) return;
        const [round] = schedule([kind], this.#options.seed + time);
        if (round !== undefined) await this.#runRound(round);
      }
    }
  }

  /** Whether the fault was injected but never had an effect. */
  #hadNoEffect(name: string): boolean {
    const struck = this.#happened.filter(({ kind }) => kind === name);
    return struck.length > 0 && struck.every(({ fired }) => fired === 0);
  }

  /** Checks after a round that all nodes are running and that the clients make progress. */
  async #checkRecovery(): Promise<void> {
    const { cluster } = this.#arena;
    const atMs = this.#nowMs();
    try {
      const { firstMs, allMs } = await this.#progress();
      this.#heals.push({ atMs, firstMs, allMs });
      this.#options.say(
        `${this.#stamp()}   healed; first write after ${firstMs.toFixed(0)} ms, every workload after ${allMs.toFixed(0)} ms`,
      );
      if (firstMs > this.#options.progressMsMax)
        this.#problems.push(
          `no write for ${firstMs.toFixed(0)} ms after the heal at ${(atMs / 1000).toFixed(1)} s`,
        );
    } catch (error) {
      this.#problems.push(`after the heal at ${(atMs / 1000).toFixed(1)} s: ${String(error)}`);
    }
    for (const { process } of cluster.parts) {
      if (process.state === 'running') continue;
      const log = lastLines(process.logPath, 5);
      this.#problems.push(`${process.title} is ${process.state} after all was healed:\n${log}`);
    }
  }

  /**
   * Waits until a write is acknowledged and every workload has received a response. Only calls that start from now on count.
   */
  async #progress(): Promise<{ readonly firstMs: number; readonly allMs: number }> {
    const { operations } = this.#recorder;
    const sinceNs = nowNs();
    const waiting = new Set(this.#options.workloads.map(({ name }) => name));
    let firstNs: number | undefined;
    let at = operations.length;
    await waitUntil({ what: 'an answer in every workload', timeoutMs: PROGRESS_TIMEOUT_MS }, () => {
      for (; at < operations.length; at++) {
        const { op, workload, outcome, callNs, returnNs } = operations[at]!;
        if (outcome !== 'ok' || callNs < sinceNs) continue;
        if (!READS.has(op)) firstNs ??= returnNs;
        waiting.delete(workload);
      }
      return waiting.size === 0 && firstNs !== undefined ? true : undefined;
    });
    return { firstMs: ((firstNs ?? sinceNs) - sinceNs) / 1e6, allMs: (nowNs() - sinceNs) / 1e6 };
  }

  /** Reports the faults that never had an effect, since they prove nothing. */
  #checkFaults(): void {
    for (const { name } of this.#kinds) {
      if (this.#hadNoEffect(name)) this.#problems.push(`${name} was struck and never did anything`);
    }
  }

  #nowMs(): number {
    return performance.now() - this.#beginMs;
  }

  #stamp(): string {
    return `${(this.#nowMs() / 1000).toFixed(1).padStart(7)} s`;
  }
}
