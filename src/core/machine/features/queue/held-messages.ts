/**
 * A consumer that does not announce a job's `stepsVersion` would ignore its stored steps. If such a job is next in line
 * for such a consumer, it is held back: delayed until a consumer announces that version.
 * Likewise, a run is held back from all consumers but the workers of its workflow with a high enough `version`,
 * and a strict run also from the workers that do not announce its `stepsVersion`.
 */

import type { Records } from '../../../records/records.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import type { DeliveryRequest } from './deliver-messages.ts';
import { heldMessages, heldRuns } from './find-messages.ts';
import { makeReady } from './message-states.ts';
import { WAITERS_MAX } from './queue-limits.ts';
import { getQueueMetadata, putQueueMetadata } from './queue-metadata.ts';
import type { MessageRecord } from './queue-records.ts';
import { wake } from './queue-waiters.ts';
import { stepsVersionsOf } from './workflow/deliver-run.ts';

/** Notes that a queue has held messages back, and wakes all consumers, since any of them may be able to take those. */
export function announceHeld(records: Records, queue: string, at: At): readonly MachineEvent[] {
  putQueueMetadata(records, queue, { ...getQueueMetadata(records, queue), hasHeld: true });
  return [{ kind: 'ready', key: `r${queue}`, value: null }, ...wake(records, queue, WAITERS_MAX, at)];
}

/** Makes up to `max` held messages ready again. */
export function releaseHeld(records: Records, queue: string, max: number, at: At): readonly MachineEvent[] {
  const held = heldMessages(records, queue, max);
  if (held.length < max)
    putQueueMetadata(records, queue, { ...getQueueMetadata(records, queue), hasHeld: false });
  return held.flatMap((each) => release(records, each, at));
}

/** Makes up to `max` held runs ready again that a worker with this version of their workflow can take. */
export function releaseRuns(records: Records, request: DeliveryRequest, at: At): readonly MachineEvent[] {
  const { queue, max, workflow, holdsNewRuns } = request;
  if (workflow === undefined) return [];
  const versions = { from: Number(holdsNewRuns), upTo: workflow.version };
  // Each `stepsVersion` has its own index. Otherwise a worker that cannot take a run would release and hold it endlessly.
  const known = stepsVersionsOf(request, at);
  const held = [undefined, ...known]
    .flatMap((stepsVersion) => heldRuns(records, queue, { ...versions, stepsVersion }, max))
    .slice(0, max);
  return held.flatMap((each) => release(records, each, at));
}

function release(records: Records, message: MessageRecord, at: At): readonly MachineEvent[] {
  return makeReady(records, message, { ...message, state: 'ready', dueMs: at.timeMs }, at);
}
