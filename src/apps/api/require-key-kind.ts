import { whyKeyFindsNothing } from '../../client/collection/collection-channel.ts';
import type { DefinedCollection } from '../../client/collection/define-collection.ts';
import type { DocumentKey } from '../../core/machine/features/collection/collection-types.ts';
import { invalidFieldsProblem } from '../shared/input-validator.ts';
import type { FieldError } from '../shared/problem.ts';

/**
 * Words the client's refusal of a key of the wrong kind as a problem of the request.
 *
 * @param part - the part of the request that has the key
 * @throws Problem `invalid`
 */
export function requireKeyKind(defined: DefinedCollection, key: DocumentKey, part: FieldError['in']): void {
  const detail = whyKeyFindsNothing(defined, key);
  if (detail !== undefined) throw invalidFieldsProblem([{ in: part, pointer: '/key', detail }]);
}
