/** Limits of requests and results. Commands are checked before they enter the log, not when they are applied. */

/** Maximum size of a key in bytes. */
export const KEY_BYTES_MAX: number = 64 * 1024;
/** Maximum size in bytes of the delimiter that divides keys into levels. */
export const DELIMITER_BYTES_MAX = 64;
/** Maximum size of a value in bytes, unless `createKv` is given another limit. */
export const VALUE_BYTES_MAX: number = 1.5 * 1024 * 1024;
/** Maximum number of entries in one result. */
export const RANGE_LIMIT_MAX = 10_000;
/** Maximum total size of keys and values in one result. The first entry is returned even if it is larger. */
export const RANGE_BYTES_MAX: number = 2 * 1024 * 1024;
/** Maximum number of changes that a listing of revisions names for each revision. */
export const REVISION_CHANGES_MAX = 1_000;
/** Maximum number of keys attached to one lease. They are deleted in one revision. */
export const LEASE_KEYS_MAX = 50_000;
/** Maximum total size of the keys attached to one lease, excluding values, since one event or result must list them all. */
export const LEASE_KEY_BYTES_MAX: number = 2 * 1024 * 1024;
/** Minimum TTL of a key or lease. */
export const TTL_MIN_MS = 1;
/** Maximum TTL: about 285 years, as in etcd. */
export const TTL_MAX_MS = 9_000_000_000_000;
/** Prefix of Kvorum's internal keys, such as those of gateways. */
export const INTERNAL_KEY_PREFIX = 'kvorum/';
/** Prefix under which the Consul-compatible agents store sessions, locks and the flags of keys. */
export const CONSUL_KEY_PREFIX = '.consul/';
/** The prefixes of Kvorum's own keys, in key order. */
export const RESERVED_PREFIXES: readonly string[] = [CONSUL_KEY_PREFIX, INTERNAL_KEY_PREFIX];
/** Keys that name who receives a service's log lines. From cluster version 15, only an administrator may write one. */
export const LOG_RECIPIENT_PREFIX = 'kvorum/restart-logs/';
/** Approximate stored size in bytes of a key with a TTL, apart from the key and its value. */
export const KEY_OVERHEAD_BYTES = 100;

/** Prefix of the keys under which the HTTP API records its responses to an `Idempotency-Key`. */
export const IDEMPOTENCY_KEY_PREFIX: string = `${INTERNAL_KEY_PREFIX}api/`;
/** Name of the record space with the size of those keys. */
export const IDEMPOTENCY_USAGE = 'kvorum-idempotency';

/** Returns the approximate stored size in bytes of a key with a TTL. The index of deadlines holds the key a second time. */
export function expiringKeyBytes(key: string, value: Uint8Array): number {
  return KEY_OVERHEAD_BYTES + 2 * key.length + value.length;
}
/** Maximum size in bytes of an assignment of shards that a full store accepts from its reserve. */
export const SHARD_ASSIGNMENT_BYTES_MAX: number = 256 * 1_024;
/** Maximum size in bytes of the value of a shard member's key that a full store accepts from its reserve. */
export const SHARD_MEMBER_BYTES_MAX = 1_024;

/** The keys from `from` (inclusive) to `to` (exclusive; unbounded if undefined). */
export type KeyBounds = readonly [from: string, to: string | undefined];

/** Whether a key is one of Kvorum's own. */
export function isReservedKey(key: string): boolean {
  return RESERVED_PREFIXES.some((prefix) => key.startsWith(prefix));
}

/** Returns the reserved prefixes that a deletion of this range spares: those that it reaches without starting there. */
export function sparedPrefixes([from, to]: KeyBounds): readonly string[] {
  return RESERVED_PREFIXES.filter((prefix) => from < prefix && (to === undefined || to > prefix));
}

/** Returns the parts of a range that a deletion may cover, in key order. */
export function deletedParts(bounds: KeyBounds): readonly KeyBounds[] {
  return partsOutsidePrefixes(sparedPrefixes(bounds), bounds);
}

/** Returns the parts of a range outside these prefixes, each of which ends with a slash. */
export function partsOutsidePrefixes(prefixes: readonly string[], bounds: KeyBounds): readonly KeyBounds[] {
  return prefixes.reduce<readonly KeyBounds[]>(
    (parts, prefix) => parts.flatMap((part) => partsOutside(prefix, `${prefix.slice(0, -1)}0`, part)),
    [bounds],
  );
}

/** Returns the parts of a range before `start`, and from `end` on. */
export function partsOutside(start: string, end: string, bounds: KeyBounds): readonly KeyBounds[] {
  const [from, to] = bounds;
  if (from >= end || (to !== undefined && to <= start)) return [bounds];
  const before: readonly KeyBounds[] = from < start ? [[from, start]] : [];
  return to === undefined || to > end ? [...before, [end, to]] : before;
}
