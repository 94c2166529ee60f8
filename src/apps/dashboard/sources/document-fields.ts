/** Converts between the fields of a document and the texts that the page shows and edits. */

import { hash } from 'node:crypto';
import type { PlainObject } from '../../../client/collection/plain-objects.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { parseExactJson } from '../../../lib/codec/exact-json.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
import { parseDate } from '../../../lib/text/timestamp.ts';
import { type DocumentField, fieldJson, type FieldValue, UNEDITABLE_CHARACTERS } from '../document-field.ts';

/** Identifies the content of a document, so that a write can check that it has not changed. */
export function versionOf(document: PlainObject): string {
  return hash('sha256', toTypedJson(document), 'base64url');
}

export function shownFields(document: PlainObject): readonly DocumentField[] {
  return Object.entries(document).map(([name, value]) => ({ name, ...shownValue(value) }));
}

/** Returns a value as a text from which `valueOf` restores it. */
export function shownValue(value: unknown): FieldValue {
  if (typeof value === 'string' && !UNEDITABLE_CHARACTERS.test(value)) return { type: 'text', text: value };
  if (typeof value === 'bigint') return { type: 'bigint', text: String(value) };
  if (typeof value === 'boolean') return { type: 'boolean', text: String(value) };
  if (Number.isFinite(value)) return { type: 'number', text: String(value) };
  if (value instanceof Date && parseDate(value.toJSON() ?? '') === value.getTime())
    return { type: 'date', text: value.toJSON() };
  return { type: 'json', text: toTypedJson(value) };
}

/** @throws StoreError BAD_REQUEST if the text is not a value of the field's type */
export function valueOf(field: DocumentField): unknown {
  const { name, type, text } = field;
  try {
    const value =
      type === 'date' ? new Date(parseDate(text.trim()) ?? Number.NaN) : parseExactJson(fieldJson(field));
    if (type === 'text' || type === 'json' || shownValue(value).type === type) return value;
    throw new Error(
      type === 'date' ? 'write it like 2030-01-31T12:00:00Z' : 'correct it, or change the type',
    );
  } catch (error) {
    const message = `The field ${name} cannot be stored as ${type}: ${errorMessage(error)}`;
    throw new StoreError('BAD_REQUEST', message, { outcome: 'not-applied' });
  }
}
