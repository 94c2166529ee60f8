import type { Client } from '../../client/client.ts';
import type { EventLog } from '../../node/event-log.ts';
import type { JoiningNode } from '../../node/peers/join-directory.ts';
import type { MemberSlot } from '../../wire/admin-frames.ts';
import { warnOfRemainingMember } from './replacement-warnings.ts';

/**
 * Asks the cluster to admit a node, and warns if the member that it names will stay.
 *
 * @throws StoreError with the cluster's code if it refuses the node
 */
export async function requestSlot(
  client: Client,
  { address, incarnation, wantsVote, replaces }: JoiningNode,
  log: EventLog,
): Promise<MemberSlot> {
  const slot = await client.members.join({ address, incarnation, replaces });
  const former = slot.members.find(({ id }) => id === replaces && id !== slot.id);
  if (former !== undefined && !wantsVote) warnOfRemainingMember(log, former, slot.id);
  return slot;
}
