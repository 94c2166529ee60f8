import { performance } from '../../lib/process/node-globals.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';

/** A warning is repeated at most this often for one subject, in ms. */
const INTERVAL_MS = 3_600_000;

/** Why a queue holds back jobs and new runs. */
export const RESULTS_OVER_BUDGET =
  "results use up the queue's budget. They expire after an hour; `npx kvorum queue configure` raises a queue's own budget";

/** Warns that work of a queue waits for space. */
export function warnOfWait(what: 'new work' | 'a step', queue: string, reason: string): void {
  const subject = `${what} of ${JSON.stringify(queue)}`;
  warnOnce(`${subject} waits for space: ${reason}`, {
    code: 'KVORUM_WAITING_FOR_SPACE',
    subject: `${subject} ${Math.floor(performance.now() / INTERVAL_MS)}`,
  });
}
