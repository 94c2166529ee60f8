import type { DocumentShape } from '../../../client/collection/definition/document-shape.ts';
import {
  copyOf,
  defineAt,
  type PlainObject,
  listOnPath,
  ownValue,
  valueIn,
} from '../../../client/collection/plain-objects.ts';
import { incremented } from '../../../core/machine/features/collection/document-json.ts';
import { isPlain } from '../../../lib/base/is-object.ts';
import { pointerTo } from '../../../lib/schema/json-pointer.ts';
import { invalidBodyField } from '../../shared/input-validator.ts';
import { API_LIMITS } from '../api-limits.ts';
import { requireObject } from '../field-schemas.ts';

interface Changes {
  readonly set?: unknown;
  readonly unset?: readonly string[];
  readonly increment?: Readonly<Record<string, number>>;
}

/**
 * Combines the changes of an update into one patch, so that the schema sees no state between two of them.
 *
 * @throws Problem `invalid`
 */
export function buildPatch(
  shape: DocumentShape,
  stored: unknown,
  { set = {}, unset = [], increment = {} }: Changes,
): PlainObject {
  const patch = copyOf(requireObject(set, '/set'));
  const dotted = Object.keys(patch).find((name) => name.includes('.'));
  if (dotted !== undefined)
    throw invalidBodyField(pointerTo(['set', dotted]), 'has a dot: write nested objects, which are merged');
  for (const [field, by] of Object.entries(increment)) {
    const pointer = pointerTo(['increment', field]);
    const names = splitUnchangedPath(patch, stored, field, pointer);
    const old = valueIn(stored, names);
    const sum = incremented(old === undefined ? shape.startOf(stored, names, set) : old, { field, by });
    const parents = names.map((_, length) => valueIn(stored, names.slice(0, length)));
    if (typeof sum !== 'number' || !parents.every((each) => each === undefined || isPlain(each)))
      throw invalidBodyField(pointer, 'is no number in the document, or its sum would not be exact');
    assign(patch, names, sum);
  }
  const removed = unset.map((path, at) => splitUnchangedPath(patch, stored, path, `/unset/${at}`));
  // The longest paths come first. Otherwise removing a field would put its removed parent back into the patch.
  for (const names of removed.toSorted((one, other) => other.length - one.length))
    if (isPlain(valueIn(stored, names.slice(0, -1)))) assign(patch, names, undefined);
  return patch;
}

/** Returns the names of a dotted path that the patch does not change yet. */
function splitUnchangedPath(
  patch: PlainObject,
  stored: unknown,
  path: string,
  pointer: string,
): readonly string[] {
  const names = path.split('.');
  if (names.length > API_LIMITS.depthMax) throw invalidBodyField(pointer, 'is nested too deeply (depthMax)');
  if (listOnPath(stored, path) !== undefined)
    throw invalidBodyField(pointer, 'goes through a list: set the whole list');
  const changed = names.reduce<unknown>(
    (value, name) => (isPlain(value) ? ownValue(value, name) : value),
    patch,
  );
  if (changed !== undefined) throw invalidBodyField(pointer, 'is changed twice');
  return names;
}

function assign(parent: unknown, [name = '', ...rest]: readonly string[], leaf: unknown): void {
  const value = rest.length === 0 ? leaf : (ownValue(parent, name) ?? {});
  defineAt(parent, [name], { value, writable: true });
  if (rest.length > 0) assign(value, rest, leaf);
}
