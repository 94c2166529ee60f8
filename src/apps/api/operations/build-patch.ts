import type { DocumentShape } from '../../../client/collection/definition/document-shape.ts';
import {
  copyOf,
  defineAt,
  type PlainObject,
  isPlain,
  listOnPath,
  ownValue,
  valueIn,
} from '../../../client/collection/plain-objects.ts';
import { incremented } from '../../../core/machine/features/collection/document-json.ts';
import { invalidBodyField } from '../../shared/input-validator.ts';
import { pointerTo } from '../../shared/json-pointer.ts';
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
    const place = freePlace(patch, stored, field, pointer);
    const old = valueIn(stored, place);
    const sum = incremented(old === undefined ? shape.startOf(stored, place, set) : old, { field, by });
    const parents = place.map((_, length) => valueIn(stored, place.slice(0, length)));
    if (typeof sum !== 'number' || !parents.every((each) => each === undefined || isPlain(each)))
      throw invalidBodyField(pointer, 'is no number in the document, or its sum would not be exact');
    assign(patch, place, sum);
  }
  const removed = unset.map((path, at) => freePlace(patch, stored, path, `/unset/${at}`));
  // A parent comes after its fields, and replaces them in the patch.
  for (const place of removed.toSorted((one, other) => other.length - one.length))
    if (isPlain(valueIn(stored, place.slice(0, -1)))) assign(patch, place, undefined);
  return patch;
}

/** Returns the names of a dotted path that the patch does not change yet. */
function freePlace(patch: PlainObject, stored: unknown, path: string, pointer: string): readonly string[] {
  const place = path.split('.');
  if (place.length > API_LIMITS.depthMax) throw invalidBodyField(pointer, 'is nested too deeply (depthMax)');
  if (listOnPath(stored, path) !== undefined)
    throw invalidBodyField(pointer, 'goes through a list: set the whole list');
  const changed = place.reduce<unknown>(
    (value, name) => (isPlain(value) ? ownValue(value, name) : value),
    patch,
  );
  if (changed !== undefined) throw invalidBodyField(pointer, 'is changed twice');
  return place;
}

function assign(parent: unknown, [name = '', ...rest]: readonly string[], leaf: unknown): void {
  const value = rest.length === 0 ? leaf : (ownValue(parent, name) ?? {});
  defineAt(parent, [name], { value, writable: true });
  if (rest.length > 0) assign(value, rest, leaf);
}
