import type { Records } from '../../../records/records.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { deleteMessage } from './dead-letters.ts';
import { lastMessageId, messagesOf } from './find-messages.ts';
import { REQUEUE_MAX } from './queue-limits.ts';
import { getMessage } from './queue-records.ts';
import { isPurgedAsWaiting } from './queue-requests.ts';
import type { QueueCommand, QueueResult } from './queue-types.ts';

/** Examines one page of a queue's messages, and deletes the waiting ones. By default, the range has all current messages. */
export function purgeWaiting(
  records: Records,
  { queue, range }: Extract<QueueCommand, { kind: 'purge' }>,
  at: At,
): Applied<QueueResult> {
  const { after, upTo } = range ?? { after: 0, upTo: lastMessageId(records, 'any', queue) };
  const ids = messagesOf(records, 'any', queue, after)
    .take(REQUEUE_MAX)
    .map(({ id }) => id)
    .filter((id) => id <= upTo)
    .toArray();
  const events: MachineEvent[] = [];
  let count = 0;
  for (const id of ids) {
    // A deletion changes the state of the next message of its group, so each message is read only now.
    const message = getMessage(records, queue, id);
    if (message === undefined || !isPurgedAsWaiting({ ...message.notes, state: message.state })) continue;
    events.push(...deleteMessage(records, message, at));
    count++;
  }
  const last = ids[REQUEUE_MAX - 1];
  return {
    result: { kind: 'purged', count, ...(last !== undefined && { rest: { after: last, upTo } }) },
    events,
  };
}
