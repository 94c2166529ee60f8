/** Describes results for people. The command line and the dashboard share these texts. */

import { toTypedJson } from '../lib/codec/typed-json.ts';

/** Returns a value as a table shows it. A text has quotes only where it could be misread. */
export function cellText(value: unknown): string {
  if (value === null) return 'NULL';
  if (typeof value === 'string') return /^(?:NULL)?$|^["\s]|\s$/.test(value) ? JSON.stringify(value) : value;
  if (value instanceof Date) return value.toJSON() ?? String(value);
  return isNumeric(value) ? String(value) : toTypedJson(value);
}

export function isNumeric(value: unknown): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

/** Explains fields that have values of several kinds; empty if there are none. */
export function mixedFieldsText(fields: readonly string[]): string {
  if (fields.length === 0) return '';
  const more = fields.length > MIXED_SHOWN_MAX ? ` and ${fields.length - MIXED_SHOWN_MAX} more` : '';
  return `Values of several kinds are in ${fields.slice(0, MIXED_SHOWN_MAX).join(', ')}${more}. Select one kind, as in field.number or field.text.`;
}

const MIXED_SHOWN_MAX = 5;
