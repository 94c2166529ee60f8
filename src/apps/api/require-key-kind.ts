import type { DefinedCollection } from '../../client/collection/define-collection.ts';
import { describeShape, kindOf } from '../../client/collection/shape/shape-variants.ts';
import type { DocumentKey } from '../../core/machine/features/collection/collection-types.ts';
import { invalidFieldsProblem } from '../shared/input-validator.ts';
import type { FieldError } from '../shared/problem.ts';

/**
 * Refuses a key of a kind that the schema does not store, which would find no document.
 *
 * @param part - the part of the request that has the key
 * @throws Problem `invalid`
 */
export function requireKeyKind(
  { shape, key: field }: DefinedCollection,
  key: DocumentKey,
  part: FieldError['in'],
): void {
  const expected = shape.expectedKinds(field, key);
  if (expected === undefined) return;
  const detail = `is of the kind ${kindOf(key)}, but the schema stores ${describeShape(expected)}`;
  throw invalidFieldsProblem([{ in: part, pointer: '/key', detail }]);
}
