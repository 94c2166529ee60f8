import { UnreadableValueError } from '../core/records/cold-values.ts';
import type { ReplicaStatus } from '../core/replica/shared/status.ts';
import { ERROR_FACTS, type ErrorCode, StoreError } from '../lib/base/errors.ts';

/** Why a node is no longer running. */
export type StopReason =
  | { readonly kind: 'asked' }
  | {
      readonly kind: 'failed';
      readonly code: ErrorCode;
      readonly message: string;
      readonly advice?: string;
      /** Whether threads are still blocked on the disk, so that `process.exit` would hang. SIGKILL still works. */
      readonly isStuck?: boolean;
    };

/** Stop reason of a node that restarts within its process: see `ReloadingNode`. */
export const STATE_INTERRUPTED: Extract<StopReason, { kind: 'failed' }> = {
  kind: 'failed',
  code: 'MACHINE_FAILED',
  message:
    'the time limit for custom state machines interrupted the store, so the node reloads its state from disk',
};

/** Like `STATE_INTERRUPTED`. The restart verifies the whole state, and replaces a damaged one by that of a peer. */
export const VALUE_UNREADABLE: Extract<StopReason, { kind: 'failed' }> = {
  kind: 'failed',
  code: 'STATE_CORRUPT',
  message: 'a value on disk is damaged or unreadable, so the node verifies and reloads its state',
};

/** Whether a node that stops for this reason restarts within its process. */
export function isReload(reason: StopReason): boolean {
  return reason === STATE_INTERRUPTED || reason === VALUE_UNREADABLE;
}

/** Exit code for failures that have no specific code. */
export const EXIT_FAILURE = 1;

const EXIT_CODES: Partial<Readonly<Record<ErrorCode, number>>> = {
  CONFIG_INVALID: 3,
  DIRECTORY_LOCKED: 4,
  DIRECTORY_MISMATCH: 4,
  LOG_CORRUPT: 4,
  STATE_CORRUPT: 4,
  AMNESIA: 4,
  VERSION_UNSUPPORTED: 4,
  MEMBER_REMOVED: 7,
  PORT_IN_USE: 5,
  DISK_FULL: 6,
  DISK_FAILED: 6,
  // The following errors mean that a joining node was not admitted to the cluster.
  UNREACHABLE: 8,
  NO_LEADER: 8,
  TIMEOUT: 8,
  TOO_BUSY: 8,
  CLUSTER_MISMATCH: 8,
  MEMBER_EXISTS: 8,
  MEMBER_UNKNOWN: 8,
  CHANGE_INVALID: 8,
  QUORUM_AT_RISK: 8,
};

/** Returns the process exit code for an error; 1 for errors that have no specific code. */
export function exitCode(code: ErrorCode): number {
  return EXIT_CODES[code] ?? EXIT_FAILURE;
}

/**
 * Converts a `StoreError`, such as a disk failure, to a stop reason. Any other error is a bug, and is rethrown to crash
 * the process.
 */
export function failureOf(error: unknown): Extract<StopReason, { kind: 'failed' }> {
  if (error instanceof UnreadableValueError) return VALUE_UNREADABLE;
  if (!(error instanceof StoreError)) throw error;
  const { code, message, advice } = error;
  return { kind: 'failed', code, message, ...(advice === ERROR_FACTS[code].advice ? {} : { advice }) };
}

/** Returns the stop reason for a node whose release, or module of a state machine, is too old for the cluster. */
export function outdated(status: ReplicaStatus): Extract<StopReason, { kind: 'failed' }> {
  const { protocol, clusterVersion, outdatedModule } = status;
  if (outdatedModule !== undefined) {
    const advice = 'Start the node with the same `--machine` modules as the other nodes. Its data is intact.';
    return { kind: 'failed', code: 'VERSION_UNSUPPORTED', message: outdatedModule, advice };
  }
  const message =
    `the cluster version is ${clusterVersion}, and this release supports only up to ${protocol}: start the ` +
    'node with the release of the other nodes';
  return { kind: 'failed', code: 'VERSION_UNSUPPORTED', message };
}
