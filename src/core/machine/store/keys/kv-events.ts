/**
 * Events of the `kv` state machine in the form that the history stores. From cluster version 11, an event's value is an
 * array and omits the revision, which the event's position in the history implies.
 *
 * A put event does not contain the new value. That value is either still the key's current value, or is stored as the
 * replaced record in the event of the key's next change. Each value is therefore stored only once. See
 * `history/event-values.ts`.
 */

import type { ByteRange } from '../../../../lib/base/byte-range.ts';
import type { MsgpackCursor } from '../../../../lib/base/msgpack-cursor.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { fromKvRow, type KvRow } from './kv-records.ts';
import type { KvDeleteEvent, KvLife, KvPutEvent, KvRecord } from './kv-types.ts';

type PutRow<Expiry = KvLife, Replaced = KvRow> = readonly [
  createRevision: number,
  version: number,
  previousRevision: number,
  valueBytes: number,
  /** Absent or 0 if the key never expires. */
  life?: Expiry | 0,
  /** Record that the put replaced. */
  replaced?: Replaced,
];
type DeleteRow = readonly [
  createRevision: number,
  version: number,
  previousRevision: number,
  hasExpired?: boolean,
];

/**
 * @param previousRevision - revision of the key's previous change; 0 if unknown
 * @param replaced - record that the put replaced; undefined for a new key
 */
export function putEvent(
  key: string,
  record: KvRecord,
  previousRevision: number,
  replaced: KvRow | undefined,
  at: At,
): MachineEvent {
  if (AppliedAt.epoch(at) === undefined) return { kind: 'put', key, value: record };
  const { value, life } = record;
  return { kind: 'put', key, value: putRow(record, previousRevision, value.length, life, replaced) };
}

/** Returns the value of a put's event. The fast path of `put-encoding.ts` passes the replaced record in its encoded form. */
export function putRow<Expiry, Replaced>(
  { createRevision, version }: Pick<KvRecord, 'createRevision' | 'version'>,
  previousRevision: number,
  valueBytes: number,
  expiry: Expiry | undefined,
  replaced: Replaced | undefined,
): PutRow<Expiry, Replaced> {
  if (replaced !== undefined)
    return [createRevision, version, previousRevision, valueBytes, expiry ?? 0, replaced];
  return expiry === undefined
    ? [createRevision, version, previousRevision, valueBytes]
    : [createRevision, version, previousRevision, valueBytes, expiry];
}

/** Writes a result of `putRow` as the codec would. It copies the replaced record, which is encoded already. */
export function writePutRow(out: MsgpackCursor, row: PutRow<number, ByteRange>): void {
  out.writeArray(row.length);
  for (const field of row) {
    if (typeof field === 'object') out.writeEncoded(field.bytes.subarray(field.from, field.to));
    else out.writeNumber(field ?? 0);
  }
}

/** Returns the event for a key that was deleted or has expired. */
export function deleteEvent(
  key: string,
  { createRevision, version, modRevision }: Omit<KvRecord, 'value'>,
  hasExpired: boolean,
  at: At,
): MachineEvent {
  if (AppliedAt.epoch(at) === undefined) {
    return { kind: 'delete', key, value: { createRevision, modRevision: at.revision, version } };
  }
  const row: DeleteRow = hasExpired
    ? [createRevision, version, modRevision, true]
    : [createRevision, version, modRevision];
  return { kind: 'delete', key, value: row };
}

/** An event in its stored form. */
export type StoredKvEvent = readonly [kind: string, key: string, value: unknown];

/** The revisions and metadata of one change to a key. */
export interface KvChange extends Omit<KvDeleteEvent, 'previousRevision'> {
  readonly previousRevision: number;
  readonly isPut: boolean;
  readonly life?: KvLife;
  /** Record that a put replaced; undefined for a new key, and for a deletion. */
  readonly replaced: KvRecord | undefined;
}

/** Converts a stored change to named fields. The change must be from cluster version 11 or later. */
export function kvChangeOf([kind, , stored]: StoredKvEvent, modRevision: number): KvChange {
  if (kind === 'delete') {
    const [createRevision, version, previousRevision, hasExpired] = stored as DeleteRow;
    const deleted = {
      createRevision,
      modRevision,
      version,
      previousRevision,
      isPut: false,
      replaced: undefined,
    };
    return hasExpired === true ? { ...deleted, expired: true } : deleted;
  }
  const [createRevision, version, previousRevision, , expiry = 0, row] = stored as PutRow;
  const replaced = row === undefined ? undefined : fromKvRow(row);
  const put = { createRevision, modRevision, version, previousRevision, isPut: true, replaced };
  return expiry === 0 ? put : { ...put, life: expiry };
}

/**
 * Returns an event's value in the form that watches receive.
 *
 * @param value - the key's value after the change; undefined if the key was deleted
 */
export function kvEventValue(
  { createRevision, modRevision, version, previousRevision, life, expired }: KvChange,
  value: Uint8Array | undefined,
): KvPutEvent | KvDeleteEvent {
  if (value === undefined) {
    const deleted = { createRevision, modRevision, version, previousRevision };
    return expired === true ? { ...deleted, expired } : deleted;
  }
  const put = { value, createRevision, modRevision, version, previousRevision };
  return life === undefined ? put : { ...put, life };
}

/** Returns the size in bytes of a put's new value, which is not stored in the put's event; 0 for other events. */
export function absentBytes([kind, , stored]: StoredKvEvent): number {
  return kind === 'put' && Array.isArray(stored) ? (stored as unknown as PutRow)[3] : 0;
}

/** Returns the revision of the key's change before this one; 0 if it is unknown. */
export function previousRevisionOf([, , stored]: StoredKvEvent): number {
  return Array.isArray(stored) ? (stored as unknown as PutRow | DeleteRow)[2] : 0;
}

/** Returns the stored value of a put's event, with this previous change if its own is unknown. */
export function withPreviousRevision(stored: readonly unknown[], revision: number): readonly unknown[] {
  return stored[2] === 0 ? stored.with(2, revision) : stored;
}
