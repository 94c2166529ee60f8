import { demandOf, hasLostRaceOf, type PromiseNode } from './promise-node.ts';
import { Refusal } from './refusal.ts';

/** A call of `run.waitFor` in a strict run. */
export interface SignalWait {
  readonly signals: readonly string[];
  readonly promise: PromiseNode;
  /** The turn that has made the call. */
  readonly turn: number;
}

/** Decides which waits of a strict run receive signals (rule 5 of src/docs/guides/workflows.md). */
export class SignalWaits {
  /**
   * The earlier waits that the latest turn has polled: they have lost a race that the turn has both begun and decided.
   * The turn is valid only if none of them had an outcome before it.
   */
  polled: readonly number[] = [];
  /** Describes the first undeclared race that has had an open wait behind the handler's code. */
  undeclaredRace: string | undefined;
  /** By call number. */
  readonly #open = new Map<number, SignalWait>();
  /** The open waits that the handler awaits. */
  readonly #listening = new Map<number, SignalWait>();
  /** The waits whose demand may have changed since the last review. */
  readonly #changed = new Set<number>();
  /** By signal name, the turns that have polled a wait as they made it, since a wait last could receive the signal. */
  readonly #blindPolls = new Map<string, Set<number>>();
  /** The wait that has received the last signal of each name. */
  readonly #receivers = new Map<string, PromiseNode>();

  /** Number of waits without an outcome. */
  get size(): number {
    return this.#open.size;
  }

  add(call: number, wait: SignalWait): void {
    this.#open.set(call, wait);
    this.#changed.add(call);
    wait.promise.onChange = () => this.#changed.add(call);
  }

  /** @param signal - undefined after a timeout */
  settle(call: number, signal: string | undefined): void {
    const wait = this.#open.get(call);
    this.#open.delete(call);
    this.#listening.delete(call);
    if (wait !== undefined && signal !== undefined) this.#receivers.set(signal, wait.promise);
  }

  /** Finds out what a turn has done with the open waits. Call it after each turn, in replays too. */
  review(turn: number): void {
    const polled: number[] = [];
    for (const call of this.#changed) {
      const wait = this.#open.get(call);
      if (wait === undefined) continue;
      const isNeeded = demandOf(wait.promise) === 'needed';
      const isPolled = hasLostRaceOf(wait.promise, turn);
      const isNew = wait.turn === turn;
      if (wait.promise.tally?.isRacedBehindCode === true) this.undeclaredRace ??= undeclaredRaceMessage(wait);
      if (isNeeded) this.#listening.set(call, wait);
      else this.#listening.delete(call);
      if (isPolled && !isNew) polled.push(call);
      for (const name of wait.signals) {
        if (isNeeded || (isPolled && !isNew)) this.#blindPolls.delete(name);
        else if (isPolled) this.#blindPolls.set(name, new Set(this.#blindPolls.get(name)).add(turn));
      }
    }
    this.#changed.clear();
    this.polled = polled;
  }

  /**
   * Returns the numbers of the open waits that the handler awaits, in ascending order.
   *
   * @throws Refusal if two of them wait for one signal, or one would skip a signal that the handler has never got
   */
  listening(): readonly number[] {
    const names = new Set<string>();
    for (const name of this.#listening.values().flatMap(({ signals }) => signals)) {
      if (names.has(name)) throw new Refusal(secondWaitMessage(name));
      names.add(name);
    }
    this.#checkDelivered(names);
    return [...this.#listening.keys()].sort((left, right) => left - right);
  }

  /**
   * Checks that the handler can see the signals that it polls for, and that a restart loses none.
   *
   * @throws Refusal
   */
  check({ isRestart }: { readonly isRestart: boolean }): void {
    if (isRestart) this.#checkDelivered(this.#receivers.keys());
    // After one such turn, the handler may still keep the wait, and use it again.
    for (const [name, turns] of this.#blindPolls)
      if (isRestart || turns.size > 1)
        throw new Refusal(
          `a new wait for ${JSON.stringify(name)} can never win a race against a settled promise: ` +
            `check for the signal with \`await run.waitFor(${JSON.stringify(name)}, { timeoutMs: 0 })\``,
        );
  }

  /** Checks that the handler has got the last signal of each name that a wait has received. */
  #checkDelivered(names: Iterable<string>): void {
    for (const name of names) {
      const receiver = this.#receivers.get(name);
      if (receiver !== undefined && demandOf(receiver) === 'abandoned')
        throw new Refusal(
          `the signal ${JSON.stringify(name)} would be lost, since only a failed Promise.all or the loser of a race ` +
            'has received it: keep the promise of its wait, and await that again',
        );
    }
  }
}

function undeclaredRaceMessage({ signals }: SignalWait): string {
  return (
    `an entrant of Promise.race or Promise.any has code after its wait for ${JSON.stringify(signals[0])}, which never runs if the ` +
    'entrant loses: to abandon that code, use run.race. To keep listening, write `void wait.then(…)`, and race the wait itself'
  );
}

/** Says why a handler cannot wait for a signal twice at once. */
export function secondWaitMessage(signal: string): string {
  return `an earlier wait for ${JSON.stringify(signal)} is still open: reuse its promise, or list the names in one waitFor`;
}
