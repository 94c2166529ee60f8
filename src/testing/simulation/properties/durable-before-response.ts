import type { AppendAccepted, VoteResponse } from '../../../core/raft/message.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import type { DurableLog, Property, TurnView } from './property.ts';

/**
 * A node sends a vote or an acknowledgement only after that vote, or the acknowledged entries, are durable on its disk
 * (Raft paper, figure 2). This includes a candidate's vote for itself.
 */
export class DurableBeforeResponse implements Property {
  readonly name = 'durable before the answer';

  afterTurn({ id, output, cluster }: TurnView): void {
    for (const message of output.send) {
      if (message.kind === 'vote-response' && message.granted) this.#vote(id, message, cluster.durable(id));
      // A vote request counts as the candidate's vote for itself, so that vote must be durable too.
      if (message.kind === 'vote-request')
        this.#vote(id, { to: id, term: message.term }, cluster.durable(id));
      if (message.kind === 'append-accepted') this.#accepted(id, message, cluster.durable(id));
    }
  }

  #vote(id: NodeId, { to, term }: Pick<VoteResponse, 'to' | 'term'>, { hardState }: DurableLog): void {
    // A higher term on disk is also safe, because the node then cannot vote again in the message's term.
    const safe = hardState.term > term || (hardState.term === term && hardState.vote === to);
    claim(
      safe,
      this.name,
      () =>
        `node ${id} notified node ${to} of its vote in term ${term}, but has term ${hardState.term} and vote ${hardState.vote} on disk`,
    );
  }

  #accepted(id: NodeId, { matchIndex, term, to }: AppendAccepted, durable: DurableLog): void {
    claim(
      durable.lastIndex >= matchIndex,
      this.name,
      () =>
        `node ${id} reported to node ${to} that it holds entry ${matchIndex}, but its disk ends at ${durable.lastIndex}`,
    );
    claim(
      durable.hardState.term >= term,
      this.name,
      () => `node ${id} accepted entries in term ${term} with term ${durable.hardState.term} on disk`,
    );
  }
}
