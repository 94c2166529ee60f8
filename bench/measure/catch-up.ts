import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '../../src/lib/base/flavor.ts';
import type { KvorumTarget } from '../targets/kvorum.ts';
import { runLoad } from './closed-load.ts';
import { fillState, keysIn, type LargeState, stateKey } from './large-state.ts';
import { type PacedResult, runPaced } from './paced-load.ts';
import { replaceFollower } from './replace-follower.ts';
import { scattered } from './scattered.ts';
import { usageOf } from './usage.ts';

const MIB = 1024 * 1024;
const POLL_MS = 250;
const SETTLE_MS = 15_000;
const CATCH_UP_MAX_MS = 900_000;
const PUT_BYTES = 1024;

/** The inherited `LargeState` describes the state that the new node receives. */
export interface CatchUpOptions extends LargeState {
  /** Puts per second during the measurement. */
  readonly perSecond: number;
  /** Duration of the baseline measurement before the node is replaced, in ms. */
  readonly quietMs: number;
  /** Delay after the state has been written, in ms. */
  readonly settleMs?: number;
}

/** The puts during one phase, its duration, and the peak memory of each node. */
export interface Phase {
  readonly puts: PacedResult;
  readonly seconds: number;
  readonly rssMib: Readonly<Record<NodeId, number>>;
}

export interface CatchUpResult {
  readonly quiet: Phase;
  readonly busy: Phase;
  /** p99 of the puts while the new node caught up, divided by the p99 before that. */
  readonly ratio: number;
  readonly mbPerSecond: number;
  /** Whether the new node received a snapshot instead of the log. */
  readonly installed: boolean;
  /** Time from when the new node was running until it had installed the snapshot. */
  readonly installSeconds: number;
}

/**
 * Measures the impact on a cluster when a node starts with an empty disk, and how long the node takes to catch up.
 * Three nodes hold a large state. One of them is lost permanently, and a new node replaces it.
 */
export class CatchUpMeasurement {
  readonly #target: KvorumTarget;
  readonly #options: CatchUpOptions;
  readonly #keys: number;

  constructor(target: KvorumTarget, options: CatchUpOptions) {
    this.#target = target;
    this.#options = options;
    this.#keys = keysIn(options);
  }

  /** Writes the state, then waits until the nodes have settled. Returns the duration of the writes, in seconds. */
  async fill(): Promise<number> {
    const { settleMs = SETTLE_MS } = this.#options;
    const seconds = await fillState(this.#target, this.#options);
    await sleep(settleMs);
    return seconds;
  }

  async measure(): Promise<CatchUpResult> {
    await runLoad(this.#put, { inFlight: 4, warmUpMs: 1000, durationMs: 2000 });
    const untilMs = performance.now() + this.#options.quietMs;
    const quiet = await this.#phase(() => Promise.resolve(performance.now() >= untilMs));
    const {
      installed,
      installSeconds,
      result: busy,
    } = await replaceFollower(this.#target, (isDone) => this.#phase(isDone));
    const ratio = busy.puts.p99Ms / quiet.puts.p99Ms;
    return { quiet, busy, ratio, mbPerSecond: this.#mbPerSecond(busy.seconds), installed, installSeconds };
  }

  /** Replaces a node while no client sends requests, and measures how fast the new one catches up. */
  async measureWithoutLoad(): Promise<{ readonly mbPerSecond: number; readonly snapshots: number }> {
    const { installed, result: seconds } = await replaceFollower(this.#target, async (isDone) => {
      const startMs = performance.now();
      while (!(await isDone())) await sleep(POLL_MS);
      return (performance.now() - startMs) / 1000;
    });
    return { mbPerSecond: this.#mbPerSecond(seconds), snapshots: installed ? 1 : 0 };
  }

  #mbPerSecond(seconds: number): number {
    return (this.#options.stateMib * MIB) / 1e6 / seconds;
  }

  readonly #put = (sequence: number): Promise<void> =>
    this.#target.put(stateKey(scattered(sequence, this.#keys)), new Uint8Array(PUT_BYTES).fill(sequence));

  /** Puts keys at the fixed rate until `isDone` returns true. */
  async #phase(isDone: () => Promise<boolean>): Promise<Phase> {
    const startMs = performance.now();
    const rssMib: Record<NodeId, number> = {};
    let over = false;
    const puts = runPaced(this.#put, this.#options.perSecond, () => over);
    try {
      while (!(await isDone())) {
        if (performance.now() - startMs > CATCH_UP_MAX_MS)
          throw new Error('the new node did not catch up in time');
        for (const id of this.#target.cluster.living) rssMib[id] = Math.max(rssMib[id] ?? 0, this.#rssOf(id));
        await sleep(POLL_MS);
      }
    } finally {
      over = true;
    }
    const seconds = (performance.now() - startMs) / 1000;
    return { puts: await puts, seconds, rssMib };
  }

  /** Returns the current resident memory of a node's process, in MiB. */
  #rssOf(id: NodeId): number {
    const pid = this.#target.pidOf(id);
    return Math.round((pid === undefined ? undefined : usageOf([pid]))?.rssMib ?? 0);
  }
}
