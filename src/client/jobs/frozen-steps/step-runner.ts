import { StoreError } from '../../../lib/base/errors.ts';
import { performance } from '../../../lib/process/node-globals.ts';
import { RetryAfter } from '../../queue/retry-after.ts';
import { inStepSpan } from '../../tracing/client-spans.ts';
import type { Transaction } from '../../txn/transact.ts';
import { retryAfterMs } from '../job-failure.ts';
import { stepsFullError } from '../job-signal.ts';
import type { Attempt, CommitFailure, StepLog } from './step-log.ts';
import type { StepCall, StepOptions } from './step-options.ts';
import { Abandoned } from './step-scope.ts';
import type { ErrorClasses } from './stored-error.ts';

/** What a workflow needs of its worker. */
export interface WorkerContext {
  readonly errors: ErrorClasses;
  readonly retryMs: StepOptions<never>['retryMs'];
  /** Aborted when the worker shuts down. */
  readonly closing: AbortSignal;
}

/** What a handler throws to undo its steps and end its job. */
export class GiveUp extends Error {
  override readonly name: string = 'GiveUp';
}

/** How one attempt at a step has ended. */
export type StepEnd =
  /** Its result is recorded. */
  | { readonly kind: 'done' }
  /** Its failure is recorded, for the handler to see. */
  | { readonly kind: 'failed'; readonly error: unknown }
  /** It has failed, and has a further attempt after the delay. */
  | { readonly kind: 'backoff'; readonly error: unknown; readonly delayMs: number }
  /** No attempt can succeed. */
  | { readonly kind: 'permanent'; readonly error: unknown }
  /** Its action has given the job up, or was abandoned. Nothing is recorded. */
  | { readonly kind: 'stopped'; readonly error: GiveUp | Abandoned };

export interface StepRun {
  readonly call: StepCall;
  readonly parents: readonly string[];
  /** Calls the action. It is called again if its transaction has a conflict. */
  readonly callAction: (tx: Transaction, attempt: number) => Promise<unknown>;
  /** Called with the step's error before that is recorded. */
  readonly onError: (error: unknown) => Promise<void>;
}

/**
 * Makes one attempt at a step, and records its outcome.
 *
 * @throws the reason of the attempt's signal
 */
export async function runStep(
  log: StepLog,
  context: Attempt & WorkerContext,
  run: StepRun,
): Promise<StepEnd> {
  const { call, parents } = run;
  const recorded = log.step(call.name);
  if (recorded === undefined && !log.reserve(call.name))
    return { kind: 'permanent', error: stepsFullError() };
  if (call.attempts !== undefined && !context.hasRunRecords)
    throw new StoreError('VERSION_UNSUPPORTED', 'the `attempts` of a step need release 0.14 on every node');
  const before = recorded?.attempts ?? 0;
  // The modulo restarts the attempt count after a dead letter is retried.
  const attempt = (before % (call.attempts ?? Infinity)) + 1;
  const entry = { name: call.name, ...(parents.length > 0 && { parents }) };
  const done = { ...entry, state: 'done', hasUndo: call.undo !== undefined } as const;
  const startMs = performance.now();
  const failure = await log.run(before === 0 ? done : { ...done, attempts: before + 1 }, (tx) =>
    inStepSpan('step', call.name, attempt, () => run.callAction(tx, attempt)),
  );
  if (failure === undefined) return { kind: 'done' };
  const { error } = failure;
  if (error instanceof GiveUp || error instanceof Abandoned) return { kind: 'stopped', error };
  await run.onError(error);
  const end = endOf(failure, attempt, { ...call, retryMs: call.retryMs ?? context.retryMs });
  // An action that has timed out may still complete.
  const isLate = call.timeoutMs !== undefined && error instanceof StoreError && error.code === 'TIMEOUT';
  const unrecorded = await log.record({
    ...entry,
    state: end.kind === 'failed' ? 'failed' : 'retrying',
    value: context.errors.encode(error),
    attempts: error instanceof RetryAfter ? before : before + 1,
    tookMs: Math.round(performance.now() - startMs),
    ...((failure.of !== 'action' || isLate || recorded?.hasActed === true) && { hasActed: true }),
  });
  return unrecorded === undefined ? end : { kind: 'permanent', error: unrecorded.error };
}

function endOf(
  { error, of }: CommitFailure,
  attempt: number,
  { attempts, retryMs }: { readonly attempts?: number; readonly retryMs: WorkerContext['retryMs'] },
): StepEnd {
  if (of === 'record') return { kind: 'permanent', error };
  if (attempts === undefined) return { kind: 'failed', error };
  if (error instanceof RetryAfter) return { kind: 'backoff', error, delayMs: error.delayMs };
  // Unless space is freed, refused writes would be refused again, after repeating the action's other effects.
  const mayPass = of === 'action' || (error instanceof StoreError && error.code === 'NO_SPACE');
  const mayRetry = attempt < attempts && mayPass;
  const delayMs = mayRetry ? retryAfterMs(attempt, error, retryMs) : undefined;
  return delayMs === undefined ? { kind: 'failed', error } : { kind: 'backoff', error, delayMs };
}
