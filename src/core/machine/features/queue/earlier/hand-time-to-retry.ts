import type { Records } from '../../../../records/records.ts';
import type { At, MachineEvent } from '../../../framework/machine.ts';
import { makeReady } from '../message-states.ts';
import type { MessageRecord } from '../queue-records.ts';

/**
 * How a scheduled time cancels the retry backoff of `delayed` before cluster version 13: only if the time was
 * deduplicated against a waiting message. If that is the delayed message, its retry stands for the new time.
 */
export function handTimeToRetry(
  records: Records,
  delayed: MessageRecord,
  { waiting, dueWallMs }: { readonly waiting: MessageRecord | undefined; readonly dueWallMs: number },
  at: At,
): readonly MachineEvent[] {
  if (waiting === undefined) return [];
  const notes = delayed.id === waiting.id ? { ...delayed.notes, dueWallMs } : delayed.notes;
  return makeReady(records, delayed, { ...delayed, state: 'ready', dueMs: at.timeMs, notes }, at);
}
