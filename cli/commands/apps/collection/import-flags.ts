/** Parses the flags that say how an import converts columns. */

import type { Conversion } from '../../../../src/apps/importer/convert-fields.ts';
import { FIELD_TYPES, type FieldType } from '../../../../src/apps/importer/field-types.ts';
import { badUsage } from '../../../output/failure.ts';

/** @throws CommandFailure BAD_USAGE */
export function parseFieldTypes(flags: readonly string[]): ReadonlyMap<string, FieldType> {
  const usage = `--type needs FIELD=TYPE, not %; the types are ${FIELD_TYPES.join(', ')}`;
  return new Map(
    pairsOf(flags, usage, (type) => FIELD_TYPES.includes(type as FieldType)) as [string, FieldType][],
  );
}

/**
 * Returns the new name of each column; undefined for one that is ignored.
 *
 * @throws CommandFailure BAD_USAGE
 */
export function parseColumnNames(
  renamed: readonly string[],
  ignored: readonly string[],
): ReadonlyMap<string, string | undefined> {
  const names = new Map<string, string | undefined>(
    ignored.flatMap((flag) => flag.split(',')).map((column) => [column, undefined]),
  );
  for (const [column, name] of pairsOf(renamed, '--rename needs COLUMN=FIELD, not %', () => true)) {
    if (names.has(column)) throw badUsage(`--rename and --ignore name ${column} twice`);
    names.set(column, name);
  }
  return names;
}

/** @throws CommandFailure BAD_USAGE */
export function parseCompositeKey(field: string, flags: readonly string[]): Conversion['compositeKey'] {
  const parts = flags.flatMap((flag) => flag.split(','));
  if (parts.includes('') || new Set([field, ...parts]).size <= parts.length)
    throw badUsage(`--key-from needs different fields besides the key field ${field}, as in order,line`);
  return parts.length === 0 ? undefined : { field, parts };
}

function pairsOf(
  flags: readonly string[],
  usage: string,
  isValid: (value: string) => boolean,
): [string, string][] {
  return flags
    .flatMap((flag) => flag.split(','))
    .map((pair) => {
      const [, name, value = ''] = /^(.+)=([^=]+)$/.exec(pair) ?? [];
      if (name !== undefined && isValid(value)) return [name, value];
      throw badUsage(usage.replace('%', () => pair));
    });
}
