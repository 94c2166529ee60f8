import type { ClusterErrorKind } from '../../cluster/cluster-error.ts';
import type { ErrorCode } from '../../src/lib/base/errors.ts';

/** Exit statuses of the commands, for scripts. */
export const EXIT = {
  done: 0,
  notFoundOrFalse: 1,
  badUsage: 2,
  notReachable: 3,
  timedOutOrUnknown: 4,
  denied: 5,
  conflict: 6,
  interrupted: 130,
} as const;

export type ExitStatus = (typeof EXIT)[keyof typeof EXIT];

/** Exit status for each error code. A code that is missing here is a compile error. */
export const EXIT_STATUS: Readonly<Record<ErrorCode, ExitStatus>> = {
  BAD_REQUEST: EXIT.badUsage,
  KEY_INVALID: EXIT.badUsage,
  VALUE_TOO_LARGE: EXIT.badUsage,
  UNKNOWN_MACHINE: EXIT.badUsage,
  FRAME_TOO_LARGE: EXIT.badUsage,
  CONFIG_INVALID: EXIT.badUsage,
  DIRECTORY_MISMATCH: EXIT.badUsage,
  DIRECTORY_LOCKED: EXIT.badUsage,
  PORT_IN_USE: EXIT.badUsage,
  UNREACHABLE: EXIT.notReachable,
  NOT_LEADER: EXIT.notReachable,
  NO_LEADER: EXIT.notReachable,
  READ_UNCONFIRMED: EXIT.notReachable,
  SHUTTING_DOWN: EXIT.notReachable,
  PROTOCOL_VERSION: EXIT.notReachable,
  PROTOCOL_VIOLATION: EXIT.notReachable,
  CLUSTER_MISMATCH: EXIT.notReachable,
  NODE_MISMATCH: EXIT.notReachable,
  CONNECTION_LIMIT: EXIT.notReachable,
  NOT_ENCRYPTED: EXIT.notReachable,
  TIMEOUT: EXIT.timedOutOrUnknown,
  LEADERSHIP_LOST: EXIT.timedOutOrUnknown,
  SESSION_EXPIRED: EXIT.timedOutOrUnknown,
  RESULT_ERASED: EXIT.timedOutOrUnknown,
  CLOSED: EXIT.timedOutOrUnknown,
  TOO_BUSY: EXIT.timedOutOrUnknown,
  SESSION_LIMIT: EXIT.timedOutOrUnknown,
  WATCH_LIMIT: EXIT.timedOutOrUnknown,
  DENIED: EXIT.denied,
  CERTIFICATE_REFUSED: EXIT.denied,
  NO_SPACE: EXIT.denied,
  JOB_FAILED: EXIT.notFoundOrFalse,
  JOB_UNKNOWN: EXIT.notFoundOrFalse,
  COLLECTION_UNKNOWN: EXIT.notFoundOrFalse,
  INDEX_UNKNOWN: EXIT.notFoundOrFalse,
  INDEX_NOT_READY: EXIT.timedOutOrUnknown,
  INDEX_FAILED: EXIT.conflict,
  DUPLICATE: EXIT.conflict,
  DEFINITION_CONFLICT: EXIT.conflict,
  MIGRATION_FAILED: EXIT.conflict,
  MACHINE_FAILED: EXIT.denied,
  AMNESIA: EXIT.denied,
  LOG_CORRUPT: EXIT.denied,
  STATE_CORRUPT: EXIT.denied,
  DISK_FULL: EXIT.denied,
  DISK_FAILED: EXIT.denied,
  BACKUP_CORRUPT: EXIT.denied,
  BACKUP_LATE: EXIT.conflict,
  REVISION_COMPACTED: EXIT.conflict,
  REVISION_FUTURE: EXIT.conflict,
  SEQUENCE_STALE: EXIT.conflict,
  LEASE_GONE: EXIT.notFoundOrFalse,
  LEASE_EXISTS: EXIT.conflict,
  LOCK_GONE: EXIT.conflict,
  MEMBER_UNKNOWN: EXIT.badUsage,
  CHANGE_INVALID: EXIT.badUsage,
  MEMBER_EXISTS: EXIT.conflict,
  MEMBER_REMOVED: EXIT.denied,
  LEARNER_BEHIND: EXIT.conflict,
  QUORUM_AT_RISK: EXIT.conflict,
  TRANSFER_FAILED: EXIT.timedOutOrUnknown,
  VERSION_UNSUPPORTED: EXIT.conflict,
  ABORTED: EXIT.interrupted,
};

/** Exit status for the codes of an `OperationError` that do not mean bad usage. */
export const OPERATION_STATUS: Readonly<Record<string, ExitStatus>> = {
  NOT_FOUND: EXIT.notFoundOrFalse,
  IDENTITY_MISMATCH: EXIT.denied,
  CHANGED: EXIT.conflict,
  RESTART_RUNNING: EXIT.conflict,
  S3_ARCHIVED: EXIT.denied,
  S3_DENIED: EXIT.denied,
  S3_UNREACHABLE: EXIT.notReachable,
};

/** Exit status for each failure of a command on a local cluster. */
export const CLUSTER_STATUS: Readonly<Record<ClusterErrorKind, ExitStatus>> = {
  'no-cluster': EXIT.notFoundOrFalse,
  'not-running': EXIT.notFoundOrFalse,
  'bad-request': EXIT.badUsage,
  'directory-damaged': EXIT.badUsage,
  'no-leader': EXIT.notReachable,
  'node-failed': EXIT.notReachable,
  denied: EXIT.denied,
  timeout: EXIT.timedOutOrUnknown,
  interrupted: EXIT.interrupted,
};

type Meanings = Readonly<Record<number, string>>;

/** Meaning of each exit status of a command. */
export const EXIT_MEANINGS: Meanings = {
  [EXIT.done]: 'done',
  [EXIT.notFoundOrFalse]: 'not found or condition false',
  [EXIT.badUsage]: 'bad usage',
  [EXIT.notReachable]: 'cluster not reachable',
  [EXIT.timedOutOrUnknown]: 'timed out or outcome unknown',
  [EXIT.denied]: 'denied',
  [EXIT.conflict]: 'conflict or compacted revision',
  [EXIT.interrupted]: 'interrupted',
};

/** Explains exit statuses at the end of a help page. */
export function exitStatusHelp(meanings: Meanings): string {
  const parts = Object.entries(meanings).map(([status, meaning]) => `${status} ${meaning}`);
  return `Exit status: ${parts.join(', ')}.`;
}
