import { present } from '../../../../lib/base/assert.ts';
import { fromOrderedKey } from '../../../../lib/base/binary-string.ts';
import type { Random } from '../../../../lib/base/random.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf } from '../../framework/built-in-machine.ts';
import { expireRecordsMax, SESSIONS_MAX } from '../../framework/limits.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import type { Principal } from '../../framework/requests.ts';
import { SINCE } from '../../framework/since.ts';
import * as table from './session-records.ts';
import {
  SESSION_REQUESTS,
  type SessionsCommand,
  type SessionsQuery,
  type SessionsQueryResult,
  type SessionsResult,
} from './sessions-requests.ts';

export type * from './sessions-requests.ts';

/**
 * The state machine `sessions`: opens and closes the client sessions that make retries idempotent. Its own commands
 * are sent outside any session, without a `SessionStamp`.
 *
 * A session expires when its client sends nothing for the session's TTL, in log time. A session may expire up to
 * TTL / 8 early, because activity extends the deadline in steps. Clients should send a keep-alive after TTL / 3.
 */
export const sessions: MachineOf<typeof SESSION_REQUESTS> = defineBuiltInMachine(SESSION_REQUESTS, {
  apply: (records, command, at) => ({ result: applySessions(records, command, at), events: [] }),
  query: querySessions,
  expire,
  nextDeadlineMs: (records) => table.SESSION_DEADLINES.firstMs(records),
  // A full store still opens sessions, because clients need one even to delete data. A session is small, and there
  // are at most SESSIONS_MAX.
  mayGrow: () => false,
});

/** Lowest random session id, above every log index. Ids stay below 2^48, the limit for integers in a frame. */
const RANDOM_ID_MIN: number = 2 ** 47;

/**
 * Adds a random id and the user to a command that opens a session. Returns other commands unchanged. The leader does
 * this before the command enters the log, because state machines must be deterministic.
 *
 * A log index is not a safe id. If all nodes are restored from older copies of their data directories, the log reuses
 * indexes. A client that is still running would then share its session with a new client, and get the replies to that
 * client's commands.
 */
export function withRandomSessionId(
  command: SessionsCommand,
  random: Random,
  by: Principal | undefined,
): SessionsCommand {
  if (command.kind !== 'open') return command;
  const drawnId = RANDOM_ID_MIN + random.integer(0, 2 ** 15 - 2) * 2 ** 32 + random.integer(0, 2 ** 32 - 1);
  if (by === undefined) return { ...command, drawnId };
  const { user, address } = by;
  return { ...command, drawnId, by: { user, address } };
}

function applySessions(records: Records, command: SessionsCommand, at: At): SessionsResult {
  switch (command.kind) {
    case 'open':
      return open(records, command, at);
    case 'keep-alive':
      return keepAlive(records, command.id, at);
    case 'close': {
      const session = table.getSession(records, command.id);
      if (session !== undefined) table.removeSession(records, session);
      return { kind: 'closed', id: command.id, existed: session !== undefined };
    }
  }
}

function open(
  records: Records,
  { ttlMs, drawnId, by }: Extract<SessionsCommand, { kind: 'open' }>,
  at: At,
): SessionsResult {
  if (table.countSessions(records) >= SESSIONS_MAX) {
    return { kind: 'refused', code: 'SESSION_LIMIT', message: `${SESSIONS_MAX} sessions are open already` };
  }
  let id = at.clusterVersion >= SINCE.randomSessionIds ? (drawnId ?? at.index) : at.index;
  // A collision of random ids is extremely unlikely, but must not crash the cluster.
  while (table.getSession(records, id) !== undefined) id += 1;
  table.addSession(records, {
    id,
    ttlMs,
    deadlineMs: at.timeMs + ttlMs,
    ackedBelow: 1,
    openedWallMs: at.wallMs,
    ...(by !== undefined && { by }),
  });
  return { kind: 'opened', id, ttlMs };
}

function keepAlive(records: Records, id: number, at: At): SessionsResult {
  const session = table.getSession(records, id);
  if (session === undefined || session.deadlineMs <= at.timeMs) {
    return { kind: 'refused', code: 'SESSION_EXPIRED', message: `session ${id} has expired or was closed` };
  }
  table.updateSession(records, session, { ...session, deadlineMs: at.timeMs + session.ttlMs });
  return { kind: 'kept-alive', id };
}

/**
 * Removes expired sessions, up to about `expireRecordsMax` records per call. An expired session's commands are
 * rejected even if the session is not removed yet.
 */
function expire(records: Records, at: At): readonly MachineEvent[] {
  const recordsMax = expireRecordsMax(at);
  let removed = 0;
  while (removed < recordsMax) {
    const [id] = table.SESSION_DEADLINES.due(records, at.timeMs, 1).map(fromOrderedKey);
    if (id === undefined) break;
    const session = present(table.getSession(records, id), 'a deadline belongs to a session');
    removed += table.removeSession(records, session);
  }
  return [];
}

function querySessions(records: ReadRecords, query: SessionsQuery): SessionsQueryResult {
  if (query.kind === 'count') return { kind: 'count', count: table.countSessions(records) };
  const found = [...table.sessionsAfter(records, query.after, query.limit + 1)];
  return { kind: 'list', sessions: found.slice(0, query.limit), more: found.length > query.limit };
}
