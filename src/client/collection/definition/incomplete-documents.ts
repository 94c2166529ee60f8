/** Finds stored documents that lack a value which a read would make up, or which an index needs. It changes none. */

import type { IndexDefinition } from '../../../core/machine/features/collection/collection-types.ts';
import { type JsonObject, valueAt } from '../../../core/machine/features/collection/document-json.ts';
import { heldEntries, indexEntries } from '../../../core/machine/features/collection/index-keys.ts';
import { fromTaggedValue } from '../../../lib/codec/typed-json.ts';
import type { CallOptions } from '../../options.ts';
import { type CollectionChannel, sendQuery } from '../collection-channel.ts';
import { withKey } from '../collection-errors.ts';
import type { DefinedCollection } from '../define-collection.ts';
import { copyOf, nested, patched, type PlainObject, toJson, valueIn } from '../plain-objects.ts';
import { pageAfter, Pager } from '../queries/pager.ts';
import { isSame } from './differences.ts';
import { incompleteError } from './incomplete-error.ts';
import { pathsOf } from './index-paths.ts';

/**
 * Checks all documents if the definition is not the last one that was published, and otherwise the first page. So only
 * the first start of a changed definition reads the whole collection.
 *
 * @throws StoreError BAD_REQUEST that names the migration to run
 */
export async function requireCompleteDocuments(
  channel: CollectionChannel,
  call: () => CallOptions,
): Promise<void> {
  const { defined, cluster } = channel;
  if (!defined.shape.mayAddFields) return;
  const describe = { kind: 'describe', collection: defined.name, withShapes: true } as const;
  const { shapes = [] } = await sendQuery(cluster, describe, call());
  const isChecked = shapes[0] === channel.publishedShape;
  for (let { page } = new Pager(defined, undefined, {}); ;) {
    const { documents, last } = await channel.page(page, call());
    checkPage(defined, documents);
    if (isChecked || last === undefined) return;
    page = pageAfter(page, last);
  }
}

function checkPage(defined: DefinedCollection, documents: readonly JsonObject[]): void {
  const { name, key, shape, indexes } = defined;
  const completed = documents.flatMap((json) => {
    const stored = fromTaggedValue(copyOf(json));
    const read = shape.withDefaults(copyOf(json));
    const indexed = withNewDerivedFields(defined, read);
    if (isSame(stored, indexed)) return [];
    const indexedJson = toJson(indexed) as JsonObject;
    const index = indexes.find((each) => !isSame(entriesOf(each, json), entriesOf(each, indexedJson)));
    if (index === undefined) return isSame(stored, read) ? [] : [json];
    const path = pathsOf(index).find((each) => !isSame(valueAt(json, each), valueAt(indexedJson, each)));
    throw withKey(incompleteError(name, `${path}, so the index ${index.name} misses it`), json[key]);
  });
  // A read refuses a generated default.
  for (const json of completed) shape.read(copyOf(json));
}

/** Adds only the derived fields that a document lacks, since a stored one, such as a time, may differ with each call. */
function withNewDerivedFields({ shape }: DefinedCollection, read: PlainObject): unknown {
  const missing = shape.derived
    .map((path) => path.split('.'))
    .filter((path) => valueIn(read, path) === undefined);
  const derived = missing.length === 0 ? undefined : shape.rederived(read);
  return missing.reduce<unknown>((document, path) => {
    const value = valueIn(derived, path);
    return value === undefined ? document : patched(document, nested(path, value));
  }, read);
}

function entriesOf(index: IndexDefinition, json: JsonObject): unknown {
  return heldEntries(indexEntries(index, json));
}
