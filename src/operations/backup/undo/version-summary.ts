import { hash } from 'node:crypto';
import type { ItemVersion } from '../../../node/backup/replayed-items.ts';

/** A version without its value, since the values of a window may not fit into memory. */
export interface VersionSummary extends Omit<ItemVersion, 'value'> {
  /** Hash of the value. Two versions have the same hash if and only if their values are equal. */
  readonly hash: string;
  /** Length of the value. */
  readonly bytes: number;
}

/** A version whose value is read when it is written back. */
export interface StoredVersion extends VersionSummary {
  readonly read: () => Uint8Array;
}

/**
 * Replaces a version's value with its hash and length.
 *
 * @param content - the value in its canonical form
 */
export function summarizeVersion(
  { value, revision, expiresMs, isLeased = false }: ItemVersion,
  content: Uint8Array = value,
): VersionSummary {
  const digest = hash('sha256', content, 'base64');
  return { revision, expiresMs, isLeased, hash: digest, bytes: value.length };
}
