/** Finds stored documents that lack a value which a read would make up, or which an index needs. It changes none. */

import type { IndexDefinition, Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { type JsonObject, valueAt } from '../../../core/machine/features/collection/document-json.ts';
import { heldEntries, indexEntries } from '../../../core/machine/features/collection/index-keys.ts';
import { fromTaggedValue } from '../../../lib/codec/typed-json.ts';
import type { CallOptions } from '../../options.ts';
import { type CollectionChannel, sendQuery } from '../collection-channel.ts';
import { withKey } from '../collection-errors.ts';
import type { DefinedCollection } from '../define-collection.ts';
import {
  copyOf,
  type DocumentPath,
  nested,
  patched,
  type PlainObject,
  toJson,
  valueIn,
} from '../plain-objects.ts';
import { pageAfter, Pager } from '../queries/pager.ts';
import { applyDefaults } from '../shape/apply-defaults.ts';
import { ANY_PATH, EACH_ITEM } from '../shape/published-shapes.ts';
import { publishedDefaults } from './declared-defaults.ts';
import { findDifferences, isSame } from './differences.ts';
import { incompleteError } from './incomplete-error.ts';
import { pathsOf } from './index-paths.ts';

/** Maximum number of computed paths that are published one by one. The keys of a record can make any number. */
const COMPUTED_PATHS_MAX = 1_000;

/**
 * Checks all documents if the definition is not the last one that was published, and otherwise the first page. So only
 * the first start of a changed definition reads the whole collection. Returns the paths at which a read adds a value that
 * the published defaults do not describe.
 *
 * @throws StoreError BAD_REQUEST that names the migration to run
 */
export async function requireCompleteDocuments(
  channel: CollectionChannel,
  call: () => CallOptions,
): Promise<readonly string[]> {
  if (!channel.defined.shape.mayAddFields) return [];
  return checkDocuments(channel, await readCheckedPaths(channel, call), call);
}

/** After a migration has stored the computed values, publishes that tools need no longer refuse to depend on them. */
export async function republishComputedPaths(
  channel: CollectionChannel,
  call: () => CallOptions,
): Promise<void> {
  const known = channel.defined.shape.mayAddFields ? await readCheckedPaths(channel, call) : undefined;
  if (known === undefined || known.length === 0) return;
  await channel.publish(await checkDocuments(channel, undefined, call), call());
}

/** Returns the published computed paths; undefined if the definition is not the last one that was published. */
async function readCheckedPaths(
  channel: CollectionChannel,
  call: () => CallOptions,
): Promise<readonly string[] | undefined> {
  const describe = { kind: 'describe', collection: channel.defined.name, withShapes: true } as const;
  const { shapes = [] } = await sendQuery(channel.cluster, describe, call());
  const known = (JSON.parse(shapes[0] ?? '[]') as Shape)[0]?.computed ?? [];
  return shapes[0] === channel.shapeText(known) ? known : undefined;
}

/** @param known - the result of an earlier check of all documents, with which the first page suffices */
async function checkDocuments(
  channel: CollectionChannel,
  known: readonly string[] | undefined,
  call: () => CallOptions,
): Promise<readonly string[]> {
  const computed = new Set(known);
  for (let { page } = new Pager(channel.defined, undefined, {}); ;) {
    const { documents, last } = await channel.page(page, call());
    for (const path of checkPage(channel.defined, documents))
      computed.add(computed.size < COMPUTED_PATHS_MAX || computed.has(path) ? path : ANY_PATH);
    if (known !== undefined || last === undefined) return [...computed];
    page = pageAfter(page, last);
  }
}

/** Returns the paths at which tools would read one of the documents differently. */
function checkPage(defined: DefinedCollection, documents: readonly JsonObject[]): readonly string[] {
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
  const defaults = [publishedDefaults(shape.defaults)];
  return completed.flatMap((json) => {
    // A read refuses a generated default.
    const read = shape.read(copyOf(json));
    applyDefaults(json, defaults);
    const { added, dropped, changed } = findDifferences(fromTaggedValue(json), read);
    const paths = [...changed, ...[...added, ...dropped].map(({ path }) => path)];
    return paths.map(computedPathOf);
  });
}

function computedPathOf(path: DocumentPath): string {
  const steps = path.map((step) => (typeof step === 'string' ? step : EACH_ITEM));
  return steps.some((step) => step.includes('.')) ? ANY_PATH : steps.join('.');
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
