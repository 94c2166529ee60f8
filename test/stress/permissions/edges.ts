import { prefixEnd } from '../../../src/core/records/records.ts';

/** Parts of the cluster administration and of the shop that permissions can name. */
export const CLUSTER_PARTS: readonly string[] = [
  'alerts',
  'backup',
  'faults',
  'kvorum-auth',
  'members',
  'metrics',
  'past',
  'quota',
  'sessions',
  'status',
];
export const SHOP_PARTS: readonly string[] = [
  'archives',
  'orders',
  'passwords',
  'products',
  'sessions',
  'settings',
  'users',
];

/** Keys at which ranges start and end. Some are not valid text. */
export const KEYS: readonly string[] = [
  '\0',
  'a',
  'a/',
  'a/\xff',
  'a/b',
  'a/b/c',
  'a0',
  'b',
  '\x80\xfe',
  '\xff',
  '\xff\xff',
];

/** Names of services and collections, whose events have keys such as `web/1`. */
export const SERVICES: readonly string[] = ['a', 'api', 'api-2', 'api.v2', 'b'];

/** Prefixes of locks that have the shards 0 and 1. */
export const SHARD_PREFIXES: readonly string[] = ['a', 'a/'];

const BASE: readonly string[] = [
  '',
  ...KEYS,
  ...SERVICES,
  ...SHARD_PREFIXES.flatMap((prefix) => [`${prefix}0`, `${prefix}1`]),
  ...CLUSTER_PARTS,
  ...SHOP_PARTS,
  'settings',
  'caller-keys',
  'kvorum-gateway',
  'kvorum/',
  'kvorum/x',
  'kvorum/gateway/',
  'kvorum/restart/',
  'kvorum/restart-logs/',
  'kvorum/gateway/public-keys',
];

/** Range bounds: each key, its successor, and the end of the range that has the key as a prefix. */
export const BOUNDS: readonly string[] = [
  ...new Set(BASE.flatMap((key) => [key, `${key}\0`, prefixEnd(key) ?? key])),
].sort();

/**
 * Checking these keys is enough to compare sets made of ranges between `BOUNDS`: each bound is the first key of the
 * interval up to the next bound, and represents that whole interval.
 */
export const EDGES: readonly string[] = [...BOUNDS, '\xff\xff\xff\xff\xff'];
