import { describeIndex, describeViolation } from '../../../client/collection/collection-errors.ts';
import { documentCells, indexStateText } from '../../../client/collection/collection-text.ts';
import type { CollectionStatus } from '../../../core/machine/features/collection/collection-types.ts';
import { type ErrorCode, StoreError } from '../../../lib/base/errors.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { CollectionRow, CollectionsData, DocumentsPage } from './collections-data.ts';
import { polled, type SourceContext, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;
const COLLECTIONS_SHOWN_MAX = 1_000;
const PAGE_DOCUMENTS = 25;
const VIOLATIONS_SHOWN_MAX = 5;
/** Maximum number of characters shown of one document. */
const DOCUMENT_LENGTH_MAX = 4_000;
/** Errors that concern the selected index or cursor, and leave the rest of the view usable. */
const PAGE_ERRORS: readonly ErrorCode[] = ['INDEX_UNKNOWN', 'INDEX_NOT_READY', 'INDEX_FAILED', 'BAD_REQUEST'];

/** Polls all collections, or the one in the `collection` parameter with the page that `index`, `order` and `cursor` select. */
export const followCollections: ViewSource = polled(
  POLL_INTERVAL_MS,
  async (context): Promise<CollectionsData> => {
    const { client, query, signal } = context;
    const call = { signal, consistency: 'stale' } as const;
    const collection = query.get('collection') ?? '';
    if (collection === '') {
      const rows = (await client.collections.list(call))
        .map((status) => rowOf(status, 0))
        .toSorted((one, other) => Number(one.health === 'fine') - Number(other.health === 'fine'));
      return {
        collection,
        collections: rows.slice(0, COLLECTIONS_SHOWN_MAX),
        total: rows.length,
        page: false,
      };
    }
    const status = await client.collections.describe(collection, call);
    if (status === undefined) return { collection, collections: [], total: 0, page: false };
    const collections = [rowOf(status, VIOLATIONS_SHOWN_MAX)];
    return { collection, collections, total: 1, page: await readPage(context, status) };
  },
);

function rowOf(status: CollectionStatus, violationsMax: number): CollectionRow {
  const { name, key, documents, bytes, quota } = status;
  const indexes = status.indexes.map((index) => ({
    name: index.name,
    health: index.state !== 'failed' && index.violationCount === 0 ? ('fine' as const) : ('warning' as const),
    definition: truncateNote(describeIndex(index)),
    isReady: index.state === 'ready',
    state: indexStateText(index, documents),
    violations: index.violations.slice(0, violationsMax).map(describeViolation).map(truncateNote),
  }));
  const health = indexes.every((index) => index.health === 'fine') ? 'fine' : 'warning';
  return { name, health, key, documents, bytes, ...quota, indexes };
}

async function readPage(
  { client, query, signal }: SourceContext,
  { name, key, indexes }: CollectionStatus,
): Promise<DocumentsPage> {
  const call = { signal, consistency: 'stale' } as const;
  const index = query.get('index') || key;
  const { on = [], each: list } = indexes.find((each) => each.name === index) ?? {};
  const fields = [...new Set([key, ...on])];
  if (list !== undefined) {
    const flags = on.slice(0, on.indexOf(list) + 1).map((field) => `--equal <${field}>`);
    const command = `npx kvorum collection query ${name} ${index} ${flags.join(' ')}`;
    const problem = `An index on a list is read for one item at a time: ${command}`;
    return { fields, documents: [], next: '', problem: truncateNote(problem) };
  }
  try {
    const collection = await client.collections.open(name, call);
    const page = await collection.query(index, {
      ...call,
      limit: PAGE_DOCUMENTS,
      reverse: query.get('order') === 'descending',
      cursor: query.get('cursor') ?? undefined,
    });
    const documents = page.documents.map((document) => {
      const { cells, rest } = documentCells(document, fields);
      const text = JSON.stringify(JSON.parse(toTypedJson(document)), undefined, 2);
      return {
        id: JSON.stringify(document[key]),
        cells: cells.map(truncateNote),
        rest: truncateNote(rest),
        text: text.length > DOCUMENT_LENGTH_MAX ? `${text.slice(0, DOCUMENT_LENGTH_MAX)}…` : text,
      };
    });
    return { fields, documents, next: page.cursor ?? '', problem: '' };
  } catch (error) {
    if (!(error instanceof StoreError && PAGE_ERRORS.includes(error.code))) throw error;
    return { fields, documents: [], next: '', problem: truncateNote(error.message) };
  }
}
