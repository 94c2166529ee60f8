import type { Message } from '../../../core/raft/message.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import type { Property, TurnView } from './property.ts';

interface ObservedCommit {
  readonly commitIndex: Index;
  readonly leads: boolean;
}

/**
 * A follower advances its commit index only as far as the requests it has just received prove that its log matches
 * the leader's. Later entries may conflict with the leader's log (Raft paper, figure 2, AppendEntries step 5).
 */
export class CommittedByRequest implements Property {
  readonly name = 'committed by request';
  readonly #seen = new Map<NodeId, ObservedCommit>();

  afterTurn({ id, raft, inputs, output }: TurnView): void {
    const { commitIndex } = raft;
    const leads = raft.role === 'leader';
    const before = this.#seen.get(id);
    if (before?.commitIndex === commitIndex && before.leads === leads) return;
    this.#seen.set(id, { commitIndex, leads });
    if (before === undefined || before.leads || leads || before.commitIndex === commitIndex) return;
    const installed = Math.max(raft.base.index, output.replaceState?.applied.index ?? 0);
    const proven = inputs.reduce((most, input) => Math.max(most, provenBy(input)), installed);
    claim(
      commitIndex <= proven,
      this.name,
      () => `node ${id} committed up to entry ${commitIndex} by requests that prove it up to entry ${proven}`,
    );
  }

  restarted(id: NodeId): void {
    this.#seen.delete(id);
  }
}

function provenBy(input: Input): Index {
  return input.kind === 'message' ? provenByMessage(input.message) : 0;
}

function provenByMessage(message: Message): Index {
  switch (message.kind) {
    case 'append-request':
      return Math.min(message.commitIndex, message.previous.index + message.entries.length);
    case 'heartbeat-request':
      return message.commitIndex;
    case 'snapshot-request':
      return message.snapshot.index;
    default:
      return 0;
  }
}
