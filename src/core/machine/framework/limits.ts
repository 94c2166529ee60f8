/**
 * Limits that affect the result of a command. Every node must compute the same result, so they are fixed by the release
 * and are not configurable. A limit may only change on all nodes together.
 */

import type { At } from './machine.ts';
import { SINCE } from './since.ts';

// Before cluster version 11, this is also the maximum.
/** Minimum number of revisions that the history retains, regardless of age. */
export const HISTORY_REVISIONS_RETAINED = 10_000;
/** Maximum size in bytes of the history's events before cluster version 11. */
export const HISTORY_BYTES_MAX: number = 64 * 1024 * 1024;
/** Retention period of the MVCC history, in log time. */
export const MVCC_AGE_MS = 600_000;
/** Maximum size in bytes of retained events and replaced records: a quarter of the default `stateBytesMax`. */
export const MVCC_BYTES_MAX: number = 256 * 1024 * 1024;

/** Maximum number of open sessions. */
export const SESSIONS_MAX = 10_000;
/** Maximum number of commands per session whose replies the client has not yet acknowledged. */
export const SESSION_WINDOW = 4096;
/** Minimum TTL of a client session. */
export const SESSION_TTL_MIN_MS = 1_000;
/** Maximum TTL of a client session. */
export const SESSION_TTL_MAX_MS = 3_600_000;

type Version = Pick<At, 'clusterVersion'>;

/**
 * Returns the approximate maximum number of records that one round of expiry processes; a later command continues
 * the work. Before cluster version 6 the limit was higher, and a round took up to 100 ms.
 */
export function expireRecordsMax({ clusterVersion }: Version): number {
  return clusterVersion >= SINCE.shortSteps ? 256 : 4_096;
}

/**
 * Returns the maximum number of keys that one delete-range command removes; the command's result says whether more
 * remain. Cluster versions 6 to 10 use a lower limit, which keeps each command short.
 */
export function deleteRangeMax({ clusterVersion }: Version): number {
  const isShort = clusterVersion >= SINCE.shortSteps && clusterVersion < SINCE.largeRangeDeletes;
  return isShort ? 1_000 : 10_000;
}

/** Maximum number of instances in the service registry. */
export const REGISTRY_INSTANCES_MAX = 50_000;

/** Time in ms for which the registry remembers the drain of an instance whose registration has expired. */
export const REMEMBERED_DRAIN_MS = 86_400_000;

/** Maximum number of such drains. A further one replaces the oldest. */
export const REMEMBERED_DRAINS_MAX = 10_000;

/** Maximum number of characters of a state machine's failure message that an outcome retains. */
export const FAILURE_MESSAGE_MAX = 256;

/** Maximum total quantity of one product that can ever be supplied. */
export const SUPPLIED_MAX = 1_000_000_000_000;

/**
 * Size limits for the values that custom state machines produce, in bytes as measured by `sizeOf`. Non-ASCII text may
 * be three times as large when encoded.
 *
 * The limits are below what messages to clients and nodes can carry, since a larger record or result could be stored
 * but never sent. A test compares these limits with all message limits.
 */
export const RECORD_BYTES_MAX: number = 32 * 1024 * 1024;
/**
 * Maximum size of a command's result in bytes. It is lower than the record limit, since results are retained for
 * retries and one record may hold `REPLIES_PER_RECORD` of them.
 */
export const RESULT_BYTES_MAX: number = 4 * 1024 * 1024;
/** Maximum size of a query's result. */
export const QUERY_RESULT_BYTES_MAX: number = 16 * 1024 * 1024;
/** Maximum total size in bytes of the events of one command. */
export const EVENTS_BYTES_MAX: number = 16 * 1024 * 1024;
/** Maximum size of an event's key. */
export const EVENT_KEY_BYTES_MAX: number = 128 * 1024;
/** Longest kind of an event. */
export const EVENT_KIND_LENGTH_MAX = 64;
/** Maximum number of fields in one object of a command, result, event or record. */
export const OBJECT_FIELDS_MAX = 65_535;

/**
 * Fraction of `stateBytesMax` above which the store is reported as full. It is below 1 so that the alarm does not flap:
 * clients that acknowledge replies keep freeing a little space, so a full store accepts an occasional command.
 */
export const STORE_FULL_SHARE = 0.98;
/** Fraction by which a full store may exceed `stateBytesMax` for commands that finish or maintain existing work. */
export const STORE_RESERVE_SHARE = 0.1;
/**
 * What determines the store's size limit: the node's `configuration`; the `default` until all members have reported their
 * memory; a member's `memory`; the `maximum` of derived limits; or the size of the `data`, which exceeded a learner's memory.
 */
export const STATE_LIMIT_CAUSES = ['configuration', 'default', 'memory', 'maximum', 'data'] as const;
export type StateLimitCause = (typeof STATE_LIMIT_CAUSES)[number];

/**
 * Minimum number of revisions and IDs that a recovered or restored cluster skips if its host's clock is behind the restored
 * state.
 */
export const REVISIONS_SKIPPED = 1_000_000_000;

/** Maximum size in bytes of a key or value in a batch. A larger write gains little, and is sent alone. */
export const BATCH_FIELD_BYTES_MAX = 4096;
