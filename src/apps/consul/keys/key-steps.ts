import type { Transaction } from '../../../client/txn/transaction.ts';
import { ConsulError } from '../http/consul-error.ts';
import { lockDelayKey, lockKey, metadataKey } from './internal-keys.ts';
import { type KeyState, putMetadata, readState } from './key-state.ts';
import { readSession } from './sessions.ts';

/** A change to one key, as requested through `/v1/kv` or `/v1/txn`. */
export type KeyStep =
  | {
      readonly kind: 'set';
      readonly key: string;
      readonly value: Uint8Array;
      readonly flags: string;
      /** Compare-and-swap: revision that the key must have; 0 if it must not exist. */
      readonly cas?: number | undefined;
      readonly acquire?: string | undefined;
      readonly release?: string | undefined;
    }
  | { readonly kind: 'delete'; readonly key: string; readonly cas?: number | undefined };

/** Thrown when a key is still locked by an invalidated session. The caller must release the lock before changing the key. */
export class OrphanedLockError extends Error {
  override readonly name: string = 'LeftKey';
  readonly key: string;

  constructor(key: string) {
    super(`${key} is still held by an invalidated session`);
    this.key = key;
  }
}

/**
 * Applies a change within a transaction. Returns the reason if a precondition fails.
 *
 * @throws OrphanedLockError, ConsulError 500 for an unknown session
 */
export async function applyKeyStep(tx: Transaction, step: KeyStep): Promise<string | undefined> {
  const state = await readState(tx, step.key);
  if (state.isOrphaned) throw new OrphanedLockError(step.key);
  const { entry } = state;
  const isAsWanted = step.cas === undefined || (entry?.modRevision ?? 0) === step.cas;
  if (step.kind === 'delete') {
    if (!isAsWanted && entry !== undefined) return 'index is stale';
    remove(tx, state);
    return undefined;
  }
  if (!isAsWanted) return 'index is stale';
  if (step.acquire !== undefined) return acquire(tx, state, step, step.acquire);
  if (step.release !== undefined) {
    if (state.holder?.session !== step.release) return 'lock is not held by this session';
    tx.delete(lockKey(step.key));
  }
  const holder = step.release === undefined ? state.holder : undefined;
  tx.put(step.key, step.value);
  putMetadata(tx, state, { flags: step.flags, lockIndex: state.lockIndex, holder });
  return undefined;
}

async function acquire(
  tx: Transaction,
  state: KeyState,
  { key, value, flags }: KeyStep & { readonly kind: 'set' },
  id: string,
): Promise<string | undefined> {
  const session = await readSession(tx, id);
  if (session === undefined) throw new ConsulError(500, `invalid session ${JSON.stringify(id)}`);
  const { holder, lockIndex } = state;
  if (holder !== undefined && holder.session !== id) return 'lock is already held';
  if (holder === undefined && (await tx.get(lockDelayKey(key))) !== undefined) return 'lock is delayed';
  const { behavior, lockDelayMs, lease } = session;
  tx.put(key, value);
  tx.put(lockKey(key), id, { lease: BigInt(lease) });
  const isNew = holder === undefined;
  putMetadata(tx, state, {
    flags,
    lockIndex: isNew ? lockIndex + 1 : lockIndex,
    holder: { session: id, behavior, lockDelayMs },
  });
  return undefined;
}

export function remove(tx: Transaction, { key, entry, holder, flags, lockIndex }: KeyState): void {
  if (entry !== undefined) tx.delete(key);
  if (holder !== undefined) tx.delete(lockKey(key));
  if (holder !== undefined || flags !== '0' || lockIndex !== 0) tx.delete(metadataKey(key));
}
