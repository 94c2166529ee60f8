import type { ClientOptions } from '../../../src/client/options.ts';
import { runVirtually } from '../../support/virtual/run-virtually.ts';

/** A finite series of calls. The parts of a program run concurrently, on one client. */
export interface Part {
  /**
   * A `burst` starts all calls at once. A `pool` has `width` workers. In a `fan-out`, each call starts `width` more when
   * it ends. A `stream` starts `width` calls every 100 ms.
   */
  readonly shape: 'burst' | 'pool' | 'fan-out' | 'stream';
  readonly count: number;
  readonly width?: number;
  readonly atMs?: number;
  readonly call?:
    | 'put'
    | 'fenced put'
    | 'get'
    | 'keep-alive'
    | 'heartbeat'
    | 'report'
    | 'extend'
    | 'grant'
    | 'progress';
  readonly valueBytes?: number;
  readonly timeoutMs?: number;
  /** Gives each call an `AbortSignal.timeout`. */
  readonly signalMs?: number;
}

export interface LoadProgram {
  readonly seed: number;
  readonly latencyMs: number;
  readonly options: ClientOptions;
  readonly parts: readonly Part[];
  readonly pauses?: readonly {
    readonly of: 'application' | 'leader' | 'followers';
    readonly atMs: number;
    readonly forMs: number;
  }[];
  /** Until then, the followers refuse the application's connections. */
  readonly refusedUntilMs?: number;
  /** The nodes' minimum election timeout, with ticks of 20 ms. */
  readonly electionMs?: number;
  /** Duration of each log write. */
  readonly syncMs?: number;
  /** A period in which each log write takes `syncMs`. Unlike a pause, it keeps the leader and the connection. */
  readonly stall?: { readonly atMs: number; readonly forMs: number; readonly syncMs: number };
  /** When the application releases its lock and ends its job; by default after all parts. */
  readonly releaseAtMs?: number;
}

/** Times count from the start of the parts. */
export interface Outcome {
  readonly startMs: number;
  readonly endMs: number;
  readonly code: string;
  readonly isUnknown: boolean;
}

export interface LoadResult {
  readonly durationMs: number;
  /** For each part, in the order of completion. The code of a success is `ok`. */
  readonly outcomes: readonly (readonly Outcome[])[];
  /** What the application should have kept alive, but did not. */
  readonly lost: readonly string[];
}

/** Runs programs against three nodes on the virtual clock. Each holds a lock, a registration and a job meanwhile. */
export function runPrograms(programs: readonly LoadProgram[]): Promise<readonly LoadResult[]> {
  return runVirtually(new URL('run-programs.ts', import.meta.url), programs);
}
