/**
 * Exactly-once semantics for client sessions: a retried command gets the stored outcome instead of being applied again
 * (Raft thesis, section 6.3). The client gives each command a sequence number, and acknowledges received replies with
 * `ackedBelow`. Unacknowledged outcomes are stored as records, so every node and every snapshot has them.
 */

import { present } from '../../../../lib/base/assert.ts';
import type { RecordSpace } from '../../../records/record-space.ts';
import type { CommandOutcome, CommandRefusal, SessionStamp } from '../../framework/command.ts';
import { SESSION_WINDOW } from '../../framework/limits.ts';
import type { Principal } from '../../framework/requests.ts';
import type { AuthMode } from '../auth/auth-types.ts';
import { sessionDraft } from './session-draft.ts';
import type { ActiveSession } from './session-draft.ts';

/** Either the command is new and must be applied, or its outcome is already known. */
export type Admission =
  /** `by` is the user who owns the session. */
  | { readonly kind: 'new'; readonly by: Principal }
  | { readonly kind: 'answered'; readonly outcome: CommandOutcome };

/**
 * Request deduplication: decides whether a session's command is new and must be applied, and extends the session.
 * `records` is the `sessions` space.
 */
export function admit(records: RecordSpace, stamp: SessionStamp, timeMs: number): Admission {
  const { id, sequence, ackedBelow } = stamp;
  if (!isStamp(stamp)) return refused('SEQUENCE_STALE', 'the stamp of the session is malformed');
  const session = sessionDraft(records).session(id);
  if (session === undefined || session.deadlineMs <= timeMs) {
    return refused('SESSION_EXPIRED', `session ${id} has expired or was closed`);
  }
  if (sequence < session.ackedBelow) {
    return refused('SEQUENCE_STALE', `the reply to sequence number ${sequence} was acknowledged`);
  }
  const floor = Math.max(session.ackedBelow, ackedBelow);
  if (sequence >= floor + SESSION_WINDOW) {
    return refused('TOO_BUSY', `${SESSION_WINDOW} replies of session ${id} are not acknowledged yet`);
  }
  session.acknowledge(floor);
  extendSession(session, timeMs);
  const outcome = session.reply(sequence);
  return outcome === undefined ? { kind: 'new', by: session.by } : { kind: 'answered', outcome };
}

/**
 * Stores the outcome of a new command, so that a retry gets the same reply.
 *
 * @param bytes - size of the result, as computed by `sizeOf`
 */
export function storeOutcome(
  records: RecordSpace,
  { id, sequence }: SessionStamp,
  outcome: CommandOutcome,
  bytes = 0,
): void {
  const session = present(sessionDraft(records).session(id), 'the session of an admitted command is there');
  session.storeReply(sequence, outcome, bytes);
}

/**
 * Whether a user may send commands in a session. Only the session's owner may, because a repeated sequence number
 * returns the cached reply to the original command. Sessions from before cluster version 11 have no owner, and anyone
 * may use them until authentication is on.
 */
export function isSessionOwner(records: RecordSpace, id: number, user: string, mode: AuthMode): boolean {
  const session = sessionDraft(records).session(id);
  if (session === undefined || session.user === user) return true;
  return !session.hasOwner && mode !== 'on';
}

/**
 * Whether the session id, sequence number and `ackedBelow` are valid. Before a client frame enters the log, these
 * fields are only checked to be integers, and invalid values must not crash the node.
 */
function isStamp({ id, sequence, ackedBelow }: SessionStamp): boolean {
  return isCount(id) && isCount(sequence) && isCount(ackedBelow) && ackedBelow <= sequence;
}

function isCount(part: number): boolean {
  return Number.isSafeInteger(part) && part >= 1;
}

/**
 * Moves the session's deadline to `timeMs + ttlMs`, but only if that is more than `ttlMs / 8` later than the current
 * deadline. Most commands therefore leave the deadline unchanged.
 */
function extendSession(session: ActiveSession, timeMs: number): void {
  const deadlineMs = timeMs + session.ttlMs;
  if (deadlineMs - session.deadlineMs > session.ttlMs / 8) session.deadlineMs = deadlineMs;
}

function refused(code: CommandRefusal, message: string): Admission {
  return { kind: 'answered', outcome: { kind: 'refused', code, message } };
}
