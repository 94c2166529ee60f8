import { checkShape, type ShapeIssue } from '../../client/collection/shape/check-shape.ts';
import { fieldShape } from '../../client/collection/shape/shape-variants.ts';
import type { Shape } from '../../core/machine/features/collection/collection-types.ts';
import { parseJsonOr } from '../../lib/base/parse-json.ts';
import { parseDate } from '../../lib/text/timestamp.ts';

/** How the page shows and edits a value. `json` is typed JSON, which can express every value. */
export const FIELD_TYPES = ['text', 'number', 'boolean', 'date', 'bigint', 'json'] as const;

/** Characters that a text area would alter, or that a shell command cannot contain. */
export const UNEDITABLE_CHARACTERS: RegExp = /[\r\0]/;

/** A value as text. The type is explicit, so that the text `42` never becomes a number. */
export interface FieldValue {
  readonly type: (typeof FIELD_TYPES)[number];
  readonly text: string;
}

/** A top-level field of a document. */
export interface DocumentField extends FieldValue {
  readonly name: string;
}

/** Returns a value as typed JSON, without validating it. */
export function fieldJson({ type, text }: FieldValue): string {
  if (type === 'text') return JSON.stringify(text);
  return type === 'date' || type === 'bigint' ? JSON.stringify({ [`$${type}`]: text.trim() }) : text;
}

/** Says what a text must be to have its type; undefined if it has. */
export function findSyntaxError({ type, text }: FieldValue): string | undefined {
  if (type === 'text') return undefined;
  if (type === 'date')
    return parseDate(text) === undefined ? 'a date such as 2030-01-31T12:00:00Z' : undefined;
  if (type === 'bigint') return /^\s*-?\d+\s*$/.test(text) ? undefined : 'a whole number';
  const value = parseJsonOr<unknown>(text, undefined);
  if (type === 'json') return value === undefined ? 'valid JSON' : undefined;
  return typeof value === type ? undefined : { number: 'a number', boolean: 'true or false' }[type];
}

/**
 * Checks the edit of one field against its type, and against the collection's shape.
 *
 * @param edited - undefined if the field is removed
 */
export function checkField(
  shape: Shape,
  name: string,
  edited: FieldValue | undefined,
  stored: FieldValue | undefined,
): readonly ShapeIssue[] {
  const expected = edited && findSyntaxError(edited);
  if (expected !== undefined)
    return [{ isError: true, path: name, message: `${name} must be ${expected}, or have another type` }];
  const [json, before] = [edited, stored].map(
    (each) => each && parseJsonOr<unknown>(fieldJson(each), undefined),
  );
  return checkShape(fieldShape(shape, name), json, before, name);
}
