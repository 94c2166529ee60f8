import { TTL_MAX_MS } from '../../core/machine/store/keys/kv-limits.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { toBinary } from '../bytes.ts';
import { onAbort } from '../calls/on-abort.ts';
import { refuseUnknownOptions } from '../calls/option-names.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { QueueMessage } from '../queue/queue-message.ts';
import type { Stored } from '../stored-values.ts';
import type { Operation } from '../txn/operations.ts';
import type { Transaction } from '../txn/transact.ts';
import { Txn } from '../txn/txn.ts';
import { Workflow } from './workflow.ts';

/** Visibility timeout in ms: a job is redelivered if its worker does not renew it within this time. */
export const JOB_VISIBILITY_TIMEOUT_MS = 30_000;

/** A transaction that writes a short-lived marker key, which shows that a job will still produce a result. */
export type ResultNotice = Txn<readonly Operation<unknown>[]>;

/**
 * What `JobRun.execute` throws when the job has begun to wait for a signal.
 *
 * @internal
 */
export const SUSPENDED: StoreError = new StoreError('ABORTED', 'the job waits for a signal');

/** Options of a durable step. */
export interface StepOptions<Result> {
  /** Compensates the step if the job gives up. The writes of `tx` commit exactly once. */
  readonly undo?: (result: Result, tx: Transaction) => unknown;
}

/** One attempt at a job. */
export class JobRun {
  /** Id of the job, as returned by `send`. */
  readonly id: number;
  /** Attempt number, starting at 1. */
  readonly attempt: number;
  /** Time for which the job was scheduled. The job may start later if no worker is free, or after an outage. */
  readonly dueAt: Date;
  /** The last value that the previous attempt reported with `progress`. */
  readonly lastProgress: string | undefined;
  /**
   * The raw payload, for handlers written in other languages.
   *
   * @internal
   */
  readonly body: Uint8Array;
  readonly #message: QueueMessage;
  readonly #notice: ResultNotice | undefined;
  readonly #over = new AbortController();
  readonly #channel: ClusterChannel;
  readonly #job: string;
  #isAcknowledged = false;
  /** Created on first use, so that other jobs do not pay for it. */
  #workflow: Workflow | undefined;
  #suspend: (reason: StoreError) => void = () => undefined;

  /**
   * @internal
   * @param notice - undefined if the job produces no result
   */
  constructor(channel: ClusterChannel, job: string, message: QueueMessage, notice: ResultNotice | undefined) {
    this.#channel = channel;
    this.#job = job;
    this.id = message.id;
    this.attempt = message.attempt;
    this.dueAt = message.dueAt ?? message.sentAt;
    this.lastProgress = message.progress;
    this.body = message.body;
    this.#message = message;
    this.#notice = notice;
  }

  /**
   * Aborted when the job should stop: it has timed out, another worker has taken it over, or this process is shutting
   * down. Pass it to everything that the job waits for.
   */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /**
   * An operation that acknowledges the job in the same transaction as its effects. The transaction is rejected if
   * another worker has taken over the job, so the effects happen exactly once.
   */
  get acknowledgement(): Operation<unknown> {
    this.#isAcknowledged = true;
    const { acknowledgement } = this.#message;
    return this.#notice === undefined
      ? acknowledgement
      : new Txn(this.#channel, [], [acknowledgement, this.#notice], []);
  }

  /** Reports the job's progress, which is shown to operators and passed to the next attempt. */
  async progress(done: string | number): Promise<void> {
    await this.#extend({ progress: String(done) });
  }

  /**
   * Runs a durable step: calls `action` and records its result, which later attempts get without calling it again. The
   * writes of `tx` commit together with that record, exactly once. Other effects are repeated if the worker dies before.
   *
   * @param name - identifies the step within its job
   */
  async step<Result>(
    name: string,
    action: (tx: Transaction) => Result | Promise<Result>,
    options: StepOptions<Stored<Result>> = {},
  ): Promise<Stored<Result>> {
    refuseUnknownOptions(options, { call: 'step()', known: { undo: true } });
    return this.#steps().step(name, action as (tx: Transaction) => Stored<Result>, options.undo);
  }

  /**
   * Waits for a signal, and resolves to its data; undefined after the timeout. The job holds no worker in the meantime:
   * the handler stops here, and runs again from its start when the wait is over.
   */
  async waitFor<Data = unknown>(
    name: string,
    options: { readonly timeoutMs: number },
  ): Promise<Data | undefined> {
    const { timeoutMs } = Object(options) as typeof options;
    if (!(timeoutMs >= 0 && timeoutMs <= TTL_MAX_MS))
      throw new StoreError(
        'BAD_REQUEST',
        `waitFor() needs \`timeoutMs\` from 0 to ${TTL_MAX_MS}, not ${timeoutMs}`,
      );
    return (await this.#steps().waitFor(name, Math.ceil(timeoutMs))) as Data | undefined;
  }

  /**
   * Gives the job up, and returns an error to throw. Once the handler has ended, even without throwing it, the job undoes
   * its completed steps, last step first, and ends without a retry.
   */
  giveUp(reason: string): Error {
    return this.#steps().giveUp(reason);
  }

  /**
   * Calls the handler, and then undoes the job's steps if it gives up.
   *
   * @throws SUSPENDED, a `GiveUp` once the steps are undone, or the error of a failed attempt
   * @internal
   */
  execute<Result>(handler: () => Result | Promise<Result>): Promise<Result> {
    // The job may have given up in an earlier attempt.
    if (this.#message.hasSteps) this.#steps();
    return new Promise((resolve, reject) => {
      this.#suspend = reject;
      void new Promise<Result>((called) => called(handler())).then(
        (result) => resolve(this.#workflow?.finish({ result }) ?? result),
        (error: unknown) => resolve(this.#workflow?.finish<Result>({ error }) ?? Promise.reject(error)),
      );
    });
  }

  #steps(): Workflow {
    const { id, receipt } = this.#message;
    return (this.#workflow ??= new Workflow({
      channel: this.#channel,
      delivery: { queue: toBinary(this.#job), id, receipt },
      signal: this.signal,
      fail: (error) => this.#over.abort(error),
      suspend: () => this.#suspend(SUSPENDED),
    }));
  }

  /**
   * Whether the handler has read `acknowledgement`. The handler may not have committed that operation.
   *
   * @internal
   */
  get isAcknowledged(): boolean {
    return this.#isAcknowledged;
  }

  /**
   * Extends the job's visibility timeout.
   *
   * @internal
   */
  async renew(): Promise<void> {
    // Ignores a failed renewal: while the cluster is unavailable, no other worker can get the job, so work continues.
    await this.#extend({}).catch(() => undefined);
  }

  async #extend(options: { readonly progress?: string }): Promise<void> {
    if (await this.#message.extend(JOB_VISIBILITY_TIMEOUT_MS, options)) return;
    if (this.#isAcknowledged) await this.#notice?.commit();
    // If the job was lost before its wait, the wait is refused too.
    else if (this.#workflow?.mayBeSuspended !== true) this.end(takenOverError());
  }

  /** @internal */
  end(reason: StoreError): void {
    this.#over.abort(reason);
  }

  /**
   * Waits for the work, but only until the signal is aborted, since some handlers ignore the signal.
   *
   * @internal
   */
  untilAborted<Result>(work: Promise<Result>): Promise<Result> {
    const { signal } = this;
    return new Promise((resolve, reject) => {
      const unlisten = onAbort(signal, () => reject(signal.reason));
      void work.then(resolve, reject).then(unlisten);
    });
  }
}

function takenOverError(): StoreError {
  return new StoreError(
    'LOCK_GONE',
    'another worker took over this job, because this one sent no heartbeat for too long',
    {
      advice: 'Do not block the event loop. Move long computations to a worker thread.',
    },
  );
}
