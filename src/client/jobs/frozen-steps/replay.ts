/**
 * One call of a workflow's handler. The handler sees the outcomes of its steps one per turn of the event loop, in the order
 * of the log, whether they were recorded just now or in an earlier attempt. So a replay takes the same path, also through
 * `Promise.race` and `catch`. Everything else, such as a wait or the end of the attempt, happens only while no step runs.
 */

import { STEP_NAME_LENGTH_MAX, STEPS_MAX } from '../../../core/machine/features/queue/queue-limits.ts';
import { isSignal, needsUndo } from '../../../core/machine/features/queue/queue-requests.ts';
import type { StoredStep } from '../../../core/machine/features/queue/step-types.ts';
import { fromTypedJson } from '../../../lib/codec/typed-json.ts';
import { clearTimeout, setImmediate, setTimeout } from '../../../lib/process/node-globals.ts';
import { onAbort } from '../../../lib/process/on-abort.ts';
import { bytesText } from '../../bytes.ts';
import { Transaction } from '../../txn/transact.ts';
import { stepsFullError } from '../job-signal.ts';
import { divergenceError, StepFailures } from './step-failures.ts';
import type { Attempt, StepLog, WaitOptions } from './step-log.ts';
import {
  checkName,
  checkStepOptions,
  misuse,
  STEP_IN_UNDO,
  type StepCall,
  type StepOptions,
} from './step-options.ts';
import { GiveUp, runStep, type StepEnd, type WorkerContext } from './step-runner.ts';
import { StepScope } from './step-scope.ts';

/** What all calls of the handler within one attempt share. */
export interface ReplayContext extends Attempt, WorkerContext {
  readonly log: StepLog;
  /** The compensations of the steps that the handler has reached. */
  readonly undos: Map<string, NonNullable<StepCall['undo']>>;
  /** Records what must precede the first step or wait. */
  readonly begin: () => Promise<void>;
  /** Returns the decision to give up, once there is one. */
  readonly giveUp: () => GiveUp | undefined;
}

export type HandlerEnd = { readonly result: unknown } | { readonly error: unknown };

/** Why a call of the handler is over. */
export type ReplayEnd =
  | ({ readonly kind: 'ended' } & HandlerEnd)
  /** The job waits for a signal, and has returned to the queue. */
  | { readonly kind: 'waiting' }
  /** The worker is closing or the job is cancelled, so the next step is left to another delivery. */
  | { readonly kind: 'handover' }
  /** The handler has left the recorded path, presumably because it does not recognize a replayed error. */
  | { readonly kind: 'diverged'; readonly error: unknown; readonly step: string }
  | (Extract<StepEnd, { kind: 'backoff' | 'permanent' }> & { readonly step: string | undefined });

/** A step or wait whose outcome the handler has not seen yet. */
interface Request {
  readonly name: string;
  readonly parent: StepScope | undefined;
  /** Number of outcomes that the handler had seen before. */
  readonly turn: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

interface WaitRequest extends Request {
  readonly timeoutMs: number;
  readonly options: WaitOptions;
}

interface StepRequest extends Request {
  readonly call: StepCall;
  /** What the action has thrown in this attempt. */
  thrown?: { readonly error: unknown };
}

/**
 * Time in ms for which a replay waits for the handler to reach a recorded step, before it goes on without it. The handler
 * may be awaiting something other than a step, or a deployment may have removed the step.
 */
const REACH_MS = 250;
/**
 * Maximum number of calls once the job has given up or its attempt is aborted: the recorded ones, the skipped ones, and
 * as many that are rejected. A further call never settles, which stops a loop that catches every error.
 */
const LATE_CALLS_MAX = 3 * STEPS_MAX;
/** Of several reasons to stop, the one that is later in this list counts. */
const PRECEDENCE = ['handover', 'backoff', 'permanent', 'waiting'];

export class Replay {
  readonly failures: StepFailures;
  readonly #context: ReplayContext;
  readonly #log: StepLog;
  /** The steps that the handler has called, with the names of the steps around them. */
  readonly #steps = new Map<string, readonly string[]>();
  readonly #waits = new Set<string>();
  readonly #pending = new Map<string, StepRequest>();
  /** Recorded steps that the handler has not reached in time. */
  readonly #missed = new Set<string>();
  /** New steps that do not start while the handler may have left the recorded path. */
  readonly #deferred: StepRequest[] = [];
  #wait: WaitRequest | undefined;
  /** The wait's command, while it is in flight. */
  #waiting: Promise<void> | undefined;
  #running = 0;
  #turn = 0;
  #lateCalls = 0;
  /** Number of unrecorded steps and waits that may still be skipped, in the search for compensations. */
  #skipsLeft: number;
  #handlerEnd: HandlerEnd | undefined;
  #stop: ReplayEnd | undefined;
  #isScheduled = false;
  #timer: NodeJS.Timeout | undefined;
  #finish: ((end: ReplayEnd) => void) | undefined;

  /** @param options - `isSearch`: the job has given up, and an ordinary replay has not reached all its compensations */
  constructor(context: ReplayContext, { isSearch }: { readonly isSearch: boolean }) {
    this.#context = context;
    this.#log = context.log;
    this.#skipsLeft = isSearch ? STEPS_MAX : 0;
    this.failures = new StepFailures(context.log, (each) =>
      (isSignal(each) ? this.#waits : this.#steps).has(each.name),
    );
  }

  /** Whether a wait has returned the job to the queue, or may be doing so. */
  get mayBeSuspended(): boolean {
    return this.#waiting !== undefined || this.#stop?.kind === 'waiting';
  }

  /** The innermost step that the handler waits for. */
  get currentStep(): string | undefined {
    return [...this.#pending.keys()].at(-1);
  }

  /** Follows a call of the handler until it is over. The handler may stop for good at a step or wait. */
  follow(handler: Promise<unknown>): Promise<ReplayEnd> {
    void handler
      .then(
        (result) => (this.#handlerEnd = { result }),
        (error: unknown) => (this.#handlerEnd = { error }),
      )
      .then(() => this.#schedule());
    const unlisten = onAbort(this.#context.signal, () => this.#schedule());
    return new Promise<ReplayEnd>((resolve) => (this.#finish = resolve)).finally(() => {
      this.#finish = undefined;
      this.#handlerEnd ??= { result: undefined };
      clearTimeout(this.#timer);
      unlisten();
    });
  }

  /** See `JobRun.step`. */
  step(requestedName: string, action: StepCall['action'], options: StepOptions<never>): Promise<unknown> {
    const name = this.#nameOfCall(requestedName);
    return this.#request(name, (request) => {
      const parents = request.parent?.path ?? [];
      checkName(name, { has: () => this.#steps.has(name) || this.#isNestedElsewhere(name, parents) });
      checkStepOptions(options, parents);
      if (this.#wait?.turn === request.turn && request.parent === undefined)
        throw misuse(`the step ${JSON.stringify(name)} starts during a wait`);
      const step = { ...request, call: { ...options, name, action } as StepCall };
      this.#steps.set(name, parents);
      this.#pending.set(name, step);
      if (step.call.undo !== undefined && !this.#context.undos.has(name))
        this.#context.undos.set(name, step.call.undo);
      if (this.#skipsLeft > 0 && this.#unreached(name).length > 0) this.#track(this.#searchWithin(step));
      else if (!isOutcome(this.#log.step(name))) this.#start(step);
      else if (this.#skipsLeft > 0 && parents.length > 0 && this.#unreached(parents[0]).length === 0)
        request.parent?.abandon();
    });
  }

  /** See `JobRun.waitFor`. `timeoutMs` is called only for a wait that has not begun in an earlier attempt. */
  wait(name: string, timeoutMs: () => number, options: WaitOptions = {}): Promise<unknown> {
    return this.#request(name, (request) => {
      checkName(name, this.#waits);
      // A step of an earlier turn has lost a race, and completes before the wait begins.
      if (
        request.parent !== undefined ||
        [...this.#pending.values()].some(({ turn, parent }) => turn === request.turn && parent === undefined)
      )
        throw misuse(`the wait for ${JSON.stringify(name)} starts while a step runs`);
      if (this.#wait !== undefined)
        throw misuse(`the wait for ${JSON.stringify(name)} starts during another wait`);
      const isNew = this.#log.signal(name) === undefined && this.#context.giveUp() === undefined;
      this.#wait = { ...request, options, timeoutMs: isNew ? timeoutMs() : 0 };
      this.#waits.add(name);
    });
  }

  /** A handler may call a step again once it has seen its failure. Each further call is recorded under a numbered name. */
  #nameOfCall(requestedName: string): string {
    let name = requestedName;
    for (let call = 2; this.failures.has(name) && this.#steps.has(name) && !this.#pending.has(name); call++) {
      const suffix = ` #${call}`;
      if (this.#context.hasRunRecords)
        name = requestedName.slice(0, STEP_NAME_LENGTH_MAX - suffix.length).toWellFormed() + suffix;
      else if (this.#log.forgetFailure(name)) this.#steps.delete(name);
      else break;
    }
    return name;
  }

  /** Whether the name is recorded within another step of this call, whose action a replay does not run again. */
  #isNestedElsewhere(name: string, parents: readonly string[]): boolean {
    const recorded = this.#context.giveUp() === undefined ? this.#log.step(name)?.parents : undefined;
    return recorded?.some((each) => this.#steps.has(each) && !parents.includes(each)) === true;
  }

  /** Returns the steps whose compensation is needed and not known yet; optionally only those nested in one step. */
  #unreached(within?: string): readonly StoredStep[] {
    return this.#log.entries.filter(
      (each) =>
        needsUndo(each) &&
        !this.#context.undos.has(each.name) &&
        (within === undefined || each.parents?.includes(within) === true),
    );
  }

  /** Registers a request. If `accept` throws, the workflow has a mistake that no retry corrects. */
  #request(name: string, accept: (request: Request) => void): Promise<unknown> {
    const outcome = new Promise((resolve, reject) => {
      const { signal, giveUp } = this.#context;
      const parent = StepScope.current(this);
      if ((signal.aborted || giveUp() !== undefined) && ++this.#lateCalls > LATE_CALLS_MAX) {
        this.#halt({ kind: 'permanent', error: giveUp() ?? signal.reason, step: undefined }, parent);
        return this.#schedule();
      }
      signal.throwIfAborted();
      if (StepScope.current(this.#context) !== undefined) throw STEP_IN_UNDO;
      if (parent?.isAbandoned === true) return;
      try {
        accept({ name, parent, turn: this.#turn, resolve, reject });
        if (this.#handlerEnd === undefined) this.failures.onContinue();
      } catch (error) {
        if (giveUp() !== undefined) throw error;
        this.#halt({ kind: 'permanent', error, step: undefined }, parent);
      }
      this.#schedule();
    });
    // The handler may await a step only after it has failed, which must not count as an unhandled rejection.
    outcome.catch(() => undefined);
    return outcome;
  }

  /** Runs a step that has no outcome, unless the workflow is about to stop. A nested step belongs to a running one. */
  #start(step: StepRequest): void {
    const { closing, giveUp } = this.#context;
    const { parent } = step;
    if (giveUp() !== undefined) {
      if (parent !== undefined) this.#refuse(step);
    } else if (parent !== undefined) this.#track(this.#run(step));
    else if (this.#handlerEnd !== undefined || this.#stop?.kind === 'permanent') return;
    else if (closing.aborted || this.#log.isCancelled) this.#halt({ kind: 'handover' }, undefined);
    else if (this.failures.findSkipped() !== undefined) this.#deferred.push(step);
    else this.#track(this.#run(step));
  }

  async #run(step: StepRequest): Promise<void> {
    const { name, call, parent } = step;
    await this.#context.begin();
    await this.#waiting;
    if (this.#stop?.kind === 'waiting') return;
    const end = await runStep(this.#log, this.#context, {
      call,
      parents: parent?.path ?? [],
      callAction: (tx, attempt) => this.#callAction(step, tx, attempt),
      onError: (error) => this.failures.withdraw(error, name),
    });
    if (end.kind === 'failed') step.thrown = end;
    else if (end.kind === 'backoff' || end.kind === 'permanent') this.#halt({ ...end, step: name }, parent);
    else if (end.kind === 'stopped' && end.error instanceof GiveUp) this.#deliver(step, end);
  }

  #callAction({ name, call, parent }: StepRequest, tx: Transaction, attempt: number): Promise<unknown> {
    // After a conflict, the action calls its nested steps again.
    for (const [nested, parents] of this.#steps) if (parents.includes(name)) this.#steps.delete(nested);
    return new StepScope(this, name, parent).call(call, tx, attempt, this.#context.signal);
  }

  /** Calls an action up to its last nested step with a compensation, which only the action can supply. It commits nothing. */
  async #searchWithin(step: StepRequest): Promise<void> {
    const { channel, signal } = this.#context;
    this.#pending.delete(step.name);
    await this.#callAction(step, new Transaction(channel, () => ({ signal })), 1).catch(() => undefined);
    this.#pending.set(step.name, step);
    if (step.parent !== undefined && !isOutcome(this.#log.step(step.name))) this.#refuse(step);
  }

  #track(task: Promise<void>): void {
    this.#running++;
    void task.catch(this.#context.fail).then(() => {
      this.#running--;
      this.#schedule();
    });
  }

  /** Notes a reason to stop once no step runs. The request that caused it never settles, so no `catch` sees it. */
  #halt(stop: ReplayEnd, scope: StepScope | undefined): void {
    scope?.abandon();
    const before = this.#stop;
    const isLonger = stop.kind === 'backoff' && before?.kind === 'backoff' && stop.delayMs > before.delayMs;
    if (isLonger || PRECEDENCE.indexOf(stop.kind) > PRECEDENCE.indexOf(before?.kind ?? '')) this.#stop = stop;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      if (this.#finish !== undefined) this.#advance();
    });
  }

  #advance(): void {
    const { signal } = this.#context;
    clearTimeout(this.#timer);
    if (signal.aborted) return this.#abort(signal.reason);
    for (const step of this.#deferred.splice(0)) this.#start(step);
    const { entries } = this.#log;
    const at = entries.findIndex((each) => isOutcome(each) && this.#pending.has(each.name));
    const next = entries[at];
    const step = next && this.#pending.get(next.name);
    if (next === undefined || step === undefined) return this.#running === 0 ? this.#onIdle() : undefined;
    const parent = next.parents?.at(-1);
    const earlier = entries.slice(0, at).filter((each) => isOutcome(each) && each.parents?.at(-1) === parent);
    if (!this.#awaitsHandler(earlier)) this.#deliver(step, this.#outcomeOf(step, next));
  }

  /** Gives the handler time to reach these steps. Returns false if it has reached them, or has had that time. */
  #awaitsHandler(steps: readonly StoredStep[]): boolean {
    const ahead = steps.filter(({ name }) => !this.#steps.has(name) && !this.#missed.has(name));
    if (ahead.length === 0) return false;
    this.#timer = setTimeout(() => {
      for (const { name } of ahead) this.#missed.add(name);
      this.#schedule();
    }, REACH_MS);
    return true;
  }

  #outcomeOf({ name, call, parent, thrown }: StepRequest, entry: StoredStep): HandlerEnd {
    if (entry.state !== 'failed' || entry.value === undefined) return { result: valueOf(entry) };
    const failure = thrown ?? this.#context.errors.decode(entry.value);
    this.failures.add({
      ...failure,
      name,
      parents: parent?.path ?? [],
      isFinal: call.attempts !== undefined,
    });
    return failure;
  }

  #deliver(request: Request, outcome: HandlerEnd): void {
    if (request === this.#wait) this.#wait = undefined;
    else this.#pending.delete(request.name);
    this.#turn++;
    this.#schedule();
    if (request.parent?.isAbandoned === true) return;
    if ('error' in outcome) request.reject(outcome.error);
    else request.resolve(outcome.result);
  }

  /** Responds to a step or wait that a job no longer runs because it has given up. */
  #refuse(request: Request): void {
    const skips = this.#skipsLeft > 0 && this.#unreached().length > 0;
    if (skips) this.#skipsLeft--;
    this.#deliver(request, skips ? { result: undefined } : { error: this.#context.giveUp() });
  }

  #onIdle(): void {
    const wait = this.#wait;
    const handlerEnd = this.#handlerEnd;
    const stop = this.#stop;
    const known = wait && this.#log.signal(wait.name);
    const hasGivenUp = this.#context.giveUp() !== undefined;
    if (stop?.kind === 'waiting') return this.#finish?.(stop);
    if (
      stop !== undefined &&
      !hasGivenUp &&
      (stop.kind === 'permanent' || handlerEnd === undefined || 'result' in handlerEnd)
    )
      return this.#finish?.(stop);
    if (wait !== undefined && known !== undefined && known.state !== 'waiting')
      return this.#deliver(wait, { result: valueOf(known) });
    const skipped = this.#log.find('gave-up') === undefined ? this.failures.findSkipped() : undefined;
    const goesOn =
      handlerEnd === undefined ? this.#pending.size > 0 || wait !== undefined : 'result' in handlerEnd;
    if (skipped !== undefined && (goesOn || hasGivenUp)) {
      const { failure, next } = skipped;
      if (this.#awaitsHandler([next])) return;
      return this.#finish?.({ kind: 'diverged', error: divergenceError(failure), step: failure.name });
    }
    if (hasGivenUp) {
      const [request = wait] = this.#pending.values();
      if (
        request !== undefined &&
        (handlerEnd === undefined || (this.#skipsLeft > 0 && this.#unreached().length > 0))
      )
        return this.#refuse(request);
      if (handlerEnd === undefined && stop !== undefined) return this.#finish?.(stop);
      if (
        handlerEnd !== undefined &&
        this.#awaitsHandler(this.#unreached().filter(({ parents }) => parents === undefined))
      )
        return;
    }
    if (handlerEnd !== undefined) this.#finish?.({ kind: 'ended', ...handlerEnd });
    else if (wait !== undefined) this.#track((this.#waiting = this.#beginWait(wait)));
  }

  async #beginWait({ name, timeoutMs, options }: WaitRequest): Promise<void> {
    await this.#context.begin();
    const isFull = this.#log.signal(name) === undefined && this.#log.entries.length >= STEPS_MAX;
    if (isFull) this.#halt({ kind: 'permanent', error: stepsFullError(), step: undefined }, undefined);
    else if ((await this.#log.wait(name, timeoutMs, options)).state === 'waiting')
      this.#halt({ kind: 'waiting' }, undefined);
    this.#waiting = undefined;
  }

  /** Rejects all requests, so that the handler returns. An action that ignores its signal is waited for. */
  #abort(error: unknown): void {
    for (const request of [...this.#pending.values(), ...(this.#wait ? [this.#wait] : [])])
      if (request.parent !== undefined || (this.#running === 0 && this.#handlerEnd === undefined))
        this.#deliver(request, { error });
    const isFinished = this.#running === 0 && (this.#handlerEnd !== undefined || this.#stop !== undefined);
    if (isFinished) this.#finish?.({ kind: 'ended', error });
  }
}

/** Whether an entry is the outcome of a step that a replay gives to the handler. */
function isOutcome(entry: StoredStep | undefined): boolean {
  return entry?.state === 'done' || entry?.state === 'undone' || entry?.state === 'failed';
}

/** Returns the result of a step, or the data of a signal. */
export function valueOf({ value }: StoredStep): unknown {
  return value === undefined ? undefined : fromTypedJson(bytesText(value));
}
