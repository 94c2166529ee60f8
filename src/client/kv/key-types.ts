import type { KvFilter, KvRangeDetails } from '../../core/machine/store/keys/kv-types.ts';
import type { Index, Revision } from '../../lib/base/flavor.ts';
import type { Bytes } from '../bytes.ts';
import type { LeaseId } from '../lease/lease-id.ts';
import type { ReadOptions, WriteOptions } from '../options.ts';
import type { KeyValue } from './key-value.ts';

/** Position of a reply in the store's history: its revision and its log index. */
export interface Placed {
  /** Store revision that the reply reflects. */
  readonly revision: Revision;
  /**
   * Index of the log entry that made the change, or of the last entry that the result reflects. Concurrent writes of
   * one client may share an entry, so order changes by `revision`.
   */
  readonly index: Index;
}

/** Position and staleness of the state that a read reflects. */
export interface Read extends Placed {
  /**
   * Maximum staleness in ms: the read may omit only writes acknowledged within this time before it was sent.
   * Undefined if the staleness is unknown.
   */
  readonly staleMs: number | undefined;
}

export interface DeleteOptions extends WriteOptions {
  /** Whether the result includes the key's previous record. */
  readonly previous?: boolean;
}

/** Options of a put. Give at most one of `ttlMs`, `lease` and `keepTtl`. Without them, the key never expires. */
export interface PutOptions extends DeleteOptions {
  /** TTL in ms, after which the cluster deletes the key: 1 ms to 285 years. */
  readonly ttlMs?: number;
  /** The cluster deletes the key when this lease expires or is revoked. */
  readonly lease?: LeaseId | { readonly id: LeaseId };
  /** Whether the key keeps its current TTL or lease. */
  readonly keepTtl?: boolean;
}

/** When a key expires. */
export interface KeyTime {
  /** Remaining TTL in ms; undefined if the key never expires. */
  readonly leftMs: number | undefined;
  /** Lease that the key is attached to. */
  readonly lease: LeaseId | undefined;
}

export interface PutResult extends Placed {
  readonly kind: 'put';
  readonly createRevision: Revision;
  /** Number of puts since the key was created; 1 for a new key. */
  readonly version: number;
  /** The key's record before the put. Undefined if the caller did not request it or the key is new. */
  readonly previous: KeyValue | undefined;
}

export interface DeleteResult extends Placed {
  readonly kind: 'deleted';
  /** False if the key did not exist. */
  readonly existed: boolean;
  readonly previous: KeyValue | undefined;
}

/** Conditions for a compare-and-swap, which must all hold. A revision or version of 0 means that the key must not exist. */
export interface Expectation {
  readonly modRevision?: Revision;
  readonly version?: number;
  readonly value?: Bytes;
}

/** Result of a command whose condition did not hold. It changed nothing. */
export interface ConditionFailed extends Placed {
  readonly kind: 'condition-failed';
  /** The key's current state; undefined if it does not exist. */
  readonly current: KeyValue | undefined;
}

/** All keys with a prefix, or a key range with an exclusive end. The empty prefix matches all keys. */
export type KeyRange = { readonly prefix: Bytes } | { readonly from: Bytes; readonly to?: Bytes };

/**
 * The keys to delete. Each bound may be omitted, but not unset or empty. `all` selects every key except Kvorum's own,
 * below `kvorum/`.
 */
export type DeletedRange = KeyRange | { readonly to: Bytes } | { readonly all: true };

export interface RevisionOptions extends ReadOptions {
  /** Reads the keys as they were at this store revision; see `client.past`. */
  readonly revision?: Revision;
}

/** Options of a range read. They can filter keys by revision, and sort by a field other than the key. */
export interface RangeOptions extends ReadOptions, KvRangeDetails {
  /** Maximum number of entries per page: 1 to 10,000, which is the default. */
  readonly limit?: number;
  /** Whether to read from the last key to the first. */
  readonly reverse?: boolean;
  /** Whether to omit the values. */
  readonly keysOnly?: boolean;
}

export interface ScanOptions extends Omit<RangeOptions, 'sortBy' | 'limit'> {
  /** Maximum number of entries that each read fetches: 1 to 10,000, which is the default. */
  readonly pageSize?: number;
  /** Whether all pages are read at the same revision: that of the first page, unless `revision` is given. */
  readonly snapshot?: boolean;
}

export interface ListOptions extends Omit<ScanOptions, keyof KvFilter | 'reverse'> {
  /** Separator that divides keys into levels; `/` by default. */
  readonly delimiter?: Bytes;
}

export interface DeleteRangeOptions extends WriteOptions {
  /**
   * Whether a range of more than 10,000 keys may be deleted non-atomically, in several revisions. While other clients
   * wait, the parts after the first are smaller, unless the call has a `timeoutMs` or a `fence`.
   */
  readonly inParts?: boolean;
}

export interface Page extends Read {
  readonly entries: readonly KeyValue[];
  /** Whether more entries follow this page. */
  readonly more: boolean;
  /** Range of the next page. Undefined on the last page, and if the entries are not sorted by key. */
  readonly next: KeyRange | undefined;
}
