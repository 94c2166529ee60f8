import type { BegunAttempt } from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { Transaction } from '../txn/transaction.ts';
import { Attempt, type AttemptHost } from './attempt.ts';
import { ConflictLane } from './conflict-lane.ts';
import type { MadeCall } from './execution.ts';
import type { WorkflowStepOptions } from './workflow-run.ts';

/** What the attempts need of their run. */
interface AttemptsHost {
  readonly channel: ClusterChannel;
  readonly retryMs: WorkflowStepOptions<never>['retryMs'];
  /** Aborted when the worker shuts down. */
  readonly closing: AbortSignal;
  readonly run: AttemptHost['run'];
  readonly makeTransaction: () => Transaction;
  readonly makeKey: (name: string, begun: BegunAttempt) => string;
  readonly onEnd: () => void;
}

const STOPPED = new StoreError('ABORTED', 'the run was stopped');

/** The attempts of one run whose start the cluster has recorded, but whose end it has not. */
export class OpenAttempts {
  readonly #host: AttemptsHost;
  readonly #all = new Set<Attempt>();
  readonly #finished = new Set<Attempt>();
  /** Serializes the retries after conflicts. It is created at the run's first conflict. */
  #lane: ConflictLane | undefined;

  constructor(host: AttemptsHost) {
    this.#host = host;
  }

  get size(): number {
    return this.#all.size;
  }

  get hasRunning(): boolean {
    return this.#all.size > this.#finished.size;
  }

  /** The attempt to report next; undefined if none has ended. */
  get firstFinished(): Attempt | undefined {
    return this.#finished.values().next().value;
  }

  /**
   * Whether an attempt's commit is likely to conflict. The handler then sees the result only after the commit, because
   * an execution that has seen an uncommitted result must be discarded and replayed.
   */
  mayConflict(attempt: Attempt): boolean {
    return this.#lane !== undefined && this.#all.size > 1 && attempt.transaction !== undefined;
  }

  /** @param action - undefined if the attempt must not start after all, because of `reason` */
  launch(
    begun: BegunAttempt,
    call: MadeCall | undefined,
    action: MadeCall['action'],
    reason: Error = STOPPED,
  ): void {
    const { channel, retryMs, closing, run, makeTransaction, makeKey, onEnd } = this.#host;
    const { record: { name = '' } = {}, options = {} } = call ?? {};
    const attempt: Attempt = new Attempt(begun, {
      channel,
      name,
      run,
      options: { ...options, retryMs: options.retryMs ?? retryMs },
      makeTransaction,
      makeKey: () => makeKey(name, begun),
      onEnd: () => {
        this.#finished.add(attempt);
        onEnd();
      },
    });
    this.#all.add(attempt);
    if (action === undefined) attempt.abort(reason);
    else if (this.#lane === undefined) attempt.start(action);
    else this.#lane.enter(attempt, () => (closing.aborted ? attempt.abort(STOPPED) : attempt.start(action)));
  }

  onReported(attempt: Attempt): void {
    attempt.onReported();
    this.#all.delete(attempt);
    this.#finished.delete(attempt);
    if (attempt.end?.kind === 'conflict') this.#lane ??= new ConflictLane();
    this.#lane?.leave(attempt);
  }

  /** Aborts the steps whose call number is at least `from`. A result that such a step still returns is recorded. */
  abortSteps(from: number): void {
    for (const attempt of this.#all)
      if (!attempt.begun.isUndo && attempt.begun.call >= from) attempt.abort(STOPPED);
  }

  /** Aborts all attempts, and does not wait for them. */
  interrupt(reason: Error): void {
    this.#lane?.close();
    for (const attempt of this.#all) attempt.interrupt(reason);
  }
}
