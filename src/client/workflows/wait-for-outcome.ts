import { QUEUE_REQUESTS, QUEUES } from '../../core/machine/features/queue/queue-requests.ts';
import { orderedKey } from '../../lib/base/binary-string.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { bytesText, toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import { nextEvent } from '../next-event.ts';
import { addressOf, type JobId } from '../queue/run-record.ts';

/**
 * Waits for the serialized result of a run.
 *
 * @throws StoreError JOB_FAILED if it is dead-lettered or was stopped, and JOB_UNKNOWN if it or its result is unknown
 */
export async function waitForOutcome(
  channel: ClusterChannel,
  workflow: string,
  runId: JobId,
  signal: AbortSignal,
): Promise<string> {
  const machine = builtInMachineClient(channel, QUEUE_REQUESTS);
  const queue = toBinary(workflow);
  const what = `run ${JSON.stringify(runId)} of ${JSON.stringify(workflow)}`;
  for (let address = addressOf(queue, runId); ;) {
    const reply = await machine.query({ kind: 'outcome', ...address }, { timeoutMs: Infinity, signal });
    const { id, state, reason, result, isResultInParent } = expectKind(reply.result, 'outcome');
    if (result !== undefined) return bytesText(result);
    if (id === undefined || state === undefined)
      throw new StoreError('JOB_UNKNOWN', `${what} does not exist`);
    if (state === 'completed' && isResultInParent === true)
      throw new StoreError('JOB_UNKNOWN', `${what} has completed, but only its parent has its result`, {
        advice:
          "It began while results used up the queue's budget. Let the parent return the result, or raise the budget.",
      });
    if (state === 'completed')
      throw new StoreError('JOB_UNKNOWN', `${what} has completed, but its result has expired`);
    if (state === 'failed')
      throw new StoreError('JOB_FAILED', `${what} was moved to the dead-letter queue: ${reason}`, {
        advice: 'Correct the cause, and then `retry` or `cancel` the run.',
      });
    if (state === 'gave-up' || state === 'cancelled' || state === 'deleted') {
      const how = state === 'gave-up' ? 'gave up' : `was ${state}`;
      // The message already names the outcome, so it is removed from the stored reason. That may begin with the
      // outcome, and consists of nothing else if the history keeps only a summary.
      const why = reason?.replace(state === 'gave-up' ? /^gave up$/ : /^cancelled(: |$)/, '') ?? '';
      throw new StoreError('JOB_FAILED', `${what} ${how}${why && `: ${why}`}`, {
        advice: '`getRun` names its steps that are in doubt, or were not undone.',
      });
    }
    address = addressOf(queue, id);
    await nextEvent(
      channel,
      { machine: QUEUES, key: `R${queue}${orderedKey(id)}`, after: reply.revision },
      signal,
    );
  }
}
