import { isSignal, isStep } from '../../core/machine/features/queue/queue-requests.ts';
import type { StoredStep } from '../../core/machine/features/queue/step-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isCausedBy } from './job-failure.ts';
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

  /** Notes that the handler has continued past all failures so far. */
  onContinue(): void {
    this.#latest.clear();
  }

  /** Returns the failures that have led to an error, innermost first. */
  causesOf(error: unknown): readonly SeenFailure[] {
    return [...this.#seen.values()].filter((each) => isCausedBy(error, each.error));
  }

  /**
   * Returns an error if the handler has thrown a replayed failure that it caught before, since `instanceof` no longer
   * recognizes it. Retrying that step would repeat an effect that later steps have replaced.
   */
  findDivergence(error: unknown): StoreError | undefined {
    const found = this.causesOf(error).find(
      (each) => each.unknownClass !== undefined && this.#wasPassed(each),
    );
    if (found === undefined) return undefined;
    const message = `the handler no longer catches the recorded error of the step ${JSON.stringify(found.name)}, whose class this worker does not know: pass \`errors: [${found.unknownClass}]\` to work()`;
    return new StoreError('BAD_REQUEST', message, { cause: error });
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
      const isRetried = causes.includes(failure) || (this.#latest.has(failure) && !this.#wasPassed(failure));
      if (
        isRetried &&
        (within === undefined || parents.includes(within)) &&
        this.#log.step(name)?.state === 'failed'
      )
        await this.#log.record({ name, state: 'retrying' });
    }
  }

  /** Whether an earlier attempt went further after a failure than this one. */
  #wasPassed({ name }: SeenFailure): boolean {
    const { entries } = this.#log;
    const later = entries.slice(entries.findIndex((each) => each.name === name && isStep(each)) + 1);
    return later.some((each) => isOfHandler(each) && !this.#isReached(each));
  }
}

/** Whether the handler itself has asked for an entry, unlike a nested step or a signal that came before any wait. */
function isOfHandler(entry: StoredStep): boolean {
  if (isSignal(entry)) return entry.state !== 'signalled' || entry.startedWallMs !== undefined;
  return isStep(entry) && entry.parents === undefined;
}
