import type { VirtualClock } from './virtual-clock.ts';

/** A timer, socket or listener that a process has open. */
export interface Handle {
  describe(): string;
  /** Does what the kernel does with the handle when its process dies. */
  onExit?(options: KillOptions): void;
}

export interface KillOptions {
  /** Whether the host loses power, so that its peers get no reset. */
  readonly isSilent?: boolean;
}

type Phase = 'timers' | 'poll';

/**
 * A simulated process, which can pause or die. Timers and sockets belong to the process whose code creates them.
 *
 * Never await a promise that another process settles, since the continuation would run as that process. Use `call`.
 */
export class VirtualProcess {
  /** The process whose event is being handled. */
  static current: VirtualProcess;

  readonly host: string;
  readonly clock: VirtualClock;
  /** The process's `Math.random`. */
  readonly random: () => number;
  readonly handles: Set<Handle> = new Set();
  /** Events that became due during a pause; undefined while the process runs. */
  #overdue: Record<Phase, (() => void)[]> | undefined;
  #resumedMs = 0;
  #isDead = false;

  constructor(host: string, clock: VirtualClock, random: () => number) {
    this.host = host;
    this.clock = clock;
    this.random = random;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  /** Whether the process is paused, or has yet to handle what became due meanwhile. */
  get isPaused(): boolean {
    return this.#overdue !== undefined || this.#resumedMs === this.clock.nowMs;
  }

  /** When the last pause ended. */
  get resumedMs(): number {
    return this.#resumedMs;
  }

  /** Runs an action in this process, unless it has died by then. */
  run(action: () => unknown, delayMs = 0, phase: Phase = 'poll'): void {
    this.clock.schedule(delayMs, () => this.#handle(action, phase));
  }

  /** Runs an action in this process, and settles in the calling one. */
  call<T>(action: () => T | Promise<T>): Promise<T> {
    const caller = VirtualProcess.current;
    return new Promise((resolve, reject) =>
      this.run(async () => {
        try {
          const result = await action();
          caller.run(() => resolve(result));
        } catch (error) {
          caller.run(() => reject(error));
        }
      }),
    );
  }

  pause(): void {
    this.#overdue ??= { timers: [], poll: [] };
  }

  /** Like Node.js, runs the overdue timers before it reads the sockets. */
  resume(): void {
    const overdue = this.#overdue;
    if (overdue === undefined) return;
    this.#overdue = undefined;
    this.#resumedMs = this.clock.nowMs;
    for (const phase of ['timers', 'poll'] as const)
      for (const action of overdue[phase]) this.run(action, 0, phase);
  }

  kill(options: KillOptions = {}): void {
    this.#isDead = true;
    for (const handle of this.handles) handle.onExit?.(options);
    this.handles.clear();
  }

  #handle(action: () => unknown, phase: Phase): void {
    if (this.#isDead) return;
    VirtualProcess.current = this;
    if (this.#overdue === undefined) action();
    else this.#overdue[phase].push(action);
  }
}

/** Waits in the current process, without a timer that would count among its handles. */
export function idle(delayMs: number): Promise<void> {
  return new Promise((resolve) => VirtualProcess.current.run(resolve, delayMs));
}

/** Resolves to whether the work has completed within this time. */
export function completesWithin(limitMs: number, work: Promise<unknown>): Promise<boolean> {
  return Promise.race([work.then(() => true), idle(limitMs).then(() => false)]);
}
