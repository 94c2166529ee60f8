import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { Transaction } from '../../../client/txn/transaction.ts';
import { lockDelayKey, lockKey, metadataKey } from './internal-keys.ts';

/** Consul's metadata for a key, which the store itself does not track. */
export interface KeyMetadata {
  /** Consul's `Flags` of the key: an unsigned 64-bit integer, stored as a string because a `number` cannot hold it. */
  readonly flags: string;
  /** Number of times that the key was locked. */
  readonly lockIndex: number;
  readonly holder?: Holder | undefined;
}

/** The session that has locked a key, and what happens to the key when the session is invalidated. */
export interface Holder {
  readonly session: string;
  readonly behavior: 'release' | 'delete';
  readonly lockDelayMs: number;
}

/** A key as Consul presents it. */
export interface KeyState extends KeyMetadata {
  readonly key: string;
  readonly entry: KeyValue | undefined;
  /** Whether the holder's session has been invalidated but the key has not been released yet. */
  readonly isOrphaned: boolean;
}

const DEFAULT_METADATA: KeyMetadata = { flags: '0', lockIndex: 0 };

/** Reads a key within a transaction. */
export async function readState(tx: Pick<Transaction, 'get'>, key: string): Promise<KeyState> {
  const [entry, note, lock] = await Promise.all([
    tx.get(key),
    tx.get(metadataKey(key)),
    tx.get(lockKey(key)),
  ]);
  return joinState(key, entry, note, lock);
}

/** Combines a key's value, metadata and lock. Metadata that predates the key is ignored: a deleted key left it behind. */
export function joinState(
  key: string,
  entry: KeyValue | undefined,
  note: KeyValue | undefined,
  lock: KeyValue | undefined,
): KeyState {
  const isOld = entry !== undefined && note !== undefined && note.modRevision < entry.createRevision;
  const known = note === undefined || isOld ? DEFAULT_METADATA : (JSON.parse(note.text()) as KeyMetadata);
  const { holder } = known;
  return { ...known, key, entry, isOrphaned: holder !== undefined && lock?.text() !== holder.session };
}

/** Releases or deletes a key whose session was invalidated, according to the session's behavior. */
export function releaseOrphanedLock(
  tx: Transaction,
  { key, entry, flags, lockIndex, holder, isOrphaned }: KeyState,
): void {
  if (!isOrphaned || holder === undefined) return;
  if (holder.lockDelayMs >= 1) tx.put(lockDelayKey(key), holder.session, { ttlMs: holder.lockDelayMs });
  if (holder.behavior === 'delete' || entry === undefined) {
    tx.delete(key);
    tx.delete(metadataKey(key));
    return;
  }
  // Rewriting the value gives it a new revision, which wakes blocking queries on the key.
  tx.put(key, entry.value, { keepTtl: true });
  tx.put(metadataKey(key), JSON.stringify({ flags, lockIndex } satisfies KeyMetadata));
}

/** Writes a key's metadata. Default metadata (no flags, never locked) is not stored, so most keys have none. */
export function putMetadata(tx: Transaction, state: KeyState, note: KeyMetadata): void {
  const { key } = state;
  const isPlain = note.flags === '0' && note.lockIndex === 0 && note.holder === undefined;
  if (!isPlain) tx.put(metadataKey(key), JSON.stringify(note));
  else if (state.flags !== '0' || state.lockIndex !== 0 || state.holder !== undefined)
    tx.delete(metadataKey(key));
}
