/** The response to `GET /costs`: who has taken a node's time recently. */

export const COST_GROUPINGS = ['client', 'user', 'kind', 'prefix'] as const;
export type CostGrouping = (typeof COST_GROUPINGS)[number];

/** Time in ms for which a node retains its samples. */
export const COST_WINDOW_MS_MAX = 300_000;
/** Number of a key's levels that a sample retains. */
export const PREFIX_DEPTH_MAX = 4;

/** The parameters of `GET /costs`. */
export interface CostQuery {
  readonly by: CostGrouping;
  readonly windowMs: number;
  /** Number of a key's levels in a prefix, as far as the caller may read them. */
  readonly depth: number;
}

export const DEFAULT_COST_QUERY: CostQuery = { by: 'client', windowMs: 10_000, depth: 1 };

/**
 * Whose time a row has.
 *
 * - `client`: the clients that the row names
 * - `hidden`: the clients of other users, for a caller without the permission `cluster:audit`
 * - `replication`: applying the writes that another node has accepted
 * - `maintenance`: applying the cluster's own commands, such as expiries
 * - `unattributed`: all else for which the thread was busy, such as Raft's messages, storage and garbage collection
 */
export type CostSource = 'client' | 'hidden' | 'replication' | 'maintenance' | 'unattributed';

/** A row has the labels of its grouping, and omits the others. A client chooses its own name, which may be any text. */
export interface CostRow {
  readonly source: CostSource;
  readonly client?: string | undefined;
  readonly user?: string | undefined;
  readonly address?: string | undefined;
  /** The state machine and the kind of request, such as `kv put`. */
  readonly kind?: string | undefined;
  /** A prefix of keys, or the name of a collection, a queue or a service. */
  readonly prefix?: string | undefined;
  /** Fraction of the time of the node's main thread, from 0 to 1. */
  readonly share: number;
  /** By client or user: accepted requests per second. Each write of a batch counts. */
  readonly requestsPerSecond?: number | undefined;
  /** By client or user: the requests per second that a rate limit has refused. */
  readonly throttledPerSecond?: number | undefined;
  /** By client or user: the size of the accepted commands per second, which every node must store. */
  readonly writtenBytesPerSecond?: number | undefined;
  /** By client or user: the mean time from the arrival of a sampled request to its response. */
  readonly latencyMs?: number | undefined;
  /** The kind and prefix that take most of the row's time. */
  readonly mostly?: string | undefined;
}

export interface NodeCosts {
  /** The time that the rows cover. It is shorter than requested on a node that has just started. */
  readonly windowMs: number;
  /** The rows with the largest shares, the largest first. */
  readonly rows: readonly CostRow[];
  /** Number of further rows. */
  readonly omitted: number;
  /** By client or user: the throttled rows, and then those with the highest latency. */
  readonly slowest: readonly CostRow[];
}
