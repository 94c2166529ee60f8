import type {
  AttemptReport,
  BegunAttempt,
  RunIdentity,
} from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { clearTimeout, setTimeout, performance } from '../../lib/process/node-globals.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { serialize } from '../jobs/job-shape.ts';
import { warnIfChanged } from '../stored-values.ts';
import type { Transaction } from '../txn/transaction.ts';
import { warnOfConflicts } from '../txn/warn-of-conflicts.ts';
import { Contention } from './contention.ts';
import {
  type AttemptEnd,
  CONFLICT_BACKOFF,
  countConflicts,
  reportOf,
  storedResult,
} from './run-decisions.ts';
import { findUnstoredParts, keptClassOf } from './unstored-parts.ts';
import type { StepContext, WorkflowStepOptions } from './workflow-run.ts';

/** What an attempt needs of its run. Most actions use neither a transaction nor a key, so those are made on demand. */
export interface AttemptHost {
  readonly channel: ClusterChannel;
  readonly name: string;
  readonly run: Pick<RunIdentity, 'isStrict' | 'stepsVersion'>;
  readonly options: WorkflowStepOptions<never>;
  readonly makeTransaction: () => Transaction;
  readonly makeKey: () => string;
  readonly onEnd: () => void;
}

const STEP_TIMEOUT_MS = 3_600_000;

/** One call of an action or an undo, from its start until its end is recorded. */
export class Attempt {
  readonly begun: BegunAttempt;
  readonly name: string;
  /** How the attempt has ended; undefined until then. */
  end: AttemptEnd | undefined;
  /** What the cluster records about the attempt; undefined until it has ended. */
  report: AttemptReport | undefined;
  /**
   * Set if the cluster has refused a command with both this attempt's report and the next turn. The report is then sent
   * alone, which shows whether it or the turn was the cause.
   */
  isReportedAlone = false;
  /** How long the action has run, in ms. It is set once the attempt has ended. */
  durationMs = 0;
  #startedMs: number | undefined;
  readonly #host: AttemptHost;
  readonly #abortController = new AbortController();
  #isAborted = false;
  #tx: Transaction | undefined;
  /** Records the writes of the client's other steps. It exists only if one more conflict would cause a backoff. */
  #contention: Contention | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(begun: BegunAttempt, host: AttemptHost) {
    this.begun = begun;
    this.name = host.name;
    this.#host = host;
  }

  /** The transaction that must commit together with the report; undefined if there is none. */
  get transaction(): Transaction | undefined {
    return this.end?.kind === 'done' && this.#tx?.seal() === true ? this.#tx : undefined;
  }

  /** Names the parts of the action's result that are not stored; undefined if there are none. */
  get unstored(): Uint8Array | undefined {
    return this.end?.kind === 'done' ? this.end.unstored : undefined;
  }

  /** Whether the run no longer wants the action's result. */
  get isAborted(): boolean {
    return this.#isAborted;
  }

  start(action: (step: StepContext) => unknown): void {
    const { timeoutMs = STEP_TIMEOUT_MS, attempts } = this.#host.options;
    if (countConflicts(this.begun, attempts) >= CONFLICT_BACKOFF.after)
      this.#contention = new Contention(this.#host.channel);
    this.#startedMs = performance.now();
    const onTimeout = (): void => {
      const error = new StoreError('TIMEOUT', `it took longer than ${timeoutMs} ms`);
      this.#finish({ kind: 'threw', error });
      this.#abortController.abort(error);
    };
    if (timeoutMs <= TIMER_MS_MAX) this.#timer = setTimeout(onTimeout, timeoutMs);
    void this.#call(action).then((end) => this.#finish(end));
  }

  /**
   * Aborts the action's signal. If the action returns a result nevertheless, that result is recorded. An attempt that
   * has not started ends at once.
   */
  abort(reason: Error): void {
    this.#isAborted = true;
    this.#contention?.close();
    if (this.end !== undefined) return;
    if (this.#startedMs === undefined) this.setEnd({ kind: 'unstarted', error: reason });
    else this.#abortController.abort(reason);
  }

  /** Aborts the action, and does not wait for it. */
  interrupt(error: Error): void {
    this.abort(error);
    this.#finish({ kind: 'interrupted', error });
  }

  /** Sets how the attempt has ended. It is called again if the attempt's commit has a conflict, or is refused. */
  setEnd(end: AttemptEnd): void {
    clearTimeout(this.#timer);
    this.#tx?.seal();
    this.end = end;
    this.report = reportOf(this.begun, end, this.#host.options);
    if (end.kind === 'conflict') {
      const reads = this.#tx?.reads ?? [];
      const who = `the ${this.begun.isUndo ? 'undo of the ' : ''}step ${JSON.stringify(this.name)}`;
      warnOfConflicts(who, countConflicts(this.begun, this.#host.options.attempts), reads);
      // Conflicts with this client's own steps stop once those have committed, so they need no backoff.
      if (this.report.delayMs !== undefined && this.#contention?.overlaps(reads) === true)
        this.report = { ...this.report, delayMs: 0 };
    }
    this.#host.onEnd();
  }

  /** Called once the cluster has recorded the report, and committed the transaction if there is one. */
  onReported(): void {
    this.#contention?.close();
    if (this.transaction !== undefined) Contention.onCommitted(this.#host.channel, this.transaction);
  }

  #finish(end: AttemptEnd): void {
    if (this.end !== undefined) return;
    this.durationMs = performance.now() - (this.#startedMs ?? 0);
    this.setEnd(end);
  }

  async #call(action: (step: StepContext) => unknown): Promise<AttemptEnd> {
    const { makeTransaction, makeKey, name, run } = this.#host;
    const getTransaction = (): Transaction => {
      this.#tx ??= makeTransaction();
      // An action that is still running after its timeout must not add writes.
      if (this.end !== undefined) this.#tx.seal();
      return this.#tx;
    };
    const abortController = this.#abortController;
    let result: unknown;
    try {
      result = await action({
        attempt: this.begun.attempt,
        get tx() {
          return getTransaction();
        },
        get idempotencyKey() {
          return makeKey();
        },
        get signal() {
          return abortController.signal;
        },
      });
    } catch (error) {
      // The error may result from inconsistent reads. If the values that the action has read have changed since, the
      // attempt counts as a conflict instead of a failure.
      const holds = (await this.#tx?.holds().catch(() => true)) ?? true;
      return holds ? { kind: 'threw', error } : { kind: 'conflict' };
    }
    try {
      await this.#tx?.completeWrites();
      if (this.begun.isUndo) return { kind: 'done', ...storedResult('', undefined) };
      const keepsTypes = run.stepsVersion !== undefined;
      const isKept = (part: object): boolean => keepsTypes && keptClassOf(part) !== undefined;
      const text = serialize(`the result of the step ${JSON.stringify(name)}`, result, (what) =>
        warnIfChanged(what, result, { hasSchema: false, isKept }),
      );
      return {
        kind: 'done',
        ...storedResult(text, run.isStrict && findUnstoredParts(result, text, { keepsTypes })),
      };
    } catch (error) {
      return { kind: 'refused', error };
    }
  }
}
