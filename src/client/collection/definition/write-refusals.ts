/** The errors of writes that a schema accepts, but that would not store what the caller wrote. They quote no value. */

import { StoreError } from '../../../lib/base/errors.ts';
import type { DocumentPath } from '../plain-objects.ts';
import type { Loss } from './unknown-fields.ts';

export type RefusalReason = Loss['reason'] | 'unsettled' | 'altered' | 'overriding';

const REFUSALS: Readonly<Record<RefusalReason, readonly [problem: string, advice: string]>> = {
  undeclared: ['is not a field of the schema', 'Correct its name, declare it in the schema, or omit it.'],
  'changed-list': [
    'is unknown to the schema, which also changes its list, so the field cannot stay with its item',
    'Pass the list as the schema would store it, or declare the field in this deployment too.',
  ],
  'equal-items': [
    'equals several items in its known fields, so the unknown fields of the stored items cannot stay with them',
    'Update with a function that copies the stored items, or give each item an ID.',
  ],
  unsettled: [
    'would be changed or rejected if the schema parsed its own output, as each update does',
    'To convert a value, use z.coerce, z.preprocess, or a union that also accepts the result. Hash a value before the write, and read the clock in a default or in derive().',
  ],
  altered: [
    'has a stored value that the schema would change',
    'Set another value in the update, or run a migration, which stores what the schema makes of it.',
  ],
  overriding: [
    'is a stored field that the schema drops, but that changes the values of this write',
    'Remove the field with a migration.',
  ],
};

/** Maximum number of fields that a message names. */
const NAMED_MAX = 5;

/** Returns BAD_REQUEST with an issue for each path. `what` names the document. */
export function writeRefusal(
  what: string,
  reason: RefusalReason,
  paths: readonly DocumentPath[],
): StoreError {
  const [problem, advice] = REFUSALS[reason];
  const named = paths.slice(0, NAMED_MAX).map((path) => `${path.join('.') || 'it'} ${problem}`);
  const more = paths.length > NAMED_MAX ? `; and ${paths.length - NAMED_MAX} more` : '';
  return new StoreError('BAD_REQUEST', `${what} is refused: ${named.join('; ')}${more}`, {
    advice,
    issues: paths.map((path) => ({ path, message: problem })),
  });
}
