import type { Client } from '../../client/client.ts';
import type { EventLog } from '../../node/event-log.ts';
import type { JoiningNode } from '../../node/peers/join-directory.ts';
import type { MemberSlot } from '../../wire/admin-frames.ts';
import { warnOfMissingMember, warnOfRemainingMember } from './replacement-warnings.ts';

/**
 * Asks the cluster to admit a node, and warns if that node will replace no member although it names one.
 *
 * @param node - with `isRetry` if an earlier process may have sent the same request
 * @throws StoreError with the cluster's code if it refuses the node
 */
export async function requestSlot(
  client: Client,
  { address, incarnation, wantsVote, replaces, isRetry }: JoiningNode & { readonly isRetry: boolean },
  log: EventLog,
): Promise<MemberSlot> {
  if (replaces === undefined) return client.members.join({ address, incarnation });
  // The join itself removes a member at this address, so its response cannot show whether there was one. The members that
  // the leader announces need no permission, unlike the member list, which a join token may not read.
  await client.ready();
  const before = new Set(client.channel.table?.members.keys());
  const slot = await client.members.join({ address, incarnation, replaces });
  if (isRetry && before.has(slot.id)) return slot;
  const others = slot.members.filter(({ id }) => id !== slot.id);
  const former = others.find(({ id }) => id === replaces);
  if (former === undefined && !before.has(replaces)) warnOfMissingMember(log, replaces, others);
  else if (former !== undefined && !wantsVote) warnOfRemainingMember(log, former, slot.id);
  return slot;
}
