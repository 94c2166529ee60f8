import type { AppendAccepted, Message } from '../../../core/raft/message.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { linkInTerm, type Property, type TurnView } from './property.ts';

/**
 * A follower acknowledges only entries that it received from the leader of that term, or knows to be committed. The
 * last acknowledged entry must equal the leader's entry at that index. Other entries in the follower's log may differ
 * from the leader's (Raft paper, section 5.3; CCF, inaccurate acknowledgements).
 */
export class AcknowledgedIsSent implements Property {
  readonly name = 'acknowledged is sent';
  /** Highest index that was sent, by leader, term and follower. */
  readonly #sent = new Map<number, Index>();

  afterTurn(turn: TurnView): void {
    for (const message of turn.output.send) {
      const last = lastSentBy(message);
      if (last !== undefined) {
        const key = linkInTerm(message.from, message.term, message.to);
        if (last > (this.#sent.get(key) ?? -1)) this.#sent.set(key, last);
      }
      if (message.kind === 'append-accepted') this.#check(turn, message);
    }
  }

  #check({ id, raft, cluster }: TurnView, { to, term, matchIndex }: AppendAccepted): void {
    const sent = this.#sent.get(linkInTerm(to, term, id)) ?? 0;
    claim(
      matchIndex <= Math.max(sent, raft.commitIndex),
      this.name,
      () =>
        `node ${id} reported to node ${to} in term ${term} that it holds entry ${matchIndex}; it was sent entries up to ${sent}`,
    );
    const leader = cluster.raft(to);
    if (leader?.role !== 'leader' || leader.term !== term || raft.term !== term) return;
    const held = raft.termAt(matchIndex);
    const led = leader.termAt(matchIndex);
    claim(
      held === led || held === undefined || led === undefined,
      this.name,
      () =>
        `node ${id} reported to node ${to} that it holds entry ${matchIndex}: its own is of term ${held}, the leader's of term ${led}`,
    );
  }
}

/** Returns the last log index that a leader's message contains or refers to. */
function lastSentBy(message: Message): Index | undefined {
  if (message.kind === 'append-request') return message.previous.index + message.entries.length;
  return message.kind === 'snapshot-request' ? message.snapshot.index : undefined;
}
