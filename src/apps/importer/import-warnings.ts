/** Finds what an import would lose, or store in a form that its user probably does not want. */

import {
  type PlainObject,
  ownValue,
  type DocumentPath,
  valueIn,
} from '../../client/collection/plain-objects.ts';
import { isPlain } from '../../lib/base/is-object.ts';
import { isWrapper } from './extended-json.ts';
import { type FieldType, LOCAL_TYPES, toType } from './field-types.ts';

/** Reports a problem that does not stop the import, once for each subject. */
export type Warn = (subject: string, message: string) => void;

/** Reports the fields that a schema strips. */
export function warnOfDropped(paths: readonly DocumentPath[], warn: Warn): void {
  for (const path of paths) {
    const name = path.join('.');
    const remedy =
      path.length === 1
        ? `add --rename ${name}=FIELD, or --ignore ${name}`
        : 'add it to the schema to keep it';
    warn(`dropped ${fieldOf(path)}`, `the schema drops ${name}; ${remedy}`);
  }
}

/** Warns of a column whose JSON stays text, and of values of Extended JSON that stay objects. */
export function warnOfUnconverted(
  document: PlainObject,
  types: ReadonlyMap<string, FieldType>,
  warn: Warn,
): void {
  for (const [name, value] of Object.entries(document)) {
    const isJson = typeof value === 'string' && /^\s*[[{]/.test(value) && toType(value, 'json') !== undefined;
    if (isJson && !types.has(name))
      warn(
        `json ${name}`,
        `${name} has JSON that stays text; add --type ${name}=json, or --type ${name}=text`,
      );
    warnOfWrappers(value, [name], warn);
  }
}

function warnOfWrappers(value: unknown, path: DocumentPath, warn: Warn): void {
  if (!isPlain(value) && !Array.isArray(value)) return;
  const wrapper = Object.keys(value).find(isWrapper);
  if (wrapper === undefined) {
    for (const [name, each] of Object.entries(value)) warnOfWrappers(each, [...path, name], warn);
    return;
  }
  const message = `${path.join('.')} has ${wrapper} of MongoDB Extended JSON, and stays an object; --format mongodb converts ids, numbers, dates and binary data in a JSON file`;
  warn(`wrapper ${fieldOf(path)}`, message);
}

/** Names a field without the positions in its lists. */
export function fieldOf(path: DocumentPath): string {
  return path.filter((name, at) => at === 0 || !/^\d+$/.test(String(name))).join('.');
}

/** Returns the field of a document whose name differs from a missing one only in letter case. */
export function findOtherCase(document: PlainObject, field: string): string | undefined {
  if (Object.hasOwn(document, field)) return undefined;
  return Object.keys(document).find((name) => name.toLowerCase() === field.toLowerCase());
}

/** Names the flags that would read a field's text as a local number or date; undefined if none does. */
export function suggestLocalTypes(document: PlainObject, field: string): string | undefined {
  const text = ownValue(document, field) ?? valueIn(document, field.split('.'));
  if (typeof text !== 'string' || toType(text, 'number') !== undefined) return undefined;
  const flags = LOCAL_TYPES.filter((type) => toType(text, type) !== undefined).map(
    (type) => `--type ${field}=${type}`,
  );
  return flags.length === 0 ? undefined : `declare its format with ${flags.join(' or ')}`;
}
