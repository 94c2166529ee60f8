/** Rules 3 and 4: attempts at steps and undos are recorded before they begin, and until one has an outcome. */

import { withoutUndefined } from '../../../../../lib/base/without-undefined.ts';
import type { StoredCall, StoredWorkflow, Task } from './stored-workflow.ts';
import type { AttemptReport, BegunAttempt } from './workflow-types.ts';

const LOST = { name: 'Error', message: 'its worker was lost', details: '{"code":"WORKER_LOST"}' };

/** Records the start of an attempt at a step, or at the undo of a completed call. */
export function beginAttempt(run: StoredWorkflow, call: StoredCall, wallMs: number): BegunAttempt {
  const isUndo = call.task?.state === 'done';
  const { attempts = 0, doubts = 0, error } = (isUndo ? call.undo : call.task) ?? {};
  const task: Task = {
    state: 'running',
    attempts: attempts + 1,
    doubts: doubts + 1,
    wallMs,
    startedWallMs: wallMs,
    ...(error && { error }),
  };
  run.putCall(isUndo ? { ...call, undo: task } : { ...call, task });
  if (!isUndo && call.isPivot === true) run.head.hasPivot = true;
  return {
    call: call.number,
    isUndo,
    attempt: task.attempts,
    doubts: task.doubts,
    generation: call.generation ?? 0,
  };
}

/**
 * Records the end of a running attempt. Returns false if there is none.
 *
 * @param unstored - see `RunUpdate.unstoredInReport`
 */
export function reportAttempt(
  run: StoredWorkflow,
  report: AttemptReport,
  wallMs: number,
  unstored?: Uint8Array,
): boolean {
  const call = run.call(report.call);
  const running = call?.undo ?? (call?.kind === 'step' ? call.task : undefined);
  if (call === undefined || running?.state !== 'running') return false;
  const { error, delayMs, value, isFree, hadNoEffect } = report;
  const dueWallMs = error === undefined || delayMs === undefined ? undefined : wallMs + delayMs;
  const failed = dueWallMs === undefined ? 'failed' : 'due';
  const task: Task = {
    state: error === undefined ? 'done' : failed,
    attempts: running.attempts - Number(isFree === true),
    doubts: running.doubts - Number(hadNoEffect === true),
    wallMs,
    ...withoutUndefined({ startedWallMs: running.startedWallMs, dueWallMs, error }),
  };
  const { head } = run;
  if (call.undo === undefined)
    run.putCall({ ...call, task, value, unstored, order: task.state === 'due' ? undefined : ++head.order });
  else {
    run.putCall({ ...call, undo: task });
    head.ending &&= { ...head.ending, dueWallMs: dueWallMs ?? 0 };
  }
  return true;
}

/** Ends the attempts that an earlier delivery has left running. Each of them counts. */
export function loseAttempts(run: StoredWorkflow, wallMs: number): void {
  for (let call; (call = run.firstIn('r')) !== undefined;) {
    const isLast = ((call.undo ?? call.task)?.attempts ?? 0) >= (call.attemptsMax ?? 1);
    reportAttempt(run, { call: call.number, error: LOST, delayMs: isLast ? undefined : 0 }, wallMs);
  }
}
