import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { type ClusterView, isQuorum, linkInTerm, type Property, type TurnView } from './property.ts';

type ObservedLeader = Pick<RaftInspection, 'term' | 'commitIndex' | 'configuration'>;

/**
 * A leader relies only on acknowledgements from its current term, both for a follower's progress and for a commit. A
 * response from an earlier term describes a log that may have been truncated since (CCF, commit on a stale response).
 */
export class CommittedByAcknowledgement implements Property {
  readonly name = 'committed by acknowledgement';
  readonly #leaders = new Map<NodeId, ObservedLeader>();
  /** Highest index that was acknowledged, by leader, term and follower. */
  readonly #acknowledged = new Map<number, Index>();

  afterTurn({ id, raft, output, cluster }: TurnView): void {
    for (const message of output.send) {
      if (message.kind !== 'append-accepted') continue;
      const key = linkInTerm(message.to, message.term, id);
      this.#acknowledged.set(key, Math.max(this.#acknowledged.get(key) ?? 0, message.matchIndex));
    }
    const before = this.#leaders.get(id);
    if (raft.role !== 'leader') {
      if (before !== undefined) this.#leaders.delete(id);
      return;
    }
    const { term, commitIndex, configuration } = raft;
    this.#checkMatches(raft, cluster);
    if (before?.term === term && before.commitIndex === commitIndex && before.configuration === configuration)
      return;
    this.#leaders.set(id, { term, commitIndex, configuration });
    if (before?.term !== term || before.commitIndex === commitIndex) return;
    const holders = cluster.members.filter(
      (member) => member === id || (this.#acknowledged.get(linkInTerm(id, term, member)) ?? 0) >= commitIndex,
    );
    claim(
      // The previous configuration also counts: one `Replica.turn` may commit entries and then change the configuration.
      isQuorum(configuration, holders) || isQuorum(before.configuration, holders),
      this.name,
      () =>
        `node ${id} committed entry ${commitIndex} in term ${term}, acknowledged to it only by ${holders.join(', ')}`,
    );
  }

  #checkMatches(raft: RaftInspection, { members }: ClusterView): void {
    const { id, term } = raft;
    for (const follower of members) {
      const matchIndex = raft.matchOf(follower) ?? 0;
      claim(
        matchIndex <= (this.#acknowledged.get(linkInTerm(id, term, follower)) ?? 0),
        this.name,
        () =>
          `node ${id} counts entry ${matchIndex} on node ${follower}, which did not acknowledge it in term ${term}`,
      );
    }
  }

  restarted(id: NodeId): void {
    this.#leaders.delete(id);
  }
}
