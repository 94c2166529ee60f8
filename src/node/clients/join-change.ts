import type { Configuration, Member, MemberChange } from '../../core/raft/configuration.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { JoinFrame } from '../../wire/admin-frames.ts';
import type { MemberAddress } from '../../wire/client-frames.ts';

export type JoinRequest = Pick<JoinFrame, 'address' | 'incarnation' | 'replaces'>;

/**
 * Returns the id that a joining node already has, if any. A member whose id was only reserved has no incarnation (the
 * random id of a data directory) yet, so it is matched by address.
 */
export function joinedMemberId(
  configuration: Configuration,
  { address, incarnation }: JoinRequest,
): NodeId | undefined {
  const isTheirs = (member: Member): boolean =>
    member.incarnation === incarnation && (incarnation !== '' || member.address === address);
  return [...configuration.members.values()].find(isTheirs)?.id;
}

/**
 * Returns the membership changes that add a joining node. The node joins as a learner, so that it has time to catch up.
 * If an id is reserved for its address, the node gets that id. Otherwise it gets a new id, since ids are never reused.
 *
 * If the node replaces a member at the same address, the old member is certainly gone. The old member is removed
 * immediately, since an unresponsive voter contributes to no quorum.
 *
 * @param present - the members' current addresses, as far as this node knows
 */
export function joinChanges(
  configuration: Configuration,
  join: JoinRequest,
  present: readonly MemberAddress[] = [],
): readonly MemberChange[] {
  const { address, incarnation, replaces } = join;
  const id = joinedMemberId(configuration, { ...join, incarnation: '' }) ?? configuration.nextId;
  const add: MemberChange = { kind: 'add-learner', member: { id, address, incarnation } };
  const former = present.find((member) => member.id === replaces) ?? configuration.members.get(replaces ?? 0);
  return former?.address === address ? [{ kind: 'remove', id: former.id }, add] : [add];
}

/**
 * Returns a member that is currently at the address of a node that the changes add, unless they remove that member. The
 * log cannot show this conflict, because it may still have an earlier address of the member.
 */
export function findAddressConflict(
  changes: readonly MemberChange[],
  present: readonly MemberAddress[],
): MemberAddress | undefined {
  const removed = changes.flatMap((change) => (change.kind === 'remove' ? [change.id] : []));
  const added = changes.flatMap((change) => ('member' in change ? [change.member] : []));
  return present.find(
    ({ id, address }) =>
      !removed.includes(id) && added.some((each) => each.address === address && each.id !== id),
  );
}

/**
 * Finds the member that the log records at `address` but that has since moved, and returns it with its new address. The
 * new address is left empty if the log records it for another member, since logged addresses must be unique.
 */
export function movedMembers(
  { members }: Configuration,
  address: string,
  present: readonly MemberAddress[],
): readonly MemberAddress[] {
  const logged = [...members.values()];
  const former = logged.find((member) => member.address === address);
  const now = present.find(({ id }) => id === former?.id);
  if (now === undefined || now.address === address) return [];
  const isTaken = logged.some((member) => member.address === now.address);
  return [{ id: now.id, address: isTaken ? '' : now.address }];
}
