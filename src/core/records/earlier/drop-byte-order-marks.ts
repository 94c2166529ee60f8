import { utf8Bytes } from '../../../lib/base/utf8-bytes.ts';

const BYTE_ORDER_MARK = 0xfeff;
/** Texts of up to this many bytes have always kept their byte order mark. */
const KEPT_BYTES_MAX = 64;

/**
 * Returns a decoded value as it is read before cluster version 15: each long text, also a field's name, loses one leading byte
 * order mark. Entries from before `SINCE.exactTexts` must see commands and records that way, or replicas would diverge.
 * Returns the value itself if nothing changes.
 */
export function dropByteOrderMarks<Value>(value: Value): Value {
  return hasMark(value) ? (withoutMarks(value) as Value) : value;
}

function hasMark(value: unknown): boolean {
  if (typeof value === 'string')
    return value.charCodeAt(0) === BYTE_ORDER_MARK && utf8Bytes(value) > KEPT_BYTES_MAX;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false;
  if (Array.isArray(value)) return value.some(hasMark);
  for (const name in value)
    if (hasMark(name) || hasMark((value as Readonly<Record<string, unknown>>)[name])) return true;
  return false;
}

function withoutMarks(value: unknown): unknown {
  if (typeof value === 'string') return value.slice(1);
  if (Array.isArray(value)) return value.map(dropByteOrderMarks);
  return Object.fromEntries(Object.entries(value as object).map(dropByteOrderMarks));
}
