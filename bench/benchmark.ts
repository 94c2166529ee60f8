/** Types of the benchmarks, and of the thresholds against which their results are evaluated. */

import type { PeerName } from './targets/peers.ts';
import type { Servers, StoreTarget } from './targets/target.ts';

/** Measured values by name, such as `perSecond` or `p99Ms`. */
export type Measurements = Readonly<Record<string, number>>;

/** The subject of a comparison: a store, or the host itself. */
export interface Subject {
  readonly name: string;
  /** Subjects in different phases may have the same name. Their measurements are then reported together. */
  readonly phase?: Phase;
  /** Measures one round. */
  measure(): Promise<Measurements>;
}

/** A part of a benchmark, such as one load. Its subjects complete all rounds before the next phase begins. */
export interface Phase {
  /** Number of times that each subject is measured in a round. */
  readonly turns: number;
  /** Runs before the first round. */
  warmUp(): Promise<void>;
}

/** The threshold that one of Kvorum's measurements should meet, as the median over the rounds. */
export interface Threshold {
  readonly figure: string;
  /**
   * The subject whose measurement Kvorum's is divided by in each round; undefined evaluates Kvorum's absolute value. Of
   * several subjects, the one with the best median is used.
   */
  readonly over?: string | readonly string[];
  readonly wants: 'at least' | 'at most';
  readonly bar: number;
  /** Unit to print after the number; `×` by default, for a ratio. */
  readonly unit?: string;
}

export interface Benchmark {
  readonly name: string;
  readonly asks: string;
  readonly bars: readonly Threshold[];
  /** Default number of rounds, for a benchmark whose rounds are long or noisy. */
  readonly rounds?: number;
  /** Number of times that each subject is measured in a round; 1 by default. */
  readonly turns?: number;
  /** Whether all of its stores have `Bench.rttMs` between their nodes. Other benchmarks refuse `--rtt`. */
  readonly supportsRtt?: boolean;
  /** Prepares the subjects, which are then measured in turn. The runner stops them after the last round. */
  begin(bench: Bench): Promise<readonly Subject[]>;
}

/** Load that warms up a target. */
export interface WarmUpLoad {
  readonly kind: 'put' | 'get' | 'job' | 'workflow';
  readonly operation: (sequence: number) => Promise<void>;
  readonly inFlight: number;
  /** Whether to warm up again, for example after another load or a restart of some nodes. */
  readonly again?: boolean;
}

/** Configuration and stores that the benchmarks share. */
export interface Bench {
  /** Duration of one subject's measurement in one round, in ms. */
  readonly durationMs: number;
  /**
   * Duration of the warm-up load before each measurement, in ms. The subject was idle while the other subjects were
   * measured.
   */
  readonly warmUpMs: number;
  /** Whether everything runs only once and briefly, to test the benchmark code itself. */
  readonly isQuick: boolean;
  /** Number of keys that the loads use, unless a benchmark sets its own. */
  readonly keys: number;
  /** Round trip between the nodes of each of `stores`, in ms; 0 if they connect directly. */
  readonly rttMs: number;
  /** Whether a peer is installed and selected. */
  hasPeer(name: PeerName): boolean;
  /**
   * Returns Kvorum, and those of the named peers that are installed and selected. Each has three nodes, and one client
   * in this process. A store is started on first use and runs until the end of the whole run.
   */
  stores(peers: readonly 'etcd'[]): Promise<readonly [StoreTarget, ...StoreTarget[]]>;
  /** Starts a target that only one benchmark needs. It is stopped when that benchmark has finished or failed. */
  start<T extends Servers>(target: T): Promise<T>;
  /** Runs `action`, unless it has already run for this target under the name `what`. */
  once(target: Servers, what: string, action: () => Promise<unknown>): Promise<void>;
  /** Loads a target until it reaches its steady rate, once for each kind of load. A quick run skips this. */
  warmUp(target: Servers, load: WarmUpLoad): Promise<void>;
  /** Returns the port from which a new target searches for free ports. */
  nextPort(): number;
  note(text: string): void;
}
