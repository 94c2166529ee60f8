/**
 * Steps in jobs. Stored logs contain these commands, but no supported worker sends them. Workflows (`../workflow`) have
 * replaced them, so build nothing new on this file.
 *
 * A job's history is one record beside its message, and is deleted with it. Only the consumer that has the
 * message can record a step, and only once, so a transaction that contains the command takes effect exactly once.
 * A job that waits for a signal is an ordinary delayed message.
 */
import { withoutUndefined } from '../../../../../lib/base/without-undefined.ts';
import type { Records } from '../../../../records/records.ts';
import type { Applied, At } from '../../../framework/machine.ts';
import { SINCE } from '../../../framework/since.ts';
import { beginCompensation, isCancelPending } from '../cancel-run.ts';
import { makeReady, unblockKey } from '../message-states.ts';
import { STEP_BYTES_MAX, STEPS_MAX, STEPS_VERSION } from '../queue-limits.ts';
import { changeMessage, getSteps, type MessageRecord, putSteps } from '../queue-records.ts';
import { isSignal, isStep } from '../queue-requests.ts';
import type { QueueResult } from '../queue-types.ts';
import type { RecordStep, SendSignal, StepCommand, StoredStep, WaitForSignal } from '../step-types.ts';
import { isWorkflowRun } from '../workflow/stored-workflow.ts';

/** What a command responds, and what it changes. */
interface Decision {
  readonly result: QueueResult;
  /** Entry that is added, or that replaces `existing`. */
  readonly step?: StoredStep;
  readonly existing?: StoredStep | undefined;
  /** Whether the entry moves to the end, since outcomes of steps are in the order of their completion. */
  readonly isLatest?: boolean;
  readonly changes?: Partial<MessageRecord>;
  /** Wall-clock time at which a waiting job continues at the latest. */
  readonly wakeWallMs?: number | undefined;
}

/** States that only a worker with `STEPS_VERSION` knows. */
const LATER_STATES: ReadonlySet<string> = new Set(['failed', 'retrying', 'input']);
const KNOWN: Decision = { result: { kind: 'refused', reason: 'step-known' } };
const DONE = { kind: 'done' } as const;
const IGNORED: Decision = { result: { kind: 'signalled', isAccepted: false } };

/** @param message - the command's target, which is no workflow run if the command is a signal */
export function applyStepCommand(
  records: Records,
  command: StepCommand,
  message: MessageRecord | undefined,
  at: At,
): Applied<QueueResult> {
  const isRun = message !== undefined && isWorkflowRun(message);
  if (
    command.kind !== 'signal' &&
    (isRun || message?.state !== 'received' || message.receipt !== command.receipt)
  )
    return { result: { kind: 'refused', reason: 'message-gone' }, events: [], refused: true };
  if (message === undefined) return { result: IGNORED.result, events: [] };
  if (command.kind === 'wait' && isCancelPending(records, message)) {
    const step = { name: command.name, state: 'waiting', wallMs: at.wallMs } as const;
    return { result: { kind: 'waited', step }, events: beginCompensation(records, message, at) };
  }
  const before = getSteps(records, message);
  const { result, step, existing, isLatest, changes, wakeWallMs } = decide(command, message, before, at);
  if (step === undefined) return { result, events: [], ...(result.kind === 'refused' && { refused: true }) };
  const steps =
    existing === undefined || isLatest === true
      ? [...before.filter((each) => each !== existing), step]
      : before.map((each) => (each === existing ? step : each));
  // A job with a full history must still be able to give up, and to undo its steps.
  if (step.state !== 'gave-up' && step.state !== 'undone' && isOverLimit(steps))
    return { result: { kind: 'refused', reason: 'steps-full' }, events: [], refused: true };
  putSteps(records, message, steps);
  // Once a job has made progress, its last failure reason and its lost workers are forgotten.
  const { lost, reason, failure, ...started } = message.notes ?? {};
  const isLater = LATER_STATES.has(step.state);
  const isProgress = command.kind !== 'signal' && step !== existing && !isLater;
  const version = isLater ? { stepsVersion: STEPS_VERSION } : undefined;
  const notes = {
    ...(isProgress ? started : message.notes),
    hasSteps: true,
    ...version,
    ...withoutUndefined({ wakeWallMs }),
  };
  const after = { ...message, notes, ...changes };
  if (after.state === 'ready' && message.state !== 'ready')
    return { result, events: makeReady(records, message, after, at) };
  changeMessage(records, message, after);
  return { result, events: after.state === 'delayed' ? unblockKey(records, message, at) : [] };
}

function decide(
  command: StepCommand,
  message: MessageRecord,
  steps: readonly StoredStep[],
  at: At,
): Decision {
  if (command.kind === 'step') return record(command, message, steps, at);
  const existing = steps.find((each) => each.name === command.name && isSignal(each));
  if (command.kind === 'wait') return wait(command, message, existing, at);
  const isEnding =
    message.notes?.cancelReason !== undefined || steps.some(({ state }) => state === 'gave-up');
  return isEnding ? IGNORED : signal(command, message, existing, at);
}

function record(
  command: RecordStep,
  message: MessageRecord,
  steps: readonly StoredStep[],
  { wallMs }: At,
): Decision {
  const { name, state, value, hasUndo, hasActed, attempts, parents, tookMs } = command;
  const result =
    message.notes?.cancelReason === undefined ? DONE : ({ kind: 'cancelled', isAccepted: true } as const);
  const existing = steps.find((each) => each.name === name && isStep(each));
  const hasGivenUp = steps.some((each) => each.state === 'gave-up');
  if (state === 'undone' && hasGivenUp && existing?.state === 'done')
    return { result, existing, step: { ...existing, state, wallMs } };
  if (state === 'undone' || hasGivenUp) return KNOWN;
  if (state === 'retrying' && value === undefined)
    return existing?.state === 'failed' ? { result, existing, step: { ...existing, state } } : KNOWN;
  const startedWallMs = tookMs === undefined ? undefined : wallMs - tookMs;
  const details = withoutUndefined({ hasActed, attempts, parents, startedWallMs });
  const step = {
    name,
    state,
    wallMs,
    ...(value && { value }),
    ...(hasUndo === true && { hasUndo }),
    ...details,
  };
  if (!isStep(step)) return steps.some((each) => each.state === state) ? KNOWN : { result, step };
  return existing === undefined || existing.state === 'retrying'
    ? { result, step, existing, isLatest: true }
    : KNOWN;
}

function wait(
  { name, timeoutMs, isDate }: WaitForSignal,
  { attempts }: MessageRecord,
  existing: StoredStep | undefined,
  at: At,
): Decision {
  const { timeMs, wallMs } = at;
  if (existing !== undefined && existing.state !== 'waiting')
    return { result: { kind: 'waited', step: existing } };
  const dueMs = existing?.dueMs ?? timeMs + timeoutMs;
  const untilWallMs = existing?.untilWallMs ?? wallMs + timeoutMs;
  const wakeWallMs = isDate === true && at.clusterVersion >= SINCE.sleepDates ? untilWallMs : undefined;
  const step: StoredStep =
    dueMs <= timeMs || (wakeWallMs ?? Infinity) <= wallMs
      ? { name, state: 'timed-out', wallMs, ...startOf(existing, at) }
      : (existing ?? { name, state: 'waiting', wallMs, untilWallMs, dueMs });
  // A delivery that ends in a wait is not an attempt.
  const delayed = { state: 'delayed', dueMs, receipt: 0, attempts: attempts - 1 } as const;
  return {
    result: { kind: 'waited', step },
    step,
    existing,
    ...(step.state === 'waiting' && { changes: delayed, wakeWallMs }),
  };
}

function signal(
  { name, value }: SendSignal,
  message: MessageRecord,
  existing: StoredStep | undefined,
  at: At,
): Decision {
  const { timeMs, wallMs } = at;
  if (existing !== undefined && (existing.dueMs ?? 0) <= timeMs) return IGNORED;
  const wakes = existing !== undefined && message.state === 'delayed';
  return {
    result: { kind: 'signalled', isAccepted: true },
    step: { name, state: 'signalled', wallMs, value, ...startOf(existing, at) },
    existing,
    changes: wakes ? { state: 'ready', dueMs: timeMs } : {},
  };
}

/** Returns when a wait began, for the entry of its outcome. */
function startOf(waiting: StoredStep | undefined, at: At): Pick<StoredStep, 'startedWallMs'> {
  return waiting === undefined || at.clusterVersion < SINCE.workflowRuns
    ? {}
    : { startedWallMs: waiting.wallMs };
}

function isOverLimit(steps: readonly StoredStep[]): boolean {
  const bytes = steps.reduce(
    (sum, { name, value, parents = [] }) =>
      sum + name.length + (value?.length ?? 0) + parents.join('').length,
    0,
  );
  return steps.length > STEPS_MAX || bytes > STEP_BYTES_MAX;
}
