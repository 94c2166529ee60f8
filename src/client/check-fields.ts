import { type FieldMap, readFields } from '../core/machine/framework/field.ts';
import { Fields, parse } from '../core/machine/framework/parse.ts';
import { StoreError } from '../lib/base/errors.ts';
import { issuesOfFields } from './stored-values.ts';

const NO_FIELDS_ADVICE =
  'Its definition declares no fields. Declare the input with `fields` in defineJob(), or with `input` in defineWorkflow().';

/**
 * Returns the declared fields of a value.
 *
 * @param what - names the value in error messages
 * @param options - without `isStrict`, other fields are ignored
 * @throws StoreError if the value's fields do not match
 */
export function checkFields(
  what: string,
  fields: FieldMap,
  value: unknown,
  { isStrict = true }: { readonly isStrict?: boolean } = {},
): unknown {
  const parsed = parse(() => {
    const read = new Fields(what, value ?? {});
    const body = readFields(read, fields);
    return isStrict ? read.finish(body) : body;
  });
  if (parsed.kind === 'parsed') return parsed.value;
  throw new StoreError(parsed.code, parsed.message, {
    outcome: 'not-applied',
    advice: Object.keys(fields).length === 0 ? NO_FIELDS_ADVICE : undefined,
    issues: issuesOfFields(what, value ?? {}, fields, parsed.message),
  });
}
