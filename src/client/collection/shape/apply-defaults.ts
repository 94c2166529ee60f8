/** Gives a stored document the constant defaults that definitions have published, for readers without a definition. */

import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { fieldsOf } from '../../../core/machine/features/collection/document-json.ts';
import { declaredNames, fieldShape, itemShape, itemsOf, objectFor } from './shape-variants.ts';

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
  const objects = defaults.map((shape) =>
    objectFor(shape, (name) => (Object.hasOwn(fields, name) ? fields[name] : undefined)),
  );
  for (const [name, value] of Object.entries(fields))
    if (typeof value === 'object')
      applyDefaults(
        value,
        objects.map((shape) => fieldShape(shape, name)),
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

/** Whether any field of a shape has a constant default. */
export function hasDefaults(shape: Shape): boolean {
  return shape.some(
    ({ default: text, fields = {}, items = [] }) =>
      text !== undefined || hasDefaults(items) || Object.values(fields).some(hasDefaults),
  );
}

function defaultOf(objects: readonly Shape[], name: string): string | undefined {
  return objects.flatMap((shape) => fieldShape(shape, name)).find(({ kind }) => kind === 'absent')?.default;
}
