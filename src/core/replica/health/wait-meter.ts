/** A node's longest waits in an interval, in ms. */
export interface Waits {
  /** The wait for a log write. */
  readonly diskMs: number;
  /** The time for which the process was due to run, but did not. */
  readonly processorMs: number;
  /** The time for which the process did not respond, for any reason. */
  readonly blockedMs: number;
}

/**
 * Measures how long a node waits for its disk and for a processor. The time of its own work counts as neither, since
 * that load would follow the leadership to any node.
 */
export class WaitMeter {
  readonly #tickMs: number;
  readonly #logWritesSinceMs: number[] = [];
  #longest = noWaits();
  #tickedMs: number | undefined;
  /** Time of the log writes on the main thread since the last tick. */
  #writingMs = 0;
  /** Ticks of the state write in progress, so that a pause of the process does not count; undefined if there is none. */
  #stateTicks: number | undefined;
  /** Duration of the last log write. */
  lastWriteMs = 0;

  constructor(tickMs: number) {
    this.#tickMs = tickMs;
  }

  /** Time for which the state write in progress has been running. */
  get stateWaitMs(): number {
    return (this.#stateTicks ?? 0) * this.#tickMs;
  }

  /** @param cpuMs - CPU time that the process has used since the last tick */
  tick(nowMs: number, cpuMs: number): void {
    const lateMs = nowMs - (this.#tickedMs ?? nowMs) - this.#tickMs;
    this.#record('blocked', lateMs);
    this.#record('processor', lateMs - cpuMs - this.#writingMs);
    this.#tickedMs = nowMs;
    this.#writingMs = 0;
    if (this.#stateTicks !== undefined) this.#stateTicks++;
  }

  logWriteBegan(nowMs: number): void {
    this.#logWritesSinceMs.push(nowMs);
  }

  logWriteEnded(nowMs: number): void {
    this.lastWriteMs = nowMs - (this.#logWritesSinceMs.shift() ?? nowMs);
    this.#record('write', this.lastWriteMs);
  }

  /** Records a log write that blocked the main thread. */
  wroteLog(durationMs: number): void {
    this.lastWriteMs = durationMs;
    this.#writingMs += durationMs;
    this.#record('blockingWrite', durationMs);
  }

  stateWriteBegan(): void {
    this.#stateTicks = 0;
  }

  stateWriteEnded(): void {
    this.#stateTicks = undefined;
  }

  /** Returns the waits since the last call. Call it right after `tick`. */
  take(nowMs: number): Waits {
    this.#record('write', nowMs - (this.#logWritesSinceMs[0] ?? nowMs));
    const { write, blockingWrite, blocked, processor } = this.#longest;
    this.#longest = noWaits();
    // A blocked process learns late that a write has completed, so the blocked time does not count as a wait for the
    // disk.
    this.#logWritesSinceMs.forEach((sinceMs, at, all) => (all[at] = Math.min(nowMs, sinceMs + blocked)));
    return { diskMs: Math.max(blockingWrite, write - blocked), processorMs: processor, blockedMs: blocked };
  }

  #record(wait: keyof ReturnType<typeof noWaits>, ms: number): void {
    if (ms > this.#longest[wait]) this.#longest[wait] = ms;
  }
}

function noWaits(): Record<'write' | 'blockingWrite' | 'blocked' | 'processor', number> {
  return { write: 0, blockingWrite: 0, blocked: 0, processor: 0 };
}
