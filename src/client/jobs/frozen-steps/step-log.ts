import { STEP_BYTES_MAX, STEPS_MAX } from '../../../core/machine/features/queue/queue-limits.ts';
import {
  isSignal,
  isStep,
  QUEUE_REQUESTS,
  QUEUES,
} from '../../../core/machine/features/queue/queue-requests.ts';
import type { QueueReceipt, QueueResult } from '../../../core/machine/features/queue/queue-types.ts';
import type {
  RecordStep,
  StoredStep,
  WaitForSignal,
} from '../../../core/machine/features/queue/step-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { performance } from '../../../lib/process/node-globals.ts';
import { toValue } from '../../bytes.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../../machine-client.ts';
import type { CallOptions } from '../../options.ts';
import { op } from '../../txn/operations.ts';
import { type Transaction, transact } from '../../txn/transact.ts';
import { serialize } from '../job-shape.ts';
import { stepsFullError } from '../job-signal.ts';

/** The attempt that a workflow runs in. */
export interface Attempt {
  readonly channel: ClusterChannel;
  readonly delivery: QueueReceipt;
  readonly signal: AbortSignal;
  /** Whether the cluster stores failures, and other details of steps. Before version 14, only the attempt knows them. */
  readonly hasRunRecords: boolean;
  /** Fails the attempt, whatever the handler does next. */
  readonly fail: (error: unknown) => void;
}

export type Entry = Omit<RecordStep, 'kind' | keyof QueueReceipt>;

export type WaitOptions = Pick<WaitForSignal, 'isDate'>;

/** Why an entry was not committed. */
export interface CommitFailure {
  readonly error: unknown;
  /** `action`: it has thrown. `writes`: they were refused. `record`: the entry cannot be stored, now or in a later attempt. */
  readonly of: 'action' | 'writes' | 'record';
}

/** The recorded steps and signals of a job, as one attempt reads and extends them. */
export class StepLog {
  /** The outcomes of steps are in the order in which they were committed. */
  entries: readonly StoredStep[] = [];
  /** Whether the cluster has reported that the job is cancelled. */
  isCancelled = false;
  readonly #attempt: Attempt;
  readonly #options: CallOptions;
  readonly #machine;
  /** Steps that have started, and have no entry yet. */
  readonly #reserved = new Set<string>();
  /** Resolves when the latest commit is over. Commits take turns, so that the cluster records the order that the handler sees. */
  #lastCommit: Promise<void> = Promise.resolve();

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
    this.#options = { timeoutMs: Infinity, signal: attempt.signal };
    this.#machine = builtInMachineClient(attempt.channel, QUEUE_REQUESTS);
  }

  async load(): Promise<void> {
    const { queue, id } = this.#attempt.delivery;
    const { result } = await this.#machine.query({ kind: 'steps', queue, id }, this.#options);
    this.entries = expectKind(result, 'steps').steps;
  }

  step(name: string): StoredStep | undefined {
    return this.entries.find((each) => each.name === name && isStep(each));
  }

  signal(name: string): StoredStep | undefined {
    return this.entries.find((each) => each.name === name && isSignal(each));
  }

  find(state: 'gave-up' | 'input'): StoredStep | undefined {
    return this.entries.find((each) => each.state === state);
  }

  /** Reserves the entry of a new step. Returns false if the job has none left. */
  reserve(name: string): boolean {
    if (this.entries.length + this.#reserved.size < STEPS_MAX) this.#reserved.add(name);
    return this.#reserved.has(name);
  }

  /** Removes a failure that only this attempt knows, so that its step can run again. Returns whether there was one. */
  forgetFailure(name: string): boolean {
    const known = this.step(name);
    if (known?.state === 'failed') this.entries = this.entries.filter((each) => each !== known);
    return known?.state === 'failed';
  }

  /** Returns the outcome of a wait. If its state is `waiting`, the job has returned to the queue. */
  async wait(name: string, timeoutMs: number, options: WaitOptions): Promise<StoredStep> {
    const command = { kind: 'wait', ...this.#attempt.delivery, name, timeoutMs, ...options } as const;
    const reply = expectKind(
      (await this.#machine.command(command, this.#options)).result,
      'waited',
      'refused',
    );
    if (reply.kind === 'refused') throw reply.reason === 'steps-full' ? stepsFullError() : lostJobError();
    this.entries = [...this.entries.filter((each) => each !== this.signal(name)), reply.step];
    return reply.step;
  }

  /** Records an entry without an action. Returns the error if it can never be stored. */
  async record(entry: Entry): Promise<CommitFailure | undefined> {
    if (!this.#attempt.hasRunRecords && entry.state !== 'gave-up') {
      this.#add(entry);
      return undefined;
    }
    const failure = await this.#commit(async () => entry);
    if (failure === undefined || failure.of === 'record') return failure;
    throw this.#abort(failure.error);
  }

  /**
   * Runs an action, and commits its writes together with the entry and the action's result.
   *
   * @throws the reason of the attempt's signal, if the job is lost or the outcome of the commit is unknown
   */
  async run(entry: Entry, action: (tx: Transaction) => unknown): Promise<CommitFailure | undefined> {
    return this.#commit(async (tx, acted) => {
      const startMs = performance.now();
      const result = await action(tx);
      await tx.completeWrites();
      acted();
      const value = toValue(serialize(`the result of the step ${JSON.stringify(entry.name)}`, result));
      if (value.length > STEP_BYTES_MAX) throw stepsFullError();
      return { ...entry, value, tookMs: Math.round(performance.now() - startMs) };
    });
  }

  async #commit(
    prepare: (tx: Transaction, acted: () => void) => Promise<Entry>,
  ): Promise<CommitFailure | undefined> {
    const { channel, delivery, signal, hasRunRecords } = this.#attempt;
    let of = 'action' as CommitFailure['of'];
    let release: (() => void) | undefined;
    const body = async (tx: Transaction): Promise<Entry> => {
      release?.();
      of = 'action';
      signal.throwIfAborted();
      const entry = await prepare(tx, () => (of = 'record'));
      of = 'writes';
      release = await this.#takeTurn();
      const { name, state, value, hasUndo } = entry;
      const fields = hasRunRecords ? entry : { name, state, ...withoutUndefined({ value, hasUndo }) };
      const { request } = op.command(QUEUES, { kind: 'step', ...delivery, ...fields } satisfies RecordStep);
      tx.add(request, (result) => (this.isCancelled ||= (result as QueueResult).kind === 'cancelled'));
      return entry;
    };
    try {
      this.#add(await transact(channel, body, this.#options));
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      return of === 'writes' ? this.#refusalOf(error) : { error, of };
    } finally {
      release?.();
    }
  }

  /** Classifies the error of a commit. The action has had its effect, so the handler must not see an unknown outcome. */
  #refusalOf(error: unknown): CommitFailure {
    if (
      !(error instanceof StoreError) ||
      error.outcome !== 'not-applied' ||
      error.retryable ||
      error.code === 'CLOSED'
    )
      throw this.#abort(error);
    const reason = isObject(error.cause) ? error.cause['reason'] : undefined;
    if (reason === 'message-gone' || reason === 'step-known') throw this.#abort(lostJobError());
    return reason === 'steps-full' ? { error: stepsFullError(), of: 'record' } : { error, of: 'writes' };
  }

  #abort(error: unknown): unknown {
    this.#attempt.fail(error);
    return this.#attempt.signal.reason;
  }

  /** Waits for the earlier commits. Returns the function that lets the next one begin. */
  #takeTurn(): Promise<() => void> {
    const earlier = this.#lastCommit;
    return new Promise((resolve) => {
      this.#lastCommit = new Promise((release) => void earlier.then(() => resolve(release)));
    });
  }

  /** Changes the entries as the cluster has. */
  #add(entry: Entry): void {
    const added = { ...entry, wallMs: 0 };
    const known = isStep(added) ? this.step(entry.name) : undefined;
    if (isStep(added)) this.#reserved.delete(entry.name);
    const staysInPlace =
      entry.state === 'undone' || (entry.state === 'retrying' && entry.value === undefined);
    this.entries = staysInPlace
      ? this.entries.map((each) => (each === known ? { ...each, state: entry.state } : each))
      : [...this.entries.filter((each) => each !== known), added];
  }
}

function lostJobError(): StoreError {
  return new StoreError('LOCK_GONE', 'this worker no longer has the job, so its step was not recorded', {
    advice: 'Another attempt continues the job, unless it was acknowledged or deleted.',
  });
}
