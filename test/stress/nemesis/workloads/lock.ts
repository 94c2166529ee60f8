import { type ChildProcess, fork } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type ErrorCode, type Outcome, StoreError } from '../../../../src/lib/base/errors.ts';
import type { CallResult } from '../history.ts';
import type { WorkloadClient, Workload } from './workload.ts';

/** Asks a lock holder to increment the counter at a key. */
export interface ToHolder {
  readonly key: string;
}

export type FromHolder =
  /** The holder has acquired the lock and read the counter. */
  | { readonly kind: 'read' }
  | { readonly kind: 'raised'; readonly count: number }
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly outcome: Outcome };

/** What happens to a holder while it holds the lock. */
type HolderFault = 'lives' | 'is paused' | 'is killed';

const PROGRAM: string = fileURLToPath(new URL('lock-holder.ts', import.meta.url));
const LOCKS = 2;
/** Longer than it takes an unresponsive holder's lock to expire, even if the leader's clock runs much too slowly. */
const PAUSE_MS = 4_000;

/**
 * Processes increment the same few counters, each under a lock. Some are killed, or paused for so long that another
 * process acquires the lock. The fencing token must cause the write of a process that resumes too late to be rejected.
 */
export function lockWorkload(seats: number): Workload {
  return {
    name: 'lock',
    seats,
    async run(seat: WorkloadClient): Promise<void> {
      while (!seat.stopped) {
        using holder = new Holder(seat);
        while (!seat.stopped && holder.isAlive) {
          const key = `lock/${seat.random.integer(1, LOCKS)}`;
          const fate = drawHolderFault(seat);
          await seat.call({ op: 'raise', key, how: fate }, () => holder.increment(key, fate));
          await seat.pause();
        }
      }
    },
  };
}

function drawHolderFault({ random }: WorkloadClient): HolderFault {
  if (random.chance(0.05)) return 'is paused';
  return random.chance(0.02) ? 'is killed' : 'lives';
}

class Holder implements Disposable {
  readonly #process: ChildProcess;
  readonly #onExit = (): void => void this.#process.kill('SIGKILL');
  /** A holder may finish its increment before the kill arrives, and its exit is reported later. Sending to it would fail. */
  #isKilled = false;

  constructor({ name, endpoints }: WorkloadClient) {
    this.#process = fork(PROGRAM, [name, ...endpoints()]);
    process.on('exit', this.#onExit);
  }

  get isAlive(): boolean {
    return !this.#isKilled && this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** Has the process increment the counter at a key. Resolves to the new value. */
  increment(key: string, fate: HolderFault): Promise<CallResult> {
    const child = this.#process;
    return new Promise((resolve, reject) => {
      const settle = (act: () => void): void => {
        child.off('message', hear).off('exit', end);
        act();
      };
      const end = (): void =>
        settle(() => reject(new StoreError('UNREACHABLE', 'the process has ended', { outcome: 'unknown' })));
      const hear = (message: FromHolder): void => {
        if (message.kind === 'read') void this.#inject(fate);
        else if (message.kind === 'raised') settle(() => resolve({ output: message.count }));
        else settle(() => reject(new StoreError(message.code, 'see the code', { outcome: message.outcome })));
      };
      child.on('message', hear).on('exit', end);
      child.send({ key } satisfies ToHolder);
    });
  }

  async #inject(fate: HolderFault): Promise<void> {
    if (fate === 'is killed') {
      this.#isKilled = true;
      this.#process.kill('SIGKILL');
    }
    if (fate !== 'is paused') return;
    this.#process.kill('SIGSTOP');
    await sleep(PAUSE_MS);
    this.#process.kill('SIGCONT');
  }

  [Symbol.dispose](): void {
    this.#process.kill('SIGKILL');
    process.off('exit', this.#onExit);
  }
}
