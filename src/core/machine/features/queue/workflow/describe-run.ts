/** Describes a run for operators, in the terms in which they see jobs. */

import { withoutUndefined } from '../../../../../lib/base/without-undefined.ts';
import type { ReadRecords } from '../../../../records/records.ts';
import { SHOWN_VALUE_BYTES_MAX } from '../queue-limits.ts';
import type { StepState, StoredStep } from '../step-types.ts';
import type { StoredCall, StoredSignal, StoredWorkflow, Task } from './stored-workflow.ts';
import type { WorkflowDetails } from './workflow-types.ts';

type Run = StoredWorkflow<ReadRecords>;

/** A call that was deleted by a restart or a retry, although its effect may remain. */
export interface Leftover {
  readonly list: 'inDoubt' | 'notUndone';
  readonly name: string;
}

const STEP_STATES: Readonly<Record<Task['state'], StepState>> = {
  due: 'retrying',
  running: 'running',
  done: 'done',
  failed: 'failed',
};

/** Returns the list that names a call once its run ends; undefined if it leaves nothing behind. */
export function leftoverOf(
  { kind, name, task, undo }: StoredCall,
  { isStopped }: { readonly isStopped: boolean },
): Leftover | undefined {
  if (kind === 'wait' || task === undefined) return undefined;
  if (task.state !== 'done') return task.doubts > 0 ? { list: 'inDoubt', name } : undefined;
  return isStopped && undo?.state !== 'done' ? { list: 'notUndone', name } : undefined;
}

/** Returns the names of the calls whose effects may remain if the run ends now. */
export function leftovers(
  run: Run,
  options: { readonly isStopped: boolean; readonly isOpen?: boolean },
  calls: Iterable<StoredCall> = run.calls(),
): Pick<WorkflowDetails, Leftover['list']> {
  const lists = { inDoubt: new Set<string>(), notUndone: new Set<string>() };
  for (const { list, name } of run.values<Leftover>('n')) lists[list].add(name);
  for (const call of calls) {
    const left = leftoverOf(call, options);
    const { state, doubts = 0 } = call.task ?? {};
    // In an open run, the attempt that is running is not yet in doubt.
    const isPending = options.isOpen === true && state === 'running' && doubts === 1;
    if (left !== undefined && !isPending) lists[left.list].add(left.name);
  }
  return { inDoubt: [...lists.inDoubt], notUndone: [...lists.notUndone] };
}

/** @param state - whether the run is still in its queue, has ended, or is being deleted */
export function detailsOf(
  run: Run,
  state: 'open' | 'ended' | 'deleted',
  calls: Iterable<StoredCall>,
): WorkflowDetails {
  const { version = 0, restarts, parent, ending, isResultInParent } = run.head;
  const isFinished = state === 'ended' || run.message.state === 'failed';
  const isStopped = state === 'deleted' || (isFinished && ending?.outcome !== undefined);
  const unreadSignals = [...new Set(Array.from(run.values<StoredSignal>('s'), ({ name }) => name))];
  return {
    version,
    restarts,
    ...(parent && { parent: { queue: parent.queue, id: parent.id } }),
    ...(state === 'ended' && isResultInParent && { isResultInParent }),
    ...leftovers(run, { isStopped, isOpen: state === 'open' }, calls),
    unreadSignals,
  };
}

/** Returns those of these calls that have begun, and why the run was stopped. Values beyond a total size are left out. */
export function stepsOf(run: Run, calls: Iterable<StoredCall>): readonly StoredStep[] {
  const { ending } = run.head;
  const steps: StoredStep[] = [];
  let bytes = 0;
  for (const call of calls) {
    if (call.task === undefined) break;
    if (isWithdrawn(run, call)) continue;
    const value = call.signal?.value ?? call.value;
    bytes += value?.length ?? 0;
    const step = call.kind === 'wait' ? waitOf(call, call.task) : stepOf(run, call, call.task);
    steps.push(value === undefined || bytes > SHOWN_VALUE_BYTES_MAX ? step : { ...step, value });
  }
  if (ending?.outcome === undefined) return steps;
  return [...steps, { name: ending.reason, state: 'gave-up', wallMs: ending.wallMs }];
}

/** Whether a call is an open wait that the handler does not await. */
function isWithdrawn({ head }: Run, { number, signals = [], seenIn }: StoredCall): boolean {
  const isOpen = signals.length > 0 && seenIn === undefined;
  return isOpen && head.isStrict === true && head.listening?.includes(number) !== true;
}

function waitOf({ name, seenIn, signal, signals = [], dueWallMs }: StoredCall, { wallMs }: Task): StoredStep {
  if (seenIn === undefined)
    return { name, state: 'waiting', wallMs, signals, ...withoutUndefined({ untilWallMs: dueWallMs }) };
  const endMs = Math.max(wallMs, signal?.wallMs ?? dueWallMs ?? 0);
  return {
    name,
    state: signal === undefined ? 'timed-out' : 'signalled',
    wallMs: endMs,
    startedWallMs: wallMs,
  };
}

function stepOf({ head }: Run, { name, hasUndo, undo, run, number }: StoredCall, task: Task): StoredStep {
  const { attempts, startedWallMs, doubts } = task;
  const isAborted = task.state === 'due' && number >= (head.ending?.from ?? Infinity);
  const state = isAborted ? 'failed' : STEP_STATES[task.state];
  const { error, dueWallMs, wallMs } = undo ?? task;
  return {
    name,
    state: undo?.state === 'done' ? 'undone' : state,
    wallMs,
    ...withoutUndefined({
      startedWallMs,
      doneWallMs: undo && task.wallMs,
      hasUndo,
      attempts: attempts > 1 || (error !== undefined && run === undefined) ? attempts : undefined,
      untilWallMs: isAborted ? undefined : dueWallMs,
      error: error && { message: error.message, ...withoutUndefined({ stack: error.stack }) },
      inDoubt: (state === 'failed' && doubts > 0) || undefined,
      child: run && { queue: run.queue, id: run.id },
    }),
  };
}
