import { STEP_NAME_LENGTH_MAX, STEPS_MAX } from '../../core/machine/features/queue/queue-limits.ts';
import { QUEUE_REQUESTS, QUEUES } from '../../core/machine/features/queue/queue-requests.ts';
import type { QueueReceipt } from '../../core/machine/features/queue/queue-types.ts';
import type { RecordStep, StoredStep } from '../../core/machine/features/queue/step-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { fromTypedJson } from '../../lib/codec/typed-json.ts';
import { bytesText, toValue } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import { toNote } from '../queue/queue-message.ts';
import { RetryAfter } from '../queue/retry-after.ts';
import { op } from '../txn/operations.ts';
import { type Transaction, transact } from '../txn/transact.ts';
import { serialize } from './job-shape.ts';
import { stepsFullError } from './job-signal.ts';

/** The attempt that a workflow runs in. */
export interface Attempt {
  readonly channel: ClusterChannel;
  readonly delivery: QueueReceipt;
  readonly signal: AbortSignal;
  /** Fails the attempt, whatever the handler does next. */
  readonly fail: (error: unknown) => void;
  /** Ends the attempt, because the job now waits for a signal. */
  readonly suspend: () => void;
}

/**
 * `waiting`: `waitFor` is asking the cluster for a signal. `suspended`: the job has returned to the queue to wait for it.
 * `ended`: the handler has returned or thrown.
 */
type AttemptState = 'running' | 'waiting' | 'suspended' | 'ended';

type Action<Result> = (tx: Transaction) => Result | Promise<Result>;

/** What a handler throws to undo its steps and end its job. */
export class GiveUp extends Error {
  override readonly name: string = 'GiveUp';
}

/**
 * The durable steps of one attempt. Each attempt runs the handler from its start: recorded steps return their results,
 * and supply the functions that undo them.
 */
export class Workflow {
  readonly #attempt: Attempt;
  readonly #options: CallOptions;
  readonly #machine;
  /** The recorded steps, in the order in which they completed. */
  #history: Promise<StoredStep[]> | undefined;
  /** The completed steps that the handler has reached, with their compensations. */
  readonly #reached = new Map<string, Action<unknown> | undefined>();
  readonly #running = new Map<string, Promise<unknown>>();
  readonly #awaited = new Set<string>();
  #state: AttemptState = 'running';
  /** Set once this attempt has given up, whether or not the handler throws it. */
  #giveUp: GiveUp | undefined;

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
    this.#options = { timeoutMs: Infinity, signal: attempt.signal };
    this.#machine = builtInMachineClient(attempt.channel, QUEUE_REQUESTS);
  }

  /** Whether a wait has returned the job to the queue, or may be doing so. */
  get mayBeSuspended(): boolean {
    return this.#state === 'waiting' || this.#state === 'suspended';
  }

  /** See `JobRun.step`. */
  async step<Result>(
    name: string,
    action: Action<Result>,
    undo: ((result: Result, tx: Transaction) => unknown) | undefined,
  ): Promise<Result> {
    this.#check(name, this.#reached.has(name) || this.#running.has(name));
    const running = this.#runOnce(name, action, undo !== undefined).then((step) => {
      this.#reached.set(name, undo && ((tx) => undo(valueOf(step) as Result, tx)));
      return valueOf(step) as Result;
    });
    this.#running.set(name, running);
    return running.finally(() => this.#running.delete(name));
  }

  /** See `JobRun.waitFor`. */
  async waitFor(name: string, timeoutMs: number): Promise<unknown> {
    this.#check(name, this.#awaited.has(name));
    if (this.#running.size > 0) throw misuse(`waitFor(${JSON.stringify(name)}) is called while a step runs`);
    this.#awaited.add(name);
    this.#state = 'waiting';
    try {
      const step = await this.#wait(name, timeoutMs);
      if (step.state !== 'waiting') return valueOf(step);
    } finally {
      // A handler that does not await this wait may have ended meanwhile.
      if (this.#state === 'waiting') this.#state = 'running';
    }
    this.#state = 'suspended';
    this.#attempt.suspend();
    // Never settles, so that the handler's `catch` and `finally` blocks do not take the wait for a failure.
    return new Promise(() => undefined);
  }

  /** See `JobRun.giveUp`. */
  giveUp(reason: string): GiveUp {
    return (this.#giveUp ??= new GiveUp(reason));
  }

  /**
   * Ends the attempt after its handler has returned or thrown. Undoes the steps if the job gives up.
   *
   * @throws GiveUp once all steps are undone; otherwise what the handler or a compensation has thrown
   */
  async finish<Result>(end: { readonly result: Result } | { readonly error: unknown }): Promise<Result> {
    if (this.#state !== 'suspended') this.#state = 'ended';
    await Promise.allSettled(this.#running.values());
    if ('error' in end && !(end.error instanceof GiveUp) && this.#giveUp === undefined) throw end.error;
    const history = await this.#load();
    const giveUp = giveUpIn(history) ?? this.#giveUp;
    if ('error' in end) throw await this.#undo(history, giveUp ?? (end.error as GiveUp));
    if (giveUp !== undefined) throw await this.#undo(history, giveUp);
    return end.result;
  }

  async #runOnce(name: string, action: Action<unknown>, hasUndo: boolean): Promise<StoredStep> {
    const history = await this.#load();
    const known = history.find(
      (each) => each.name === name && (each.state === 'done' || each.state === 'undone'),
    );
    if (known !== undefined) return known;
    const giveUp = giveUpIn(history) ?? this.#giveUp;
    if (giveUp !== undefined) throw giveUp;
    if (history.length >= STEPS_MAX) throw stepsFullError();
    const step = { name, state: 'done', hasUndo } as const;
    const done = { ...step, value: await this.#commit(step, action), wallMs: 0 };
    history.push(done);
    return done;
  }

  async #wait(name: string, timeoutMs: number): Promise<StoredStep> {
    const history = await this.#load();
    const known = history.find(
      (each) => each.name === name && (each.state === 'signalled' || each.state === 'timed-out'),
    );
    if (known !== undefined) return known;
    const giveUp = giveUpIn(history) ?? this.#giveUp;
    if (giveUp !== undefined) throw giveUp;
    const command = { kind: 'wait', ...this.#attempt.delivery, name, timeoutMs } as const;
    try {
      const reply = expectKind(
        (await this.#machine.command(command, this.#options)).result,
        'waited',
        'refused',
      );
      if (reply.kind === 'waited') return reply.step;
      throw refusalError(reply.reason);
    } catch (error) {
      this.#attempt.fail(error);
      throw error;
    }
  }

  /** Records the decision first, so that a later attempt continues to undo even if its handler would decide otherwise. */
  async #undo(history: readonly StoredStep[], giveUp: GiveUp): Promise<GiveUp> {
    const done = history.filter(({ state }) => state === 'done');
    const missed = done.find(({ name, hasUndo }) => hasUndo === true && !this.#reached.has(name));
    if (missed !== undefined) {
      const message = `the step ${JSON.stringify(missed.name)} cannot be undone, since the handler gave up before it reached that step again`;
      throw new StoreError('BAD_REQUEST', message, { cause: giveUp });
    }
    if (giveUpIn(history) === undefined) {
      const name = toNote(giveUp.message).slice(0, STEP_NAME_LENGTH_MAX).toWellFormed() || 'no reason';
      await this.#commit({ name, state: 'gave-up' }, () => undefined);
    }
    for (const { name } of done.toReversed()) {
      const undo = this.#reached.get(name);
      if (undo === undefined) continue;
      await this.#commit({ name, state: 'undone' }, async (tx) => void (await undo(tx))).catch(
        (cause: unknown) => {
          if (cause instanceof RetryAfter) throw cause;
          throw new Error(`the step ${JSON.stringify(name)} could not be undone`, { cause });
        },
      );
    }
    return giveUp;
  }

  /** Runs an action, and commits its writes together with the record of its step. Returns its serialized result. */
  async #commit(
    step: Pick<RecordStep, 'name' | 'state' | 'hasUndo'>,
    action: Action<unknown>,
  ): Promise<Uint8Array> {
    const { channel, delivery, signal, fail } = this.#attempt;
    let hasActed = false;
    const body = async (tx: Transaction): Promise<Uint8Array> => {
      hasActed = false;
      signal.throwIfAborted();
      const result = await action(tx);
      hasActed = true;
      const value = toValue(serialize(`the result of the step ${JSON.stringify(step.name)}`, result));
      tx.do(op.command(QUEUES, { kind: 'step', ...delivery, ...step, value } satisfies RecordStep));
      return value;
    };
    return transact(channel, body, this.#options).catch((error: unknown) => {
      const refused = error instanceof StoreError && isObject(error.cause) ? error.cause : {};
      const own = ['message-gone', 'step-known', 'steps-full'].find((each) => each === refused['reason']);
      if (
        !hasActed ||
        (own === undefined &&
          error instanceof StoreError &&
          error.code === 'BAD_REQUEST' &&
          error.cause !== undefined)
      )
        throw error;
      // The action has had its effect. A handler that caught this error could give up without undoing it.
      fail(own === undefined ? error : refusalError(own));
      throw signal.reason;
    });
  }

  #load(): Promise<StoredStep[]> {
    const { queue, id } = this.#attempt.delivery;
    this.#history ??= this.#machine.query({ kind: 'steps', queue, id }, this.#options).then(
      ({ result }) => [...expectKind(result, 'steps').steps],
      (error: unknown) => {
        this.#attempt.fail(error);
        throw error;
      },
    );
    return this.#history;
  }

  #check(name: string, isUsed: boolean): void {
    this.#attempt.signal.throwIfAborted();
    const quoted = JSON.stringify(name);
    if (typeof name !== 'string' || !/^\P{Cc}+$/u.test(name) || name.length > STEP_NAME_LENGTH_MAX)
      throw misuse(
        `the name of a step or signal is one line of 1 to ${STEP_NAME_LENGTH_MAX} characters, not ${quoted}`,
      );
    if (isUsed) throw misuse(`the name ${quoted} is used twice; in a loop, add the index to it`);
    if (this.#state !== 'running')
      throw misuse(`${quoted} starts during a wait, or after the handler has ended`);
  }
}

function valueOf({ value }: StoredStep): unknown {
  return value === undefined ? undefined : fromTypedJson(bytesText(value));
}

function giveUpIn(history: readonly StoredStep[]): GiveUp | undefined {
  const step = history.find(({ state }) => state === 'gave-up');
  return step && new GiveUp(step.name);
}

function refusalError(reason: string): StoreError {
  if (reason === 'steps-full') return stepsFullError();
  return new StoreError('LOCK_GONE', 'this worker no longer has the job, so its step was not recorded', {
    advice: 'Another attempt continues the job, unless it was acknowledged or deleted.',
  });
}

function misuse(message: string): StoreError {
  return new StoreError('BAD_REQUEST', message, {
    advice: 'Give each step and signal its own name, and await all steps before and after a wait.',
  });
}
