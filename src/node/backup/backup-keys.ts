import { fromKvRow, type KvRow } from '../../core/machine/store/keys/kv-records.ts';
import { GATEWAY_KEY_PREFIX, TRUST_STORE_KEYS } from '../../lib/base/gateway-store-keys.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import type { Backup, BackupRecord } from './backup-file.ts';

/** A key and its value, as a backup contains them. */
export interface BackedUpKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Remaining TTL of the key, in ms. Absent if the key does not expire. */
  readonly ttlMs?: number;
  /** Whether the key was attached to a lease. */
  readonly isLeased?: true;
}

const SPACE = 'kv/';

/**
 * Returns the keys with this prefix among the records of a backup. Gateway keys are omitted unless the prefix selects
 * them explicitly, since running gateways have newer values. Their signing keys are always omitted.
 * Leased keys are omitted too, since their applications
 * write them again.
 *
 * @param timeMs - the cluster's log time when the backup was taken, from which remaining TTLs are computed
 */
export function keysAmong(
  records: readonly BackupRecord[],
  prefix: Uint8Array,
  timeMs: number,
): readonly BackedUpKey[] {
  const wanted = SPACE + Buffer.from(prefix).toString('latin1');
  const ofGateways = SPACE + GATEWAY_KEY_PREFIX;
  const isWanted = (key: string): boolean =>
    key.startsWith(wanted) && (wanted.startsWith(ofGateways) || !key.startsWith(ofGateways));
  return records
    .filter(({ key }) => isWanted(key) && !TRUST_STORE_KEYS.includes(key.slice(SPACE.length)))
    .map((record) => toKey(record, timeMs))
    .filter(({ isLeased }) => isLeased !== true);
}

/** Yields all keys with this prefix in order, including leased ones, and stops reading the backup after them. */
export async function* allKeysOf(
  { records }: Backup,
  prefix: Uint8Array,
  timeMs: number,
): AsyncGenerator<BackedUpKey, void, undefined> {
  const wanted = SPACE + Buffer.from(prefix).toString('latin1');
  for await (const part of records()) {
    for (const record of part) {
      if (record.key.startsWith(wanted)) yield toKey(record, timeMs);
      else if (record.key > wanted) return;
    }
  }
}

function toKey({ key: recordKey, encoded }: BackupRecord, timeMs: number): BackedUpKey {
  const { value, life: expiry } = fromKvRow(msgpackCodec.decode(encoded) as KvRow);
  const key = Buffer.from(recordKey.slice(SPACE.length), 'latin1');
  if (typeof expiry === 'string') return { key, value, isLeased: true };
  return expiry === undefined ? { key, value } : { key, value, ttlMs: Math.max(1, expiry - timeMs) };
}
