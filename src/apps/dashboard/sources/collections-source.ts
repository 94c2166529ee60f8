import { describeIndex, describeViolation } from '../../../client/collection/collection-errors.ts';
import { indexStateText } from '../../../client/collection/collection-text.ts';
import { readableCollections } from '../../../client/readable.ts';
import type {
  CollectionStatus,
  DocumentKey,
} from '../../../core/machine/features/collection/collection-types.ts';
import { parseExactJson } from '../../../lib/codec/exact-json.ts';
import { AbortScope } from '../../../lib/process/abort-scope.ts';
import { problemsFirst } from '../view/problems-first.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { CollectionRow, CollectionsData } from './collections-data.ts';
import { shownFields, versionOf } from './document-fields.ts';
import { DocumentHistory } from './document-history.ts';
import { findDocuments, readPage } from './documents-page.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 1_000;
const COLLECTIONS_SHOWN_MAX = 1_000;
const VIOLATIONS_SHOWN_MAX = 5;

/**
 * Polls all collections, or the one in the `collection` parameter. Of that, it looks up the value `find`, or reads the
 * document whose `key` is given as JSON, or else a page of documents.
 */
export const followCollections: ViewSource = async function* follow(context) {
  const { client, query, signal } = context;
  const read = { signal, consistency: 'stale' } as const;
  const name = query.get('collection') ?? '';
  const find = query.get('find');
  const keyJson = query.get('key');
  const unselected = { page: false, document: false, history: false, found: false } as const;
  const none = { collection: name, query: query.toString(), collections: [], total: 0, ...unselected };
  // The source restarts after an error. This scope then cancels the history's watch, which would otherwise leak.
  using scope = new AbortScope();
  let history: DocumentHistory | undefined;
  const poll = async (): Promise<CollectionsData> => {
    if (name === '') {
      const rows = collectionRows(await readableCollections(client, read));
      return { ...none, collections: rows.slice(0, COLLECTIONS_SHOWN_MAX), total: rows.length };
    }
    const status = await client.collections.describe(name, read);
    if (status === undefined) return none;
    const data = { ...none, collections: [rowOf(status, VIOLATIONS_SHOWN_MAX)], total: 1 };
    const collection = await client.collections.open(name, { ...read, missing: 'omit' });
    const shapes = await client.collections.shapesOf(name, read);
    const open = { collection, shapes, status, read };
    if (find) return { ...data, found: await findDocuments(open, find) };
    if (!keyJson) return { ...data, page: await readPage(open, query) };
    const key = parseExactJson(keyJson) as DocumentKey;
    const stored = await open.collection.get(key, read);
    history ??= new DocumentHistory(open, key, scope.signal);
    const document = {
      key,
      version: stored ? versionOf(stored) : '',
      fields: shownFields(stored ?? {}),
      shape: shapes.united,
      hasRules: shapes.hasRules,
      derivesFields: shapes.derivesFields,
    };
    return { ...data, document, history: { changes: history.changes, problem: history.problem } };
  };
  yield* polled(POLL_INTERVAL_MS, poll)(context);
};

/** Returns the rows of a list of collections, with unhealthy ones first. */
export function collectionRows(statuses: readonly CollectionStatus[]): readonly CollectionRow[] {
  return problemsFirst(statuses.map((status) => rowOf(status, 0)));
}

function rowOf(status: CollectionStatus, violationsMax: number): CollectionRow {
  const { name, key, documents, bytes, quota } = status;
  const indexes = status.indexes.map((index) => ({
    name: index.name,
    health: index.state !== 'failed' && index.violationCount === 0 ? ('fine' as const) : ('warning' as const),
    definition: truncateNote(describeIndex(index)),
    on: index.on,
    isReady: index.state === 'ready',
    state: indexStateText(index, documents),
    violations: index.violations.slice(0, violationsMax).map(describeViolation).map(truncateNote),
  }));
  const health = indexes.every((index) => index.health === 'fine') ? 'fine' : 'warning';
  return { name, health, key, documents, bytes, ...quota, indexes };
}
