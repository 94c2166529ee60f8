import { demandOf, type PromiseNode } from './promise-node.ts';
import { Refusal } from './refusal.ts';

/** A call of `run.waitFor` in a strict run. */
export interface SignalWait {
  readonly signals: readonly string[];
  readonly promise: PromiseNode;
}

/** Decides which waits of a strict run receive signals (rule 5 of src/docs/guides/workflows.md). */
export class SignalWaits {
  /** By call number, in ascending order. */
  readonly #open = new Map<number, SignalWait>();
  /** The wait that has received the last signal of each name. */
  readonly #receivers = new Map<string, PromiseNode>();

  /** Number of waits without an outcome. */
  get size(): number {
    return this.#open.size;
  }

  add(call: number, wait: SignalWait): void {
    this.#open.set(call, wait);
  }

  /** @param signal - undefined after a timeout */
  settle(call: number, signal: string | undefined): void {
    const wait = this.#open.get(call);
    this.#open.delete(call);
    if (wait !== undefined && signal !== undefined) this.#receivers.set(signal, wait.promise);
  }

  /**
   * Returns the numbers of the open waits that the handler awaits.
   *
   * @throws Refusal if two of them wait for one signal, or one would skip a signal that the handler has never got
   */
  listening(): readonly number[] {
    const listening = [...this.#open].filter(([, { promise }]) => demandOf(promise) === 'needed');
    const names = new Set<string>();
    for (const name of listening.flatMap(([, { signals }]) => signals)) {
      if (names.has(name)) throw new Refusal(secondWaitMessage(name));
      names.add(name);
    }
    this.checkDelivered(names);
    return listening.map(([call]) => call);
  }

  /**
   * Checks that the handler has got the last signal of each name that a wait has received.
   *
   * @throws Refusal
   */
  checkDelivered(names: Iterable<string> = this.#receivers.keys()): void {
    for (const name of names) {
      const receiver = this.#receivers.get(name);
      if (receiver !== undefined && demandOf(receiver) === 'abandoned')
        throw new Refusal(
          `the signal ${JSON.stringify(name)} would be lost, since only a Promise.all that has failed or lost a race ` +
            'has received it: keep the promise of its wait, and await that again',
        );
    }
  }
}

/** Says why a handler cannot wait for a signal twice at once. */
export function secondWaitMessage(signal: string): string {
  return `an earlier wait for ${JSON.stringify(signal)} is still open: reuse its promise, or list the names in one waitFor`;
}
