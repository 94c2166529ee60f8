/**
 * Reclaims space in a full store. The leader requests this through a log entry, so all nodes delete the same records:
 * first the watch history, then the sessions of clients that are gone.
 */

import type { RecordTree } from '../../records/record-tree.ts';
import type { ReclaimSpace } from '../framework/internal-command.ts';
import type { RootState } from '../framework/root-records.ts';
import { trimHistory } from '../store/history/history.ts';
import {
  bytesOfReplies,
  getSession,
  removeSession,
  type SessionRecord,
  sessionsAfter,
} from '../store/sessions/session-records.ts';

/** Trims the history, and closes the sessions that are still abandoned. */
export function reclaimSpace(tree: RecordTree, state: RootState, command: ReclaimSpace): RootState {
  const records = tree.space(SESSIONS);
  for (const id of command.endSessions) {
    const session = getSession(records, id);
    if (session !== undefined && isAbandoned(session, state.timeMs)) removeSession(records, session);
  }
  return trimHistory(tree, state, command.historyBytesMax);
}

/** A batch of abandoned sessions that may be closed to reclaim space, and the id after which to continue the scan. */
export interface AbandonedSessions {
  readonly ids: readonly number[];
  readonly after: number;
}

/** Finds abandoned sessions with at least `bytesMin` bytes of replies. Each call checks the next few ids above `after`. */
export function findAbandonedSessions(
  tree: RecordTree,
  timeMs: number,
  after: number,
  bytesMin: number,
): AbandonedSessions {
  const records = tree.space(SESSIONS);
  const next = [...sessionsAfter(records, after, CHECKED_MAX)];
  const gone = next.filter(
    (session) => isAbandoned(session, timeMs) && bytesOfReplies(records, session.id) >= bytesMin,
  );
  const isLast = next.length < CHECKED_MAX;
  return { ids: gone.map(({ id }) => id), after: isLast ? 0 : (next.at(-1)?.id ?? 0) };
}

const SESSIONS = 'sessions';

/** Maximum number of sessions checked, and so closed, per log entry. It is low: a session may have hundreds of records. */
const CHECKED_MAX = 16;

/**
 * Returns whether a session is abandoned: less than half of its TTL is left. A live client would have sent a
 * keep-alive, which it does at least every third of the TTL.
 */
function isAbandoned({ deadlineMs, ttlMs }: SessionRecord, timeMs: number): boolean {
  return deadlineMs - timeMs < ttlMs / 2;
}
