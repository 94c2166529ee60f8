/**
 * Quota records. The space `kvorum-quota` holds the limits:
 * - `k<prefix>`: storage limits for the keys with a prefix.
 * - `u<name>`, `r<name>`: rate limit in requests per second for a user, or for all users with a role.
 *
 * The space `kvorum-use` holds the usage, by prefix. Usage is stored separately because it changes with every put,
 * and any change in `kvorum-quota` invalidates the cached `QuotaState`.
 */

import { displayText } from '../../../../lib/base/binary-string.ts';
import { partitionPoint } from '../../../../lib/base/partition-point.ts';
import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import { RecordSpace } from '../../../records/record-space.ts';
import type { ReadRecords } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import {
  type KeyLimits,
  type KeyQuota,
  type KeyUse,
  QUOTA_USAGE,
  QUOTAS,
  type RequestQuota,
} from './quota-requests.ts';

/** Limits of a prefix as they are stored. */
export interface LimitRecord extends KeyLimits {
  /** Set while the keys that existed before the quota are still being counted. */
  readonly counting?: true;
}

export interface UseRecord extends KeyUse {
  /** Next key to count, while the initial count is in progress. */
  readonly next?: string;
}

/** A key prefix with a quota. `parent` is the nearest enclosing prefix that also has a quota. */
export interface LimitedPrefix extends LimitRecord {
  readonly prefix: string;
  readonly parent: LimitedPrefix | undefined;
}

/** Cache of all quotas, built from the quota records. Valid until one of those records changes. */
export class QuotaState {
  /** Log time of the next deadline. `deadlineMs` in `run-machine.ts` uses this same object as its deadline cache. */
  readonly ms: number | undefined;
  /** Sorted by prefix. */
  readonly prefixes: readonly LimitedPrefix[];
  readonly requests: readonly RequestQuota[];

  constructor(records: ReadRecords) {
    this.prefixes = readPrefixes(records);
    this.requests = [...readRequests(records, 'user'), ...readRequests(records, 'role')];
    this.ms = this.counting === undefined ? undefined : 0;
  }

  /** A prefix whose keys are still to be counted. */
  get counting(): LimitedPrefix | undefined {
    return this.prefixes.find(({ counting }) => counting === true);
  }

  /** Returns the longest prefix of the key that has a quota. Its `parent` chain holds the other matching prefixes. */
  of(key: string): LimitedPrefix | undefined {
    // Every prefix that matches the key is the last one that does not sort after it, or is in that one's `parent` chain.
    let found = this.prefixes[partitionPoint(this.prefixes, ({ prefix }) => prefix <= key) - 1];
    while (found !== undefined && !key.startsWith(found.prefix)) found = found.parent;
    return found;
  }
}

/** Returns all quotas. The result is cached until one of them changes. */
export function readQuotas(records: ReadRecords): QuotaState {
  if (!(records instanceof RecordSpace)) return new QuotaState(records);
  if (records.derived instanceof QuotaState) return records.derived;
  const state = new QuotaState(records);
  records.derived = state;
  return state;
}

/** Lists the prefixes that have a quota, with their usage. */
export function keyQuotas(spaces: ReadSpaces): readonly KeyQuota[] {
  const use = spaces.space(QUOTA_USAGE);
  return readQuotas(spaces.space(QUOTAS)).prefixes.map(({ prefix, keysMax, bytesMax, counting = false }) => {
    const { keys, bytes } = readUse(use, prefix);
    return { prefix, ...withoutUndefined({ keysMax, bytesMax }), keys, bytes, counting };
  });
}

/** Limits of a prefix; undefined if it has none. */
export function readLimits(records: ReadRecords, prefix: string): LimitRecord | undefined {
  return records.get(`k${prefix}`);
}

const NO_USAGE: UseRecord = { keys: 0, bytes: 0 };

export function readUse(records: ReadRecords, prefix: string): UseRecord {
  return records.get<UseRecord>(prefix) ?? NO_USAGE;
}

function readPrefixes(records: ReadRecords): readonly LimitedPrefix[] {
  const prefixes: LimitedPrefix[] = [];
  let parent: LimitedPrefix | undefined;
  for (const [key, limits] of records.range<LimitRecord>('k', 'l')) {
    const prefix = key.slice(1);
    while (parent !== undefined && !prefix.startsWith(parent.prefix)) ({ parent } = parent);
    parent = { ...limits, prefix, parent };
    prefixes.push(parent);
  }
  return prefixes;
}

function readRequests(records: ReadRecords, of: RequestQuota['of']): readonly RequestQuota[] {
  const [from, to] = of === 'user' ? ['u', 'v'] : ['r', 's'];
  return Array.from(records.range<number>(from, to), ([key, perSecond]) => ({
    of,
    name: displayText(key.slice(1)),
    perSecond,
  }));
}
