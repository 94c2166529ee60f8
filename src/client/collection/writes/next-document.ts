import { StoreError } from '../../../lib/base/errors.ts';
import { isRecord } from '../../../lib/base/is-object.ts';
import type { DefinedCollection } from '../define-collection.ts';
import { copyOf, type PlainObject, nested, patched } from '../plain-objects.ts';

/** What a write does to the document that it has read. */
export type Change =
  /** `update` is a patch, or a function of the document. */
  | { readonly kind: 'update'; readonly update: unknown }
  | { readonly kind: 'rewrite'; readonly result: PlainObject }
  | { readonly kind: 'increment'; readonly field: string; readonly sum: number }
  /** A migration without a function, which stores what the schema makes of the document. */
  | { readonly kind: 'normalize' };

/**
 * Returns the validated document that replaces a stored one.
 *
 * @throws StoreError BAD_REQUEST
 */
export function nextDocument(
  { name, shape }: DefinedCollection,
  stored: PlainObject,
  change: Change,
): PlainObject {
  if (change.kind === 'rewrite') return shape.changed(stored, change.result, 'rewrite');
  if (change.kind === 'normalize') return shape.changed(stored, copyOf(stored), 'normalize');
  if (change.kind === 'increment')
    return shape.changed(
      stored,
      patched(copyOf(stored), nested(change.field.split('.'), change.sum)),
      'merge',
    );
  const { update } = change;
  // The function gets a deep copy, since it may change its argument, including the dates and bytes in it.
  const result: unknown = typeof update === 'function' ? update(copyOf(stored)) : update;
  if (!isRecord(result) || result instanceof Promise) {
    const problem = 'needs a patch, or a synchronous function that returns the document';
    throw new StoreError('BAD_REQUEST', `an update of ${JSON.stringify(name)} ${problem}`);
  }
  return shape.changed(
    stored,
    typeof update === 'function' ? result : patched(copyOf(stored), { ...result }),
    'merge',
  );
}
