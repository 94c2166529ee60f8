import { documentPrefix, readCollection } from '../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import { encodeKey } from '../../core/machine/features/collection/index-keys.ts';
import { KV } from '../../core/machine/store/keys/kv-types.ts';
import type { CountedRecords } from '../../core/records/records.ts';
import { prefixEnd } from '../../core/records/records.ts';
import type { ReadSpaces } from '../../core/records/spaces.ts';
import { textKey } from '../../lib/base/binary-string.ts';
import { type AuditedKey, type AuditEntry, KEY_LENGTH_MAX } from './audit-line.ts';

const ERASED = '(erased)';

/** Returns an entry without the names of the keys and documents that no longer exist. A document's collection stays. */
export function withoutErasedKeys(entry: AuditEntry, records: ReadSpaces): AuditEntry {
  return {
    ...entry,
    changes: entry.changes.map((change) => ({ ...change, key: keptName(change, records) })),
  };
}

function keptName({ machine, key }: AuditedKey, spaces: ReadSpaces): string {
  if (machine !== KV && machine !== COLLECTIONS) return key;
  const records = spaces.space(machine);
  // Of a truncated name, it is only known whether some key begins with it. The cut may have split a surrogate pair.
  const isTruncated = key.length > KEY_LENGTH_MAX;
  const name = key.slice(0, KEY_LENGTH_MAX).replace(/\p{Surrogate}$/u, '');
  if (machine === KV) return has(records, textKey(name), isTruncated) ? key : ERASED;
  const end = name.indexOf('/') + 1;
  const id = name.slice(end);
  if (id === '') return key;
  const collection = readCollection(records, name.slice(0, end - 1));
  const encoded = [
    isTruncated ? encodeKey(id).slice(0, -1) : encodeKey(id),
    ...(String(Number(id)) === id ? [encodeKey(Number(id))] : []),
  ];
  const exists =
    collection !== undefined &&
    encoded.some((each) => has(records, documentPrefix(collection) + each, isTruncated));
  return exists ? key : name.slice(0, end) + ERASED;
}

function has(records: CountedRecords, key: string, isPrefix: boolean): boolean {
  return records.count(key, isPrefix ? prefixEnd(key) : `${key}\0`) > 0;
}
