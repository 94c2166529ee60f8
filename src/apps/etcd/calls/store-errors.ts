import { ERROR_FACTS, type ErrorCode, StoreError } from '../../../lib/base/errors.ts';
import { type EtcdCode, EtcdError, TooLargeError } from './etcd-error.ts';

const TIMED_OUT = 'request timed out';

/**
 * The etcd code and text for each store error (`rpctypes/error.go`). Clients resume their streams after `unavailable`.
 * All other store errors become `unknown`, with the store's message.
 */
const ETCD_ERRORS: Readonly<Partial<Record<ErrorCode, readonly [EtcdCode, string]>>> = {
  NO_LEADER: ['unavailable', 'no leader'],
  NOT_LEADER: ['unavailable', 'no leader'],
  LEADERSHIP_LOST: ['unavailable', `${TIMED_OUT}, possibly due to previous leader failure`],
  UNREACHABLE: ['unavailable', `${TIMED_OUT}, possibly due to connection lost`],
  READ_UNCONFIRMED: ['unavailable', TIMED_OUT],
  TIMEOUT: ['unavailable', TIMED_OUT],
  TRANSFER_FAILED: ['unavailable', TIMED_OUT],
  SESSION_EXPIRED: ['unavailable', TIMED_OUT],
  RESULT_ERASED: ['unavailable', TIMED_OUT],
  SHUTTING_DOWN: ['unavailable', 'server stopped'],
  CLOSED: ['unavailable', 'server stopped'],
  TOO_BUSY: ['resource-exhausted', 'too many requests'],
  SESSION_LIMIT: ['resource-exhausted', 'too many requests'],
  CONNECTION_LIMIT: ['resource-exhausted', 'too many requests'],
  WATCH_LIMIT: ['resource-exhausted', 'too many requests'],
  NO_SPACE: ['resource-exhausted', 'mvcc: database space exceeded'],
  DISK_FULL: ['resource-exhausted', 'mvcc: database space exceeded'],
  REVISION_COMPACTED: ['out-of-range', 'mvcc: required revision has been compacted'],
  REVISION_FUTURE: ['out-of-range', 'mvcc: required revision is a future revision'],
  LEASE_GONE: ['not-found', 'requested lease not found'],
  LEASE_EXISTS: ['failed-precondition', 'lease already exists'],
  DENIED: ['permission-denied', 'permission denied'],
  MEMBER_UNKNOWN: ['not-found', 'member not found'],
  MEMBER_EXISTS: ['failed-precondition', 'member ID already exist'],
  LEARNER_BEHIND: ['failed-precondition', 'can only promote a learner member which is in sync with leader'],
  QUORUM_AT_RISK: ['failed-precondition', 're-configuration failed due to not enough started members'],
};

/** Store error codes that become `invalid-argument`, with the store's message as the explanation. */
const INVALID_REQUEST_CODES: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'KEY_INVALID',
  'UNKNOWN_MACHINE',
  'CHANGE_INVALID',
];

/**
 * Translates an error to the equivalent etcd error.
 *
 * @param hasToken - whether the caller presented a token
 * @returns undefined if the error is a bug
 */
export function etcdErrorOf(error: unknown, hasToken: boolean): EtcdError | undefined {
  if (error instanceof EtcdError) return error;
  if (!(error instanceof StoreError)) return undefined;
  const { code, message, reason } = error;
  // Report a timeout: an earlier attempt may have taken effect, and clients treat a rejection as a definite failure.
  if (error.outcome === 'unknown' && ERROR_FACTS[code].outcome === 'not-applied')
    return new EtcdError('unavailable', TIMED_OUT, { cause: error });
  if (reason === 'no-delegation')
    return new EtcdError('permission-denied', `permission denied: ${message}`, { cause: error });
  // Anonymous callers may have some permissions, but clients log in only after this error.
  if (reason === 'anonymous-denied' && !hasToken)
    return new EtcdError('invalid-argument', 'user name is empty', { cause: error });
  // A node rejected the connection's credentials: return the errors that make etcd clients log in again.
  // A user without a role is excluded, because another login would not help.
  if (code === 'DENIED' && error.cause instanceof StoreError && reason !== 'no-role')
    return hasToken
      ? new EtcdError('unauthenticated', 'invalid auth token', { cause: error })
      : new EtcdError('invalid-argument', 'user name is empty', { cause: error });
  if (code === 'VALUE_TOO_LARGE' || code === 'FRAME_TOO_LARGE')
    return new TooLargeError(undefined, { cause: error });
  const meaning: readonly [EtcdCode, string] = ETCD_ERRORS[code] ?? [
    INVALID_REQUEST_CODES.includes(code) ? 'invalid-argument' : 'unknown',
    message,
  ];
  return new EtcdError(...meaning, { cause: error });
}
