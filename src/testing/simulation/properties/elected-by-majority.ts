import type { NodeId, Term } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { isQuorum, keyInTerm, type Property, type TurnView } from './property.ts';

/** A leader has received votes for its term from a majority of its configuration (Raft paper, section 5.2). */
export class ElectedByMajority implements Property {
  readonly name = 'elected by a majority';
  /** The nodes that voted for a candidate, by candidate and term. */
  readonly #voters = new Map<number, Set<NodeId>>();
  readonly #led = new Map<NodeId, Term>();

  afterTurn({ id, raft, output }: TurnView): void {
    for (const message of output.send) {
      if (message.kind === 'vote-response' && message.granted)
        this.#votersOf(message.to, message.term).add(id);
    }
    if (raft.role !== 'leader' || this.#led.get(id) === raft.term) return;
    this.#led.set(id, raft.term);
    const voters = this.#votersOf(id, raft.term).add(id);
    claim(
      isQuorum(raft.configuration, [...voters]),
      this.name,
      () =>
        `node ${id} leads term ${raft.term} with the votes of ${[...voters].join(', ')} of ${raft.configuration.voters.length} voters`,
    );
  }

  #votersOf(candidate: NodeId, term: Term): Set<NodeId> {
    return this.#voters.getOrInsertComputed(keyInTerm(candidate, term), () => new Set());
  }
}
