/**
 * Without the definition, a document may lack a value that only the application computes, or a default on which the
 * deployments disagree. A write that depends on such a value is refused. Nothing shows what a function of the user depends
 * on, so it counts as depending on the whole document.
 */

import type { JsonObject } from '../../../core/machine/features/collection/document-json.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isPlain } from '../../../lib/base/is-object.ts';
import { fromTaggedValue } from '../../../lib/codec/typed-json.ts';
import { withKey } from '../collection-errors.ts';
import type { DefinedCollection } from '../define-collection.ts';
import { areLists, isSame, itemsIn } from '../definition/differences.ts';
import { copyOf, ownValue, patched, type PlainObject } from '../plain-objects.ts';
import { ANY_PATH, EACH_ITEM, type PublishedShapes } from '../shape/published-shapes.ts';

/** A filter of Kvorum's own tools, which has no side effects, and reads only these paths. */
export type DeclaredFilter = ((document: PlainObject) => boolean) & {
  readonly declaredPaths: readonly string[];
};

/** What decides the result of a write. */
export interface Decision {
  readonly filter?: unknown;
  /** The patch or the function of an update. */
  readonly change?: unknown;
}

const ADVICE = 'Store those values with a migration without a function, and then repeat this.';

/** Whether `refuseUndecidedValues` may refuse any document. */
export function mayBeUndecided(defined: DefinedCollection, { filter, change }: Decision): boolean {
  const shapes = defined.shape.appliedShapes;
  if (shapes === undefined || (filter ?? change) === undefined) return false;
  return shapes.defaults.length > 1 || shapes.computed.length > 0;
}

/** @throws StoreError BAD_REQUEST */
export function refuseUndecidedValues(
  defined: DefinedCollection,
  decision: Decision,
  json: JsonObject,
): void {
  const shapes = mayBeUndecided(defined, decision) ? defined.shape.appliedShapes : undefined;
  const problem = shapes && findUndecided(shapes, decision, json);
  if (problem === undefined) return;
  const message = `this write depends on ${problem} for ${JSON.stringify(defined.name)}`;
  throw withKey(
    new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice: ADVICE }),
    json[defined.key],
  );
}

function findUndecided(
  shapes: PublishedShapes,
  { filter, change }: Decision,
  json: unknown,
): string | undefined {
  const declared = (filter as Partial<DeclaredFilter> | undefined)?.declaredPaths;
  const hasFunction = typeof change === 'function' || (filter !== undefined && declared === undefined);
  if (shapes.computed.includes(ANY_PATH) && (hasFunction || declared !== undefined))
    return 'values that some documents do not store, and only the application computes';
  const stored = fromTaggedValue(copyOf(json)) as PlainObject;
  const isRead = (path: string): boolean =>
    declared?.some((each) => `${each}.`.startsWith(`${path}.`) || path.startsWith(`${each}.`)) === true;
  const computed = shapes.computed.find(
    (path) => (hasFunction || isRead(path)) && lacks(shapes.withDefaults(stored), stored, path.split('.')),
  );
  if (computed !== undefined)
    return `${computed}, which the document does not store, and only the application computes`;
  const outcomes = shapes.readingsOf(json).map((reading) => {
    const document = fromTaggedValue(reading) as PlainObject;
    if (hasFunction) return document;
    return ((filter as DeclaredFilter | undefined)?.(document) ?? true) && mergedBy(change, document);
  });
  return outcomes.every((each) => isSame(each, outcomes[0]))
    ? undefined
    : 'a default on which the deployments disagree';
}

/** Whether a path ends in an object of `read` whose stored form lacks the path's last field. */
function lacks(read: unknown, stored: unknown, [step = '', ...rest]: readonly string[]): boolean {
  if (rest.length === 0) return isPlain(read) && ownValue(stored, step) === undefined;
  if (step !== EACH_ITEM || !areLists(read, read))
    return lacks(ownValue(read, step), ownValue(stored, step), rest);
  const storedItems = areLists(read, stored) ? itemsIn(stored) : [];
  return itemsIn(read).some((item, at) => lacks(item, storedItems[at], rest));
}

/** A patch stores only the objects into which it merges. */
function mergedBy(patch: unknown, document: PlainObject): unknown {
  const merged = Object.entries(Object(patch) as PlainObject).filter(([, value]) => isPlain(value));
  return merged.map(([name, part]) => patched(ownValue(document, name), part));
}
