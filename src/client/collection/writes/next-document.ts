import { StoreError } from '../../../lib/base/errors.ts';
import { isRecord } from '../../../lib/base/is-object.ts';
import type { DefinedCollection } from '../define-collection.ts';
import type { Upsert } from '../definition/document-shape.ts';
import { copyOf, type PlainObject, nested, patched, withValues } from '../plain-objects.ts';

/** What a write does to the document that it has read. */
export type Change =
  /** `update` is a patch, or a function of the document. */
  | { readonly kind: 'update'; readonly update: unknown }
  | { readonly kind: 'rewrite'; readonly result: PlainObject }
  | { readonly kind: 'upsert'; readonly upsert: Upsert }
  | { readonly kind: 'increment'; readonly field: string; readonly sum: number }
  /** A patch whose values at the paths `sums` are the results of increments. */
  | { readonly kind: 'patch'; readonly patch: PlainObject; readonly sums: readonly string[] };

/**
 * Returns the validated document that replaces a stored one. Every merging write that reads calls it.
 *
 * @throws StoreError BAD_REQUEST
 */
export function nextDocument(
  { name, shape }: DefinedCollection,
  stored: PlainObject,
  change: Change,
): PlainObject {
  if (change.kind === 'upsert') return change.upsert.over(stored);
  if (change.kind === 'rewrite') return shape.rewritten(stored, change.result);
  if (change.kind === 'increment') {
    const { field, sum } = change;
    return shape.updated(stored, patched(copyOf(stored), nested(field.split('.'), sum)), undefined, field);
  }
  if (change.kind === 'patch') {
    const { patch, sums } = change;
    const named = withValues(
      patch,
      sums.map((path) => [path.split('.'), undefined]),
    );
    return shape.updated(stored, patched(copyOf(stored), patch), named, ...sums);
  }
  const { update } = change;
  // The function gets a deep copy, since it may change its argument, including the dates and bytes in it.
  const result: unknown = typeof update === 'function' ? update(copyOf(stored)) : update;
  if (!isRecord(result) || result instanceof Promise) {
    const problem = 'needs a patch, or a synchronous function that returns the document';
    throw new StoreError('BAD_REQUEST', `an update of ${JSON.stringify(name)} ${problem}`);
  }
  return typeof update === 'function'
    ? shape.updated(stored, result, undefined)
    : shape.updated(stored, patched(stored, { ...result }), update);
}
