/** Gives a stored document the constant defaults that definitions have decided. */

import type { Shape, ShapeVariant } from '../../../core/machine/features/collection/collection-types.ts';
import { fieldsOf } from '../../../core/machine/features/collection/document-json.ts';
import type { DocumentPath } from '../plain-objects.ts';
import {
  declaredNames,
  fieldShape,
  hasPart,
  isAny,
  itemShape,
  itemsOf,
  objectsFor,
} from './shape-variants.ts';

/** Which variants of a union to use for an object, if several can accept it. */
type Choice = 'first' | 'only';

/**
 * Adds the defaults of missing fields to typed JSON, in place. The first definition in which a field may be absent decides
 * about it, so one that does not know the field leaves it to the others.
 *
 * @param defaults - the `defaults` of each published shape
 */
export function applyDefaults(json: unknown, defaults: readonly Shape[], choice: Choice = 'first'): void {
  if (typeof json !== 'object' || json === null || defaults.every(({ length }) => length === 0)) return;
  const items = itemsOf(json);
  if (items.length > 0) {
    const ofItems = defaults.map(itemShape);
    for (const item of items) applyDefaults(item, ofItems, choice);
  }
  const fields = fieldsOf(json);
  if (fields !== json) return;
  const objects = defaults.map((shape) => chosenObject(shape, fields, choice));
  for (const [name, value] of Object.entries(fields))
    if (typeof value === 'object')
      applyDefaults(
        value,
        objects.map((shape) => fieldShape(shape, name)),
        choice,
      );
  for (const name of declaredNames(objects.flat())) {
    const text = Object.hasOwn(fields, name) ? undefined : defaultOf(objects, name);
    if (text === undefined) continue;
    // An assignment to a field named `__proto__` would set the prototype.
    Object.defineProperty(fields, name, {
      value: JSON.parse(text),
      writable: true,
      enumerable: true,
      configurable: true,
    });
  }
}

/** Returns the path of a field that typed JSON lacks, and whose default is a constant, or is generated. */
export function findLackingDefault(
  json: unknown,
  defaults: Shape,
  sort: keyof Pick<ShapeVariant, 'default' | 'isGenerated'>,
): DocumentPath | undefined {
  if (typeof json !== 'object' || json === null || defaults.length === 0) return undefined;
  const fields = fieldsOf(json);
  const isObject = fields === json;
  const object = isObject ? chosenObject(defaults, fields, 'only')[0] : undefined;
  const { fields: declared = {}, items = isObject ? [] : itemShape(defaults) } = object ?? {};
  for (const [name, field] of Object.entries(declared)) {
    const isStored = isObject && Object.hasOwn(fields, name);
    if (!isStored && field.some((variant) => variant[sort] !== undefined)) return [name];
    const path = isStored ? findLackingDefault(fields[name], field, sort) : undefined;
    if (path !== undefined) return [name, ...path];
  }
  if (items.length === 0) return undefined;
  for (const [name, part] of isObject ? Object.entries(fields) : itemsOf(json).entries()) {
    const path = Object.hasOwn(declared, name) ? undefined : findLackingDefault(part, items, sort);
    if (path !== undefined) return [name, ...path];
  }
  return undefined;
}

/** Whether any field of a shape has a constant default. */
export function hasDefaults(shape: Shape): boolean {
  return hasPart(shape, (variant) => variant.default !== undefined);
}

function chosenObject(shape: Shape, fields: Readonly<Record<string, unknown>>, choice: Choice): Shape {
  const objects = objectsFor(shape, fields);
  return objects.length > 1 || isAny(shape) ? objects.slice(0, Number(choice === 'first')) : objects;
}

function defaultOf(objects: readonly Shape[], name: string): string | undefined {
  return objects.flatMap((shape) => fieldShape(shape, name)).find(({ kind }) => kind === 'absent')?.default;
}
