/**
 * Usage accounting for key quotas. A command records the size change of each key. After the whole command is applied,
 * the changes are added to the usage, or the command is rolled back if it exceeds a quota. A transaction may therefore
 * exceed a quota temporarily, by putting keys before it deletes others.
 */

import { displayText } from '../../../../lib/base/binary-string.ts';
import { AppliedAt, type Growth } from '../../framework/applied-at.ts';
import type { At } from '../../framework/machine.ts';
import { readLimits, readQuotas, readUse, type UseRecord } from './quota-records.ts';
import { QUOTAS, QUOTA_USAGE } from './quota-requests.ts';

/**
 * Records the size change of a key that was put or deleted.
 *
 * @param before - previous size of the value in bytes; undefined if the key did not exist
 * @param after - new size of the value in bytes; undefined if the key was deleted
 */
export function trackKeySize(
  at: At,
  key: string,
  before: number | undefined,
  after: number | undefined,
): void {
  // No MVCC epoch (see `history/epochs.ts`) means that the cluster version is too old for quotas.
  if (AppliedAt.epoch(at) === undefined) return;
  const quotas = readQuotas(AppliedAt.space(at, QUOTAS));
  if (quotas.prefixes.length === 0) return;
  for (let limited = quotas.of(key); limited !== undefined; limited = limited.parent) {
    if (
      limited.counting === true &&
      !isCounted(readUse(AppliedAt.space(at, QUOTA_USAGE), limited.prefix), key)
    )
      continue;
    const growth = growthOf(at, limited.prefix);
    growth.keys += Number(after !== undefined) - Number(before !== undefined);
    growth.bytes += sizeOf(key, after) - sizeOf(key, before);
  }
}

/** Returns an error message if the command's changes exceed a quota; undefined otherwise. */
export function quotaViolation(at: At): string | undefined {
  for (const [prefix, { keys, bytes }] of AppliedAt.growth(at) ?? []) {
    const limits = readLimits(AppliedAt.space(at, QUOTAS), prefix);
    if (limits === undefined || limits.counting === true) continue;
    const { keysMax = Infinity, bytesMax = Infinity } = limits;
    const use = readUse(AppliedAt.space(at, QUOTA_USAGE), prefix);
    if (keys > 0 && use.keys + keys > keysMax)
      return quotaFullMessage(prefix, 'keys', use.keys, keysMax, keys);
    if (bytes > 0 && use.bytes + bytes > bytesMax)
      return quotaFullMessage(prefix, 'bytes', use.bytes, bytesMax, bytes);
  }
  return undefined;
}

/** Adds the changes recorded by `trackKeySize` to the stored usage of each quota. */
export function addGrowth(at: At): void {
  for (const [prefix, { keys, bytes }] of AppliedAt.growth(at) ?? []) {
    // Skip a quota that the same transaction has removed.
    if (readLimits(AppliedAt.space(at, QUOTAS), prefix) === undefined || (keys === 0 && bytes === 0))
      continue;
    const records = AppliedAt.space(at, QUOTA_USAGE);
    const use = readUse(records, prefix);
    records.put(prefix, { ...use, keys: use.keys + keys, bytes: use.bytes + bytes });
  }
}

function quotaFullMessage(prefix: string, unit: string, used: number, max: number, more: number): string {
  return (
    `the quota of the keys with the prefix ${JSON.stringify(displayText(prefix))} is full: they take ${used} of ${max} ${unit}, ` +
    `and this needs ${more} more`
  );
}

function isCounted({ next }: UseRecord, key: string): boolean {
  return next === undefined || key < next;
}

function growthOf(at: At, prefix: string): Growth {
  const grown = AppliedAt.growing(at);
  const known = grown.get(prefix);
  if (known !== undefined) return known;
  const growth = { keys: 0, bytes: 0 };
  grown.set(prefix, growth);
  return growth;
}

function sizeOf(key: string, valueBytes: number | undefined): number {
  return valueBytes === undefined ? 0 : key.length + valueBytes;
}
