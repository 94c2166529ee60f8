import { StoreError } from '../../../lib/base/errors.ts';
import { isPlain } from '../../../lib/base/is-object.ts';
import { pickFields } from '../../../lib/base/read-fields.ts';
import { fromTaggedValue } from '../../../lib/codec/typed-json.ts';
import { CALL_OPTIONS } from '../../calls/option-rules.ts';
import type { CallOptions } from '../../options.ts';
import type { CollectionChannel } from '../collection-channel.ts';
import { withKey } from '../collection-errors.ts';
import { areLists, isSame, itemsIn } from '../definition/differences.ts';
import { copyOf, ownValue, patched, type PlainObject, valueIn } from '../plain-objects.ts';
import { pageAfter, Pager, type QueryOptions } from '../queries/pager.ts';
import { ANY_PATH, EACH_ITEM, type PublishedShapes } from '../shape/published-shapes.ts';

/** What decides the result of a bulk write. */
export interface BulkSelection {
  readonly index: string;
  readonly range: QueryOptions;
  /** The patch or the function of an update. */
  readonly change?: unknown;
}

type Filter = (document: PlainObject) => unknown;

const ADVICE = 'Store those values with a migration without a function, and then repeat this.';

/**
 * Reads the range of a bulk write without a definition, and refuses it if its result depends on a value that a document
 * does not store, unless all deployments have published the same one.
 *
 * @throws StoreError BAD_REQUEST
 */
export async function refuseDisputedDefaults(
  channel: CollectionChannel,
  selection: BulkSelection,
  call: () => CallOptions,
): Promise<void> {
  const { index, range, change } = selection;
  const { name, key, shape } = channel.defined;
  const shapes = shape.appliedShapes;
  if (shapes === undefined || (range.filter ?? change) === undefined) return;
  if (shapes.defaults.length < 2 && shapes.computed.length === 0) return;
  for (let { page } = new Pager(channel.defined, index, { ...range, cursor: undefined }); ;) {
    const { documents, last } = await channel.page(page, pickFields(call(), CALL_OPTIONS));
    for (const json of documents) {
      const problem = findDispute(shapes, selection, json);
      if (problem === undefined) continue;
      const message = `this write depends on ${problem} for ${JSON.stringify(name)}`;
      throw withKey(
        new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice: ADVICE }),
        json[key],
      );
    }
    if (last === undefined) return;
    page = pageAfter(page, last);
  }
}

function findDispute(
  shapes: PublishedShapes,
  { range, change }: BulkSelection,
  json: unknown,
): string | undefined {
  if (range.filter !== undefined && shapes.computed.includes(ANY_PATH))
    return 'values that some documents do not store, and only the application computes';
  const filter = (range.filter ?? (() => true)) as Filter;
  const stored = fromTaggedValue(copyOf(json)) as PlainObject;
  const computed = shapes.computed.find((path) => readsMissing(filter, shapes, stored, path.split('.')));
  if (computed !== undefined)
    return `${computed}, which the document does not store, and only the application computes`;
  const readings = shapes.readingsOf(json);
  if (areAllSame(readings)) return undefined;
  const outcomes = readings.map((reading) => {
    const document = fromTaggedValue(reading) as PlainObject;
    return Boolean(filter(document)) && writtenBy(change, document);
  });
  return areAllSame(outcomes) ? undefined : 'a default on which the deployments disagree';
}

/** Whether a filter looks at a field that a document lacks. */
function readsMissing(
  filter: Filter,
  shapes: PublishedShapes,
  stored: PlainObject,
  path: readonly string[],
): boolean {
  if (valueIn(stored, path) !== undefined) return false;
  const document = shapes.withDefaults(stored);
  const parents = findLacking(document, stored, path);
  if (parents.length === 0) return false;
  // A filter that only asks whether the field exists calls no getter, but changes its result.
  const isSelected = Boolean(filter(document));
  let isRead = false;
  for (const parent of parents)
    Object.defineProperty(parent, path.at(-1) ?? '', { get: () => void (isRead = true), enumerable: true });
  return Boolean(filter(document)) !== isSelected || isRead;
}

/** Returns the objects in `read` that a path ends in, and whose stored form lacks the path's last field. */
function findLacking(read: unknown, stored: unknown, [step = '', ...rest]: readonly string[]): PlainObject[] {
  if (rest.length === 0) return isPlain(read) && ownValue(stored, step) === undefined ? [read] : [];
  if (step !== EACH_ITEM || !areLists(read, read))
    return findLacking(ownValue(read, step), ownValue(stored, step), rest);
  const storedItems = areLists(read, stored) ? itemsIn(stored) : [];
  return itemsIn(read).flatMap((item, at) => findLacking(item, storedItems[at], rest));
}

/** Returns what an update stores of a document. A patch stores only the objects into which it merges. */
function writtenBy(change: unknown, document: PlainObject): unknown {
  if (typeof change === 'function') return change(document);
  const merged = Object.entries(Object(change) as PlainObject).filter(([, value]) => isPlain(value));
  return merged.map(([name, patch]) => patched(ownValue(document, name), patch));
}

function areAllSame(values: readonly unknown[]): boolean {
  return values.every((each) => isSame(each, values[0]));
}
