import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';

interface ObservedSession {
  readonly ttlMs: number;
  deadlineMs: number;
}

const NAME = 'sessions live';
/**
 * Fraction of a session's TTL that is guaranteed to remain after a command. It is below 1 because the store extends
 * the deadline only if that adds more than 1/8 of the TTL.
 */
const MOVED_SHARE = 7 / 8;

/** A full store may evict a session that has been idle for more than this fraction of its TTL. */
const GONE_SHARE = 1 / 2;

/**
 * Checks that a session does not expire before its TTL has passed since its client's last command, in log time.
 * Only a full store may evict a session earlier, and only if the client appears to be gone.
 *
 * @throws Violation
 */
export function checkSessionsLive({ entries }: Pick<CommittedHistory, 'entries'>): void {
  const sessions = new Map<number, ObservedSession>();
  for (const { index, logged, outcome } of entries.values()) {
    const { timeMs } = logged;
    const opened = outcome.kind === 'applied' ? openedSession(outcome.result) : undefined;
    if (opened !== undefined) {
      const { id, ttlMs } = opened;
      sessions.set(id, { ttlMs, deadlineMs: timeMs + ttlMs });
    }
    const closed = closedId(logged.body);
    if (closed !== undefined) sessions.delete(closed);
    for (const id of evictedIds(logged.body)) {
      const { deadlineMs = 0, ttlMs = 0 } = sessions.get(id) ?? {};
      if (deadlineMs - timeMs < ttlMs * GONE_SHARE) sessions.delete(id);
    }
    const session = logged.session === undefined ? undefined : sessions.get(logged.session.id);
    if (session === undefined) continue;
    if (outcome.kind === 'refused' && outcome.code === 'SESSION_EXPIRED') {
      claim(
        timeMs >= session.deadlineMs,
        NAME,
        () =>
          `entry ${index} finds session ${logged.session?.id} expired, ${session.deadlineMs - timeMs} ms before its time`,
      );
    } else if (outcome.kind === 'applied') {
      session.deadlineMs = Math.max(session.deadlineMs, timeMs + session.ttlMs * MOVED_SHARE);
    }
  }
}

/** Returns the session that this result opened, or undefined if it opened none. */
function openedSession(result: unknown): { readonly id: number; readonly ttlMs: number } | undefined {
  const opened = (result ?? {}) as { readonly kind?: string; readonly id: number; readonly ttlMs: number };
  return opened.kind === 'opened' ? opened : undefined;
}

/** Returns the ids of the sessions that a full store asks to evict. */
function evictedIds(body: unknown): readonly number[] {
  const { endSessions = [] } = (body ?? {}) as { readonly endSessions?: readonly number[] };
  return endSessions;
}

function closedId(body: unknown): number | undefined {
  const { kind, id } = (body ?? {}) as { readonly kind?: string; readonly id?: number };
  return kind === 'close' ? id : undefined;
}
