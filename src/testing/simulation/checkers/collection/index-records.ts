import {
  COLLECTION_PREFIX,
  type CollectionRecord,
  documentPrefix,
  type DocumentRecord,
  indexPrefix,
  type IndexRecord,
  readUsage,
  type Task,
  taskKey,
} from '../../../../core/machine/features/collection/collection-records.ts';
import { isComplete } from '../../../../core/machine/features/collection/indexes.ts';
import { prefixEnd, type ReadRecords, type RecordEntry } from '../../../../core/records/records.ts';
import { utf8Bytes } from '../../../../lib/base/utf8-bytes.ts';
import { claim } from '../../violation.ts';
import type { Ticket } from '../../workloads/collection/tickets.ts';
import { areDuplicates, compareEntries, entriesOf, type ModelDocument } from './collection-model.ts';

const NAME = 'indexes equal the documents';

/** A collection as its records have it, with the documents by their encoded key. */
export interface StoredCollection extends CollectionRecord {
  readonly documents: ReadonlyMap<string, ModelDocument>;
}

/**
 * Checks the records of the collections' state machine, without encoding any value:
 * - A ready index has the entries of each document that belongs in it, in the right order, and no other entry.
 * - An index that is building has those of the documents behind its cursor, and a task that continues it.
 * - A unique index that has failed for its documents still has all their entries.
 * - A ready unique index has no duplicates.
 * - Usage counters and expiry tasks agree with the documents.
 * - Any other document or entry has a task that removes it.
 *
 * Returns the collections.
 *
 * @throws Violation
 */
export function checkIndexRecords(records: ReadRecords): readonly StoredCollection[] {
  const tasks = within<Task>(records, 't');
  const removing = tasks
    .filter(([, { kind }]) => kind === 'remove')
    .map(([key]) => key.slice(-PREFIX_LENGTH));
  const owned = new Set(removing);
  const collections = within<CollectionRecord>(records, COLLECTION_PREFIX).map(([, record]) => {
    const collection = { ...record, documents: readDocuments(records, record) };
    owned.add(documentPrefix(record));
    for (const index of record.indexes.filter((each) => each.state !== 'failed' || isComplete(each))) {
      owned.add(indexPrefix(index));
      checkIndex(records, collection, index);
    }
    const isContinued =
      record.indexes.every(({ state }) => state !== 'building') ||
      tasks.some(([key, { kind }]) => kind === 'backfill' && key.endsWith(documentPrefix(record)));
    claim(isContinued, NAME, () => `no task continues the backfill of ${record.name}`);
    return collection;
  });
  for (const [key] of [...within(records, 'd'), ...within(records, 'i')])
    claim(owned.has(key.slice(0, PREFIX_LENGTH)), NAME, () => `no task removes ${JSON.stringify(key)}`);
  return collections;
}

/** Length of the prefix of a collection's documents, and of an index's entries. */
const PREFIX_LENGTH = 6;

function readDocuments(records: ReadRecords, collection: CollectionRecord): StoredCollection['documents'] {
  const documents = new Map<string, ModelDocument>();
  let bytes = 0;
  for (const [key, [revision, text, expiry]] of within<DocumentRecord>(records, documentPrefix(collection))) {
    const expiresMs = expiry ?? undefined;
    documents.set(key.slice(PREFIX_LENGTH), { ticket: JSON.parse(text) as Ticket, revision, expiresMs });
    bytes += utf8Bytes(text);
    const isScheduled = expiresMs === undefined || records.get(taskKey(expiresMs, key)) !== undefined;
    claim(isScheduled, NAME, () => `no task expires ${text}`);
  }
  const usage = readUsage(records, collection);
  claim(
    usage.documents === documents.size && usage.bytes === bytes,
    NAME,
    () =>
      `${collection.name} has ${documents.size} documents of ${bytes} bytes, not ${JSON.stringify(usage)}`,
  );
  return documents;
}

function checkIndex(records: ReadRecords, { name, documents }: StoredCollection, index: IndexRecord): void {
  const isReady = index.state === 'ready';
  const due = [...documents]
    .flatMap(([key, { ticket }]) => (isReady || key < index.next ? entriesOf(index, ticket) : []))
    .sort((one, other) => compareEntries(index, one, other))
    .map(({ ticket }) => ticket);
  const found = within<number>(records, indexPrefix(index)).map(
    ([key, keyLength]) => documents.get(key.slice(-keyLength))?.ticket,
  );
  for (let at = 0; at < Math.max(due.length, found.length); at++) {
    const ticket = due[at];
    const previous = due[at - 1];
    claim(ticket !== undefined && found[at] === ticket, NAME, () => {
      const [has, wanted] = [found[at], ticket].map((each) => JSON.stringify(each) ?? 'no document');
      return `entry ${at} of the ${index.state} index ${index.name} of ${name} is ${has} instead of ${wanted}`;
    });
    claim(
      !isReady || previous === undefined || !areDuplicates(index, previous, ticket),
      NAME,
      () => `the unique index ${index.name} of ${name} has both ${previous?.id} and ${ticket.id}`,
    );
  }
}

function within<Value>(records: ReadRecords, prefix: string): readonly RecordEntry<Value>[] {
  return [...records.range<Value>(prefix, prefixEnd(prefix))];
}
