/** How a message becomes a run, and how a run is handed to a worker. */

import { present } from '../../../../../lib/base/assert.ts';
import type { Records } from '../../../../records/records.ts';
import type { At } from '../../../framework/machine.ts';
import { SINCE } from '../../../framework/since.ts';
import {
  ATTEMPTS_MAX,
  LATEST_STEPS_VERSION,
  STRICT_STEPS_VERSION,
  WORKER_LOSSES_MAX,
} from '../queue-limits.ts';
import type { MessageRecord } from '../queue-records.ts';
import type { QueueReceive } from '../queue-types.ts';
import { loseAttempts } from './run-attempts.ts';
import { viewOf } from './run-view.ts';
import { isWorkflowRun, StoredWorkflow } from './stored-workflow.ts';
import type { RunView, WorkflowConsumer } from './workflow-types.ts';

/** Returns a message as a run. Only its steps count attempts. */
export function asRun(message: MessageRecord): MessageRecord {
  const notes = { ...message.notes, losses: WORKER_LOSSES_MAX, workflowVersion: 0 };
  return { ...message, attemptsMax: ATTEMPTS_MAX, notes };
}

/**
 * Makes a plain message a run, since the command line and other languages send only those. A job that has steps or signals
 * stays what it is.
 */
export function adoptMessage(
  records: Records,
  message: MessageRecord,
  { deadlineMs }: WorkflowConsumer,
  at: At,
): MessageRecord {
  if (isWorkflowRun(message) || message.notes?.hasSteps === true) return message;
  const deadline = deadlineMs === undefined ? undefined : Math.max(at.timeMs + 1, message.dueMs + deadlineMs);
  StoredWorkflow.create(records, message, `${message.sentWallMs}/${message.id}`, deadline);
  return asRun(message);
}

/** Returns the `stepsVersion`s of strict runs that a worker can replay, and the cluster can record. */
export function stepsVersionsOf({ stepsVersion = 0 }: QueueReceive, at: At): readonly number[] {
  if (stepsVersion < STRICT_STEPS_VERSION || at.clusterVersion < SINCE.strictRuns) return [];
  if (stepsVersion < LATEST_STEPS_VERSION || at.clusterVersion < SINCE.declaredRaces)
    return [STRICT_STEPS_VERSION];
  return [STRICT_STEPS_VERSION, LATEST_STEPS_VERSION];
}

/** Returns what a worker must know about the run that it has just received. */
export function deliverRun(
  records: Records,
  message: MessageRecord,
  request: QueueReceive & { readonly holdsNewRuns: boolean },
  at: At,
): RunView {
  const { wallMs } = at;
  const run = present(StoredWorkflow.open(records, message), 'a run has its head');
  // Any worker may take a run that has nothing to replay, so the one that records the first turn decides its rules.
  const known = stepsVersionsOf(request, at);
  const isStrict = known.length > 0 || undefined;
  const stepsVersion = known.find((each) => each > STRICT_STEPS_VERSION);
  if (run.head.turns === 0 && (run.head.isStrict !== isStrict || run.head.stepsVersion !== stepsVersion)) {
    run.head.isStrict = isStrict;
    run.head.stepsVersion = stepsVersion;
    run.save();
  }
  if (request.holdsNewRuns && message.notes?.isChild === true && message.notes.workflowVersion === 0) {
    run.head.isResultInParent = true;
    run.save();
  }
  if (run.firstIn('r') !== undefined) {
    loseAttempts(run, wallMs);
    run.save();
  }
  return viewOf(run, wallMs);
}
