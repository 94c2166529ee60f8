import type { Records } from '../../../records/records.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { writeTombstone } from '../history/tombstones.ts';
import { trackJobResult } from '../keys/job-results.ts';
import { deleteEvent } from '../keys/kv-events.ts';
import { toKvRow } from '../keys/kv-records.ts';
import type { KvRecord } from '../keys/kv-types.ts';
import { trackKeySize } from '../quota/key-growth.ts';
import { changeExpiry } from './key-expiry.ts';

/**
 * Deletes a key, and returns the event of the deletion.
 *
 * @param before - the key's record
 */
export function removeKey(
  records: Records,
  key: string,
  before: KvRecord,
  at: At,
  { hasExpired = false }: { readonly hasExpired?: boolean } = {},
): MachineEvent {
  if (before.life !== undefined) changeExpiry(key, before.life, undefined, at);
  if (before.life !== undefined) trackJobResult(at, key, before, undefined);
  trackKeySize(at, key, before.value.length, undefined);
  writeTombstone(at, key, toKvRow(before));
  records.delete(key);
  return deleteEvent(key, before, hasExpired, at);
}
