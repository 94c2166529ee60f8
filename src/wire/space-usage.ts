/** The response to `GET /usage`: what takes the space of a node's state. */

/**
 * What a row measures.
 *
 * - `history`: the events that watches can replay, and the values that they have replaced, by prefix. It does not count towards
 *   `stateBytesMax`, since a full store compacts it.
 * - `machine`: another state machine, such as the registry or a custom one
 * - `other`: the cluster's own records, such as sessions, leases and users
 */
export type UsageKind =
  | 'keys'
  | 'idempotency-records'
  | 'history'
  | 'kept-history'
  | 'collection'
  | 'queue'
  | 'shop'
  | 'machine'
  | 'other';

export interface UsageRow {
  readonly kind: UsageKind;
  /**
   * The prefix, or the name of the collection, queue or state machine. The row without one has the rest of its kind: keys
   * without a further level, metadata, rows beyond the largest, and names that the caller may not see.
   */
  readonly name?: string | undefined;
  /** Stored size. A collection's includes its indexes, and a queue's is an estimate. */
  readonly bytes: number;
  /** Number of keys, documents or messages, or of the changes of keys in the history. */
  readonly count?: number | undefined;
}

export interface SpaceUsage {
  /** The largest first. */
  readonly rows: readonly UsageRow[];
  /** Sum of the rows. Without a prefix, it is the node's `stateBytes`, apart from what was written during the count. */
  readonly bytes: number;
}
