/**
 * Steps in jobs (`JobRun.step`). This directory is frozen: released handlers keep working, and it gets no new features.
 * `defineWorkflow` in src/client/workflows replaces it. Its known hazards are in src/docs/guides/steps-in-jobs.md.
 */

import { needsUndo } from '../../../core/machine/features/queue/queue-requests.ts';
import type { StoredStep } from '../../../core/machine/features/queue/step-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { bytesText, toValue } from '../../bytes.ts';
import { RetryAfter } from '../../queue/retry-after.ts';
import { isCausedBy } from '../job-failure.ts';
import { toStepName } from '../job-signal.ts';
import { Replay, type ReplayContext, type ReplayEnd, valueOf } from './replay.ts';
import { type Attempt, type CommitFailure, StepLog } from './step-log.ts';
import { STEP_IN_UNDO } from './step-options.ts';
import { GiveUp, type WorkerContext } from './step-runner.ts';
import { StepScope } from './step-scope.ts';

/** Ends an attempt because the job has begun to wait for a signal. */
export const SUSPENDED: StoreError = new StoreError('ABORTED', 'the job waits for a signal');
/** Ends an attempt between two steps. The job returns to the queue without using an attempt. */
export const HANDED_OVER: StoreError = new StoreError('ABORTED', 'the job continues in another delivery');

/** What a workflow knows about the error that has ended its attempt. */
export interface FailureDetails {
  readonly step?: string | undefined;
  /** Whether the job is dead-lettered at once. */
  readonly isFinal?: boolean;
  /** Set if a step has an attempt of its own left: the delay until then. */
  readonly backoffMs?: number;
}

/** The durable steps of one attempt. Each attempt calls the handler from its start, and undoes the steps if it gives up. */
export class Workflow {
  failure: FailureDetails = {};
  /** The current call of the handler. */
  replay: Replay;
  readonly #context: ReplayContext;
  readonly #log: StepLog;
  #giveUp: GiveUp | undefined;
  #begun: Promise<void> | undefined;

  /** @param findDefaults - returns the defaults in the job's input, serialized */
  constructor(context: Attempt & WorkerContext, findDefaults: () => string | undefined) {
    this.#log = new StepLog(context);
    this.#context = {
      ...context,
      log: this.#log,
      undos: new Map(),
      begin: () => (this.#begun ??= this.#recordDefaults(findDefaults)),
      giveUp: () => this.#giveUp,
    };
    this.replay = new Replay(this.#context, { isSearch: false });
  }

  /** The recorded defaults of the job's input, serialized. */
  get defaults(): string | undefined {
    const { value } = this.#log.find('input') ?? {};
    return value && bytesText(value);
  }

  /** Reads what earlier attempts have recorded. */
  async load(): Promise<void> {
    await this.#log.load();
    const { name } = this.#log.find('gave-up') ?? {};
    if (name !== undefined) this.giveUp(name);
  }

  /** See `JobRun.giveUp`. */
  giveUp(reason: string): GiveUp {
    return (this.#giveUp ??= new GiveUp(reason));
  }

  /**
   * Follows a call of the handler, and resolves to its result.
   *
   * @param callAgain - calls the handler once more, to find compensations that the first call has not reached
   * @throws SUSPENDED, HANDED_OVER, a `GiveUp` once all steps are undone, or the error of a failed attempt
   */
  async follow(call: Promise<unknown>, callAgain: () => Promise<unknown>): Promise<unknown> {
    const end = await this.replay.follow(call);
    if (end.kind === 'waiting') throw SUSPENDED;
    this.#context.signal.throwIfAborted();
    if (end.kind === 'diverged') throw await this.#explain(end);
    if (this.#giveUp !== undefined) throw await this.#compensate(this.#giveUp, end, callAgain);
    if (end.kind === 'handover' || this.#log.isCancelled) throw HANDED_OVER;
    if ('result' in end) return end.result;
    throw await this.#explain(end);
  }

  /** Notes where the attempt has failed and what follows. Returns the error to report. */
  async #explain(end: Extract<ReplayEnd, { readonly error: unknown }>): Promise<unknown> {
    const { error } = end;
    if (end.kind !== 'ended') {
      this.failure = {
        step: end.step,
        ...(end.kind === 'backoff' ? { backoffMs: end.delayMs } : { isFinal: true }),
      };
      return error;
    }
    const { failures } = this.replay;
    const causes = failures.causesOf(error);
    const divergence = failures.findDivergence(error);
    this.failure = {
      step: causes[0]?.name,
      isFinal: divergence !== undefined || causes.some(({ isFinal }) => isFinal),
    };
    if (divergence === undefined) await failures.withdraw(error);
    return divergence ?? error;
  }

  /** Records the decision first, so that a later attempt continues to undo even if its handler would decide otherwise. */
  async #compensate(giveUp: GiveUp, end: ReplayEnd, callAgain: () => Promise<unknown>): Promise<unknown> {
    const { undos, closing } = this.#context;
    if (this.#log.find('gave-up') === undefined)
      await this.#log.record({ name: toStepName(giveUp.message) || 'no reason', state: 'gave-up' });
    if (this.#log.entries.some((each) => needsUndo(each) && !undos.has(each.name))) {
      this.replay = new Replay(this.#context, { isSearch: true });
      await this.replay.follow(callAgain());
    }
    // A deployment may have added an `undo` to a step that has completed without one.
    const open = this.#log.entries
      .filter((each) => needsUndo(each) || (each.state === 'done' && undos.has(each.name)))
      .toReversed();
    const failed = new Map<string, unknown>();
    for (const step of open) {
      if (closing.aborted) return HANDED_OVER;
      const failure = await this.#undo(step);
      if (failure?.error instanceof RetryAfter) return failure.error;
      if (failure !== undefined) failed.set(step.name, failure.error);
    }
    const unreached = open.map(({ name }) => name).filter((name) => !undos.has(name));
    const thrown = end.kind === 'ended' && 'error' in end ? end.error : giveUp;
    const [[step, cause] = [unreached[0], thrown]] = failed;
    if (step === undefined) return giveUp;
    // Only a deployment can supply a missing compensation, unless an error has kept the handler from reaching it.
    const isFinal =
      failed.size === 0
        ? isCausedBy(thrown, giveUp)
        : [...failed.values()].every((each) => isCausedBy(each, STEP_IN_UNDO));
    this.failure = { step, isFinal };
    const problems = [
      ...(failed.size > 0 ? [`${stepsText([...failed.keys()])} could not be undone`] : []),
      ...(unreached.length > 0
        ? [`${stepsText(unreached)} cannot be undone, since the handler no longer reaches its \`undo\``]
        : []),
    ];
    return new Error(problems.join(', and '), { cause });
  }

  /** Runs a step's compensation if it is known. The scope lets the replay refuse the steps that it starts. */
  async #undo(step: StoredStep): Promise<CommitFailure | undefined> {
    const { name } = step;
    const undo = this.#context.undos.get(name);
    if (undo === undefined) return undefined;
    return this.#log.run({ name, state: 'undone' }, async (tx) => {
      const call = { name, action: () => undo(valueOf(step), tx) };
      await new StepScope(this.#context, name, undefined).call(call, tx, 1, this.#context.signal);
    });
  }

  async #recordDefaults(findDefaults: () => string | undefined): Promise<void> {
    const text = this.defaults === undefined ? findDefaults() : undefined;
    if (text !== undefined) await this.#log.record({ name: 'input', state: 'input', value: toValue(text) });
  }
}

function stepsText(names: readonly string[]): string {
  return `the ${names.length === 1 ? 'step' : 'steps'} ${names.map((name) => JSON.stringify(name)).join(', ')}`;
}
