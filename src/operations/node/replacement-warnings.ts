/** The warnings of a node that was started with `--replace`, and replaces no member. */

import type { NodeId } from '../../lib/base/flavor.ts';
import type { EventLog } from '../../node/event-log.ts';
import type { MemberReport } from '../../wire/admin-frames.ts';

const EVENT = 'no member replaced';

/**
 * Warns that the member was removed after this node had joined, and names the members that do not respond.
 *
 * @param others - the members except this node, as the leader reports them
 */
export function warnOfMissingMember(log: EventLog, replaces: NodeId, others: readonly MemberReport[]): void {
  const unresponsive = others
    .filter(({ progress }) => progress?.recentlyActive === false)
    .map(({ id }) => id);
  const commands = unresponsive.map((id) => `\`npx kvorum member remove ${id}\``).join(' and ');
  log.warn(EVENT, {
    message: `--replace ${replaces} names no current member, so this node is an additional member`,
    members: others.map(({ id, role, address }) => `${id} (${role} at ${address})`).join(', '),
    unresponsive: unresponsive.join(', ') || 'none',
    advice:
      unresponsive.length === 0
        ? 'If another member was meant, remove it with `npx kvorum member remove ID`.'
        : `Remove each unresponsive member that is permanently lost: ${commands}.`,
  });
}

/** Warns that the member stays, because this node does not seek the promotion that would remove it. */
export function warnOfRemainingMember(log: EventLog, former: MemberReport, self: NodeId): void {
  const command = former.role === 'learner' ? `remove ${former.id}` : `replace ${former.id} ${self}`;
  log.warn(EVENT, {
    message: `this node stays a learner, so --replace does not remove node ${former.id}`,
    advice: `Once this node has caught up, run \`npx kvorum member ${command}\`.`,
  });
}
