/** Commands as they are stored in log entries, and their outcomes. */

import type { ErrorCode } from '../../../lib/base/errors.ts';
import type { Index, Revision } from '../../../lib/base/flavor.ts';

/**
 * Deduplication fields that make retries idempotent: a session applies each sequence number at most once (Raft
 * thesis, section 6.3).
 */
export interface SessionStamp {
  /** Id that the cluster assigned to the session when it was opened. */
  readonly id: number;
  /** Sequence number of the command within the session, starting at 1. Each number identifies one command. */
  readonly sequence: number;
  /** The client has received the replies to all lower sequence numbers, so nodes may discard those replies. */
  readonly ackedBelow: number;
}

/** A command for a state machine. `session` is undefined only for `sessions` commands and clock commands. */
export interface Command {
  readonly machine: string;
  readonly session: SessionStamp | undefined;
  /** The body, parsed by the state machine before the command entered the log. */
  readonly body: unknown;
}

/** A command as the leader appended it to the log. */
export interface LoggedCommand extends Command {
  /** Log time in ms: the clock of the replicated log. It is never less than that of an earlier entry. */
  readonly timeMs: number;
  /** The leader's wall clock, ms since 1970. */
  readonly wallMs: number;
}

/** Why a command had no effect at all. With RESULT_ERASED, that holds only for the retry that gets it. */
export type CommandRefusal = Extract<
  ErrorCode,
  | 'SESSION_EXPIRED'
  | 'SESSION_LIMIT'
  | 'SEQUENCE_STALE'
  | 'RESULT_ERASED'
  | 'TOO_BUSY'
  | 'NO_SPACE'
  | 'UNKNOWN_MACHINE'
  | 'MACHINE_FAILED'
  | 'DENIED'
>;

/** Outcome of a command. It is the same on every node and for every retry. */
export type CommandOutcome =
  | {
      readonly kind: 'applied';
      readonly result: unknown;
      /** Revision of the store after the command. */
      readonly revision: Revision;
      /** Index of the log entry that took effect, which gives the command's position in the total order. */
      readonly index: Index;
    }
  | { readonly kind: 'refused'; readonly code: CommandRefusal; readonly message: string };

/** A change that watchers see. All events of one command share its revision. */
export interface StoreEvent {
  readonly revision: Revision;
  readonly machine: string;
  readonly kind: string;
  readonly key: string;
  readonly value: unknown;
}

/**
 * Machine name of clock commands: log entries that the leader proposes without a session, and that clients cannot send.
 * Each advances log time, so that deadlines pass even without traffic. Its body is an `InternalCommand`.
 */
export const CLOCK = 'clock';
