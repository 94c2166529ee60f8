import { isSignal, isStep } from '../../../core/machine/features/queue/queue-requests.ts';
import type { StoredStep } from '../../../core/machine/features/queue/step-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isCausedBy } from '../job-failure.ts';
import type { StepLog } from './step-log.ts';

/** A step's failure that the handler has seen. */
export interface SeenFailure {
  readonly name: string;
  readonly parents: readonly string[];
  readonly error: unknown;
  /** Name of the error's class, if a replay could not restore it. */
  readonly unknownClass?: string;
  /** Whether the step has attempts of its own, and so has used them up. */
  readonly isFinal: boolean;
}

/** Decides which failures of steps remain part of the job's path, and which steps are retried. */
export class StepFailures {
  readonly #log: StepLog;
  readonly #isReached: (entry: StoredStep) => boolean;
  readonly #seen = new Map<string, SeenFailure>();
  /** Failures since which the handler has started no step or wait. */
  readonly #latest = new Set<SeenFailure>();

  /** @param isReached - whether this call of the handler has asked for an entry */
  constructor(log: StepLog, isReached: (entry: StoredStep) => boolean) {
    this.#log = log;
    this.#isReached = isReached;
  }

  add(failure: SeenFailure): void {
    this.#seen.set(failure.name, failure);
    this.#latest.add(failure);
  }

  /** Whether the handler has seen a failure of this step. */
  has(name: string): boolean {
    return this.#seen.has(name);
  }

  /** Notes that the handler has continued past all failures so far. */
  onContinue(): void {
    this.#latest.clear();
  }

  /** Returns the failures that have led to an error, innermost first. */
  causesOf(error: unknown): readonly SeenFailure[] {
    const found = [...this.#seen.values()].filter((each) => isCausedBy(error, each.error));
    // Unrelated steps may throw the same value, such as a string. The error is then that of the latest.
    const isSuperseded = (failure: SeenFailure, at: number): boolean =>
      !this.#latest.has(failure) &&
      found
        .slice(at + 1)
        .some((each) => each.error === failure.error && !failure.parents.includes(each.name));
    return found.filter((failure, at) => !isSuperseded(failure, at));
  }

  /**
   * Returns an error if the handler has thrown a replayed failure that it caught before, since `instanceof` no longer
   * recognizes it. Retrying that step would repeat an effect that later steps have replaced.
   */
  findDivergence(error: unknown): StoreError | undefined {
    const found = this.causesOf(error).find(
      (each) => each.unknownClass !== undefined && this.#wasPassed(each),
    );
    return found && divergenceError(found);
  }

  /** Returns a replayed failure of an unknown class, if the handler has not reached the entry that followed it before. */
  findSkipped(): { readonly failure: SeenFailure; readonly next: StoredStep } | undefined {
    for (const failure of this.#seen.values()) {
      const [next] = failure.unknownClass === undefined ? [] : this.#entriesAfter(failure);
      if (next !== undefined && failure.parents.length === 0 && !this.#isReached(next))
        return { failure, next };
    }
    return undefined;
  }

  /**
   * Withdraws the failures that have led to an error, and those that the handler has not continued past, so that their
   * steps run again.
   *
   * @param within - the step whose action has thrown the error; undefined if the handler has
   */
  async withdraw(error: unknown, within?: string): Promise<void> {
    const causes = this.causesOf(error);
    for (const failure of this.#seen.values()) {
      const { name, parents } = failure;
      // The error of another step gives no further attempt to a step that has used up its own.
      const mayBeCause = this.#latest.has(failure) && !(failure.isFinal && causes.length > 0);
      const isRetried = causes.includes(failure) || (mayBeCause && !this.#wasPassed(failure));
      if (
        isRetried &&
        (within === undefined || parents.includes(within)) &&
        this.#log.step(name)?.state === 'failed'
      )
        await this.#log.record({ name, state: 'retrying' });
    }
  }

  /** Whether an earlier attempt went further after a failure than this one. */
  #wasPassed(failure: SeenFailure): boolean {
    return this.#entriesAfter(failure).some((each) => !this.#isReached(each));
  }

  #entriesAfter({ name }: SeenFailure): readonly StoredStep[] {
    const { entries } = this.#log;
    return entries
      .slice(entries.findIndex((each) => each.name === name && isStep(each)) + 1)
      .filter(isOfHandler);
  }
}

export function divergenceError({ name, unknownClass, error }: SeenFailure): StoreError {
  const message = `the handler takes another path after the recorded error of the step ${JSON.stringify(name)}, whose class this worker does not know: pass \`errors: [${unknownClass}]\` to work()`;
  return new StoreError('BAD_REQUEST', message, { cause: error });
}

/** Whether the handler itself has asked for an entry, unlike a nested step or a signal that came before any wait. */
function isOfHandler(entry: StoredStep): boolean {
  if (isSignal(entry)) return entry.state !== 'signalled' || entry.startedWallMs !== undefined;
  return isStep(entry) && entry.parents === undefined;
}
