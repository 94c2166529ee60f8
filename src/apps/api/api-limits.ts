import { CALLER_POOL_LIMITS, type CallerPoolLimits } from '../shared/caller-pool.ts';
import { DRAIN_TIMEOUT_MS } from '../shared/event-stream.ts';
import { SERVER_LIMITS, type ServerLimits } from '../shared/server-limits.ts';

/** Limits of one `kvorum api` process. */
export interface ApiLimits extends ServerLimits, CallerPoolLimits {
  /** Maximum nesting of objects and lists in a body. */
  readonly depthMax: number;
  /** Maximum number of characters of a `$bigint`. */
  readonly bigintLengthMax: number;
  /** Maximum number of operations in a transaction. */
  readonly operationsMax: number;
  /** Maximum number of paths in `unset`, and in `increment`. */
  readonly pathsMax: number;
  /** Maximum bytes of documents that a transaction reads. A document counts for each operation on it. */
  readonly readBytesMax: number;
  /** Maximum time in ms that `receive` waits for a job. */
  readonly waitMsMax: number;
  /** Time in ms after which a watch whose client has stopped reading is disconnected. */
  readonly slowReaderMs: number;
  /** Time in ms for which the response to an `Idempotency-Key` is replayed. `--idempotency-ttl` sets it. */
  readonly idempotencyMs: number;
}

export const API_LIMITS: ApiLimits = {
  ...SERVER_LIMITS,
  ...CALLER_POOL_LIMITS,
  bodyBytesMax: 4 * 1_024 * 1_024,
  depthMax: 64,
  bigintLengthMax: 10_000,
  operationsMax: 1_000,
  pathsMax: 1_000,
  readBytesMax: 16 * 1_024 * 1_024,
  waitMsMax: 60_000,
  slowReaderMs: DRAIN_TIMEOUT_MS,
  idempotencyMs: 86_400_000,
};
