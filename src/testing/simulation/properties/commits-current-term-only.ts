import type { Index, NodeId, Term } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { type Property, type TurnView } from './property.ts';

/**
 * A leader advances its commit index only to an entry of its current term. Older entries are committed indirectly with that
 * entry, because their replication on a majority does not prove that they are safe (Raft paper, section 5.4.2 and figure 8).
 */
export class CommitsCurrentTermOnly implements Property {
  readonly name = 'commit of the own term';
  readonly #leaders = new Map<NodeId, { readonly term: Term; readonly commitIndex: Index }>();

  afterTurn({ id, raft }: TurnView): void {
    const before = this.#leaders.get(id);
    if (raft.role !== 'leader') {
      if (before !== undefined) this.#leaders.delete(id);
      return;
    }
    const { term, commitIndex } = raft;
    if (before?.term === term && before.commitIndex === commitIndex) return;
    this.#leaders.set(id, { term, commitIndex });
    // Skips a newly elected leader, whose commit index was set by earlier leaders.
    if (before?.term !== term) return;
    claim(
      raft.termAt(commitIndex) === term,
      this.name,
      () =>
        `node ${id}, leader of term ${term}, committed entry ${commitIndex} of term ${raft.termAt(commitIndex)}`,
    );
  }

  restarted(id: NodeId): void {
    this.#leaders.delete(id);
  }
}
