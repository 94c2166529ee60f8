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

/** Returns the path of a field that typed JSON lacks. With `adds`, it adds the constant of each such field instead. */
export type DefaultSearch = (json: unknown, options: { readonly adds: boolean }) => DocumentPath | undefined;

/**
 * Adds the defaults of missing fields to typed JSON, in place. The first definition in which a field may be absent decides
 * about it, so one that does not know the field leaves it to the others.
 *
 * @param defaults - the `defaults` of each published shape
 */
export function applyDefaults(json: unknown, defaults: readonly Shape[]): void {
  if (typeof json !== 'object' || json === null || defaults.every(({ length }) => length === 0)) return;
  const items = itemsOf(json);
  if (items.length > 0) {
    const ofItems = defaults.map(itemShape);
    for (const item of items) applyDefaults(item, ofItems);
  }
  const fields = fieldsOf(json);
  if (fields !== json) return;
  const objects = defaults.map((shape) => objectsFor(shape, fields).slice(0, 1));
  for (const [name, value] of Object.entries(fields))
    if (typeof value === 'object')
      applyDefaults(
        value,
        objects.map((shape) => fieldShape(shape, name)),
      );
  for (const name of declaredNames(objects.flat())) {
    const text = Object.hasOwn(fields, name) ? undefined : defaultOf(objects, name);
    if (text !== undefined) addField(fields, name, text);
  }
}

/**
 * Returns the search for the constant defaults of one definition, or for its generated ones; undefined if it has none. Each
 * read runs it, so it visits only the parts that lead to one. It skips an object that several variants of a union can accept.
 */
export function compileSearch(shape: Shape, sort: 'default' | 'isGenerated'): DefaultSearch | undefined {
  const objects = shape.filter(({ kind }) => kind === 'object');
  const ofObjects = new Map(isAny(shape) ? [] : objects.map((each) => [each, compileObject(each, sort)]));
  const items = shape.flatMap(({ kind, items: own = [] }) => (kind === 'object' ? [] : own));
  const ofItems = items.length === 0 ? undefined : compileSearch(items, sort);
  if (ofItems === undefined && !ofObjects.values().some(Boolean)) return undefined;
  return (json, options) => {
    if (typeof json !== 'object' || json === null) return undefined;
    const fields = fieldsOf(json);
    if (fields !== json) return ofItems && searchEach(itemsOf(json).entries(), ofItems, options);
    const [object, other] = objects.length > 1 ? objectsFor(objects, fields) : objects;
    return object && other === undefined ? ofObjects.get(object)?.(json, options) : undefined;
  };
}

function compileObject(
  { fields = {}, items = [] }: ShapeVariant,
  sort: 'default' | 'isGenerated',
): DefaultSearch | undefined {
  const parts = Object.entries(fields).flatMap(([name, field]) => {
    const value = field.find((variant) => variant[sort] !== undefined)?.[sort];
    const inner = compileSearch(field, sort);
    return (value ?? inner) === undefined ? [] : { name, value, inner };
  });
  const ofOthers = compileSearch(items, sort);
  if (parts.length === 0 && ofOthers === undefined) return undefined;
  return (json, options) => {
    const object = json as Readonly<Record<string, unknown>>;
    for (const { name, value, inner } of parts) {
      if (Object.hasOwn(object, name)) {
        const path = inner?.(object[name], options);
        if (path !== undefined) return [name, ...path];
      } else if (options.adds && typeof value === 'string') addField(object, name, value);
      else if (value !== undefined) return [name];
    }
    if (ofOthers === undefined) return undefined;
    return searchEach(
      Object.entries(object).filter(([name]) => !Object.hasOwn(fields, name)),
      ofOthers,
      options,
    );
  };
}

function searchEach(
  parts: Iterable<readonly [string | number, unknown]>,
  search: DefaultSearch,
  options: Parameters<DefaultSearch>[1],
): DocumentPath | undefined {
  for (const [name, part] of parts) {
    const path = search(part, options);
    if (path !== undefined) return [name, ...path];
  }
  return undefined;
}

function addField(fields: object, name: string, text: string): void {
  const value: unknown = JSON.parse(text);
  // An assignment to a field named `__proto__` would set the prototype.
  if (name === '__proto__')
    Object.defineProperty(fields, name, { value, writable: true, enumerable: true, configurable: true });
  else Reflect.set(fields, name, value);
}

/** Whether any field of a shape has a constant default. */
export function hasDefaults(shape: Shape): boolean {
  return hasPart(shape, (variant) => variant.default !== undefined);
}

function defaultOf(objects: readonly Shape[], name: string): string | undefined {
  return objects.flatMap((shape) => fieldShape(shape, name)).find(({ kind }) => kind === 'absent')?.default;
}
