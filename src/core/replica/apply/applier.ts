import type { Entry } from '../../raft/entry.ts';
import type { Message, OverrunMessage } from '../../raft/message.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Now, SkipInput } from '../shared/input.ts';
import type { ReplicaReply } from '../shared/output.ts';
import type { AppliedState, MayBegin } from './applied-state.ts';
import type { Stall } from './overruns/timed-apply.ts';

/**
 * Applies committed entries to a replica's state. With custom state machines, an entry may exceed the time limit. It
 * then waits until a retry finishes it, or until the members skip it.
 */
export interface Applier {
  /** Whether committed entries wait behind such an entry. The replica then refuses commands. */
  readonly isWaiting: boolean;
  /** Whether the records contain part of an entry, so that they must not be stored or sent. */
  readonly isPartial: boolean;
  /** The entry that this node cannot apply within the time limit, if there is one. */
  readonly stall: Stall | undefined;
  /**
   * Applies the waiting entries and the given ones, as far as possible.
   *
   * @param endMs - time of the watchdog's clock after which no further entry with custom code begins, except the first
   * @returns the number of last entries that were left for a later turn; the caller must pass them again
   * @throws StateInterruptedError
   */
  applyAll(
    entries: readonly Entry[],
    now: Now,
    replies: ReplicaReply[],
    mayBegin: MayBegin,
    endMs: number,
  ): number;
  /** Takes an operator's request to skip an entry. Returns the reply if the request is settled at once. */
  skip(input: SkipInput): ReplicaReply | undefined;
  /** Returns the reply to `skip` once it is decided. Call in each turn, before committed entries are taken from Raft. */
  pollSkips(): ReplicaReply | undefined;
  /** Handles another member's message about an entry that exceeds the time limit. Returns the response, if any. */
  receive(message: OverrunMessage): Message | undefined;
  /** Counts one tick. Returns the messages to send. */
  tick(): readonly Message[];
  /** Applies the remaining committed entries at shutdown. Returns whether the state may then be stored. */
  finish(now: Now, replies: ReplicaReply[]): boolean;
  /** Call after the state was discarded or replaced by a snapshot. */
  stateReplaced(): void;
}

/** The `Applier` of a node without custom state machines. Built-in ones have no time limit, so no entry ever waits. */
export class PlainApplier implements Applier {
  readonly isWaiting = false;
  readonly isPartial = false;
  readonly stall: undefined;
  readonly #raft: Raft;
  readonly #state: AppliedState;

  constructor(raft: Raft, state: AppliedState) {
    this.#raft = raft;
    this.#state = state;
  }

  applyAll(entries: readonly Entry[], now: Now, replies: ReplicaReply[], mayBegin: MayBegin): number {
    return this.#state.applyAll(entries, now, replies, mayBegin);
  }

  skip({ caller, index }: SkipInput): ReplicaReply {
    const message = `entry ${index} has not exceeded the time limit: this node runs no custom state machine`;
    return { kind: 'error', caller, code: 'BAD_REQUEST', message, leader: undefined };
  }

  pollSkips(): undefined {}

  receive(): undefined {}

  tick(): readonly Message[] {
    return [];
  }

  finish(now: Now, replies: ReplicaReply[]): boolean {
    this.#state.applyAll(this.#raft.takeCommitted(Infinity), now, replies);
    return true;
  }

  stateReplaced(): void {}
}
