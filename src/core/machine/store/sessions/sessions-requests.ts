import type { CommandRefusal } from '../../framework/command.ts';
import { withDefault, field, pageLimit } from '../../framework/field.ts';
import { SESSION_TTL_MAX_MS, SESSION_TTL_MIN_MS } from '../../framework/limits.ts';
import { part, type Principal, type Requests } from '../../framework/requests.ts';
import type { SessionRecord } from './session-records.ts';

// Commands, queries and results of the state machine `sessions`.

export type SessionsCommand =
  /** `drawnId` is a random session id. The leader adds it before the command enters the log: see `withRandomSessionId`. */
  | {
      readonly kind: 'open';
      readonly ttlMs: number;
      readonly drawnId?: number;
      /** The user who opens the session. The leader adds this field; entries before cluster version 11 lack it. */
      readonly by?: Principal;
    }
  | { readonly kind: 'keep-alive'; readonly id: number }
  | { readonly kind: 'close'; readonly id: number };

export type SessionsResult =
  /** The client sends `id` with every command of the session, in the `SessionStamp`. */
  | { readonly kind: 'opened'; readonly id: number; readonly ttlMs: number }
  | { readonly kind: 'kept-alive'; readonly id: number }
  /** `existed` is false if the session had been removed before. */
  | { readonly kind: 'closed'; readonly id: number; readonly existed: boolean }
  /** Clients never see this result, because the root state machine turns it into a rejection of the command. */
  | { readonly kind: 'refused'; readonly code: CommandRefusal; readonly message: string };

export type SessionsQuery =
  | { readonly kind: 'count' }
  /** Lists the sessions with ids above `after`, at most `limit`. */
  | { readonly kind: 'list'; readonly after: number; readonly limit: number };

export type SessionsQueryResult =
  | { readonly kind: 'count'; readonly count: number }
  | { readonly kind: 'list'; readonly sessions: readonly SessionRecord[]; readonly more: boolean };

const id = field.integer({ min: 1 });
const nothing = (): void => undefined;

/** Any user may have a session. `isSessionOwner` checks ownership. */
export const SESSION_REQUESTS: Requests<SessionsCommand, SessionsResult, SessionsQuery, SessionsQueryResult> =
  {
    name: 'sessions',
    isFree: true,
    commands: {
      open: {
        fields: { ttlMs: field.integer({ min: SESSION_TTL_MIN_MS, max: SESSION_TTL_MAX_MS }) },
        needs: nothing,
      },
      'keep-alive': { fields: { id }, needs: nothing },
      close: { fields: { id }, needs: nothing },
    },
    queries: {
      // Clients use this query to learn the store's current revision.
      count: { needs: nothing },
      list: {
        fields: {
          after: withDefault(field.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 1 }), 0),
          limit: pageLimit(1_000),
        },
        needs: part('read', 'sessions'),
      },
    },
  };
