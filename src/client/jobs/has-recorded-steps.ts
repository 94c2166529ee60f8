import { QUEUE_REQUESTS } from '../../core/machine/features/queue/queue-requests.ts';
import { toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';

/** Whether a job has recorded steps, which its handler would repeat. Signals alone do not count. */
export async function hasRecordedSteps(
  channel: ClusterChannel,
  queue: string,
  id: number,
  options: CallOptions,
): Promise<boolean> {
  const query = { kind: 'steps', queue: toBinary(queue), id } as const;
  const { result } = await builtInMachineClient(channel, QUEUE_REQUESTS).query(query, options);
  return expectKind(result, 'steps').steps.some(({ state }) => state !== 'signalled');
}
