import type { RaftInspection, Role } from '../../../core/raft/inspection.ts';
import type { Message } from '../../../core/raft/message.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import type { Output } from '../../../core/replica/shared/output.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';

interface ObservedTurn extends Pick<
  RaftInspection,
  'role' | 'term' | 'vote' | 'commitIndex' | 'appliedIndex' | 'stableIndex' | 'lastIndex'
> {
  readonly baseIndex: Index;
}

/**
 * Detects turns (calls of `Replica.turn`) that cannot affect any invariant, such as most turns that handle only a
 * tick or a heartbeat. Every invariant that held before such a turn still holds after it.
 */
export class QuietTurns {
  readonly #seen = new Map<NodeId, ObservedTurn>();

  /**
   * Classifies one call of `Replica.turn`: `quiet` if nothing happened, `heartbeats` if the node only sent heartbeats
   * or heartbeat responses, and `loud` otherwise.
   */
  classify(raft: RaftInspection, inputs: readonly Input[], output: Output): 'quiet' | 'heartbeats' | 'loud' {
    const isStill =
      this.#isSame(raft) && doesNothing(output) && inputs.every((input) => changesNothing(input, raft.role));
    if (!isStill) return 'loud';
    if (output.send.length === 0) return 'quiet';
    return output.send.every(isHeartbeat) ? 'heartbeats' : 'loud';
  }

  #isSame(raft: RaftInspection): boolean {
    const seen = this.#seen.get(raft.id);
    if (
      seen !== undefined &&
      seen.lastIndex === raft.lastIndex &&
      seen.commitIndex === raft.commitIndex &&
      seen.appliedIndex === raft.appliedIndex &&
      seen.stableIndex === raft.stableIndex &&
      seen.baseIndex === raft.base.index &&
      seen.term === raft.term &&
      seen.role === raft.role &&
      seen.vote === raft.vote
    ) {
      return true;
    }
    this.#seen.set(raft.id, observe(raft));
    return false;
  }

  /** Discards the recorded state of a node that has restarted. */
  restarted(id: NodeId): void {
    this.#seen.delete(id);
  }
}

function observe(raft: RaftInspection): ObservedTurn {
  const { role, term, vote, commitIndex, appliedIndex, stableIndex, base } = raft;
  const lastIndex = raft.lastIndex;
  return { role, term, vote, commitIndex, appliedIndex, stableIndex, baseIndex: base.index, lastIndex };
}

function isHeartbeat({ kind }: Message): boolean {
  return kind === 'heartbeat-request' || kind === 'heartbeat-response' || kind === 'applied-report';
}

/** Whether the node stored nothing and replied to no client. It may have sent messages. */
function doesNothing(output: Output): boolean {
  const { write, state, stage, replaceState, replies, contradictions } = output;
  return (
    contradictions.length === 0 &&
    write === undefined &&
    state === undefined &&
    replies.length === 0 &&
    stage.length === 0 &&
    replaceState === undefined
  );
}

/** Whether the input changes nothing but log positions, which `#isSame` compares. */
function changesNothing(input: Input, role: Role): boolean {
  if (input.kind === 'tick') return true;
  if (input.kind !== 'message') return false;
  // On a leader, any message other than a plain heartbeat response may change what it knows of a follower's log.
  if (role !== 'leader') return true;
  const { message } = input;
  return (
    message.kind === 'applied-report' || (message.kind === 'heartbeat-response' && message.readRound === 0)
  );
}
