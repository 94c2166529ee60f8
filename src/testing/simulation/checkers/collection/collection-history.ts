import type { IndexRecord } from '../../../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionCommand,
  DocumentChange,
  DocumentsComparison,
} from '../../../../core/machine/features/collection/collection-types.ts';
import type { StoreEvent } from '../../../../core/machine/framework/command.ts';
import { TXN, type Txn, type TxnResult } from '../../../../core/machine/root/txn/txn-requests.ts';
import { RecordTree } from '../../../../core/records/record-tree.ts';
import type { Index } from '../../../../lib/base/flavor.ts';
import { isRecord } from '../../../../lib/base/is-object.ts';
import { deepEqual } from '../../deep-equal.ts';
import type { CommittedHistory, ReferenceEntry } from '../../monitors/reference.ts';
import type { Coverage } from '../../reports/coverage.ts';
import { claim, toText } from '../../violation.ts';
import { TICKET_KEYS } from '../../workloads/collection/tickets.ts';
import { claimResult } from '../claim-result.ts';
import { BackfillCoverage } from './backfill-coverage.ts';
import {
  CollectionModel,
  findView,
  type ModelCollection,
  type ModelIndex,
  EARLY_UNIQUENESS_VERSION,
  ModelRefusal,
  type Moment,
  violatorsOf,
} from './collection-model.ts';
import { checkIndexRecords, type StoredCollection } from './index-records.ts';

const NAME = 'collection model';
const PREFIX = `${COLLECTIONS}/`;

/** The model after each log entry that concerns collections, in order. */
export type ModelHistory = readonly (readonly [index: Index, model: CollectionModel])[];

/**
 * Replays the log on an independent model. After every entry, results, events and stored documents must equal the
 * model's, and the indexes must equal the documents. The cluster decides when a backfill ends, and the model checks how.
 *
 * @throws Violation
 */
export function checkCollectionHistory(
  reference: Pick<CommittedHistory, 'entries' | 'changesOf' | 'eventsOf'>,
  coverage: Coverage,
): ModelHistory {
  const history: [Index, CollectionModel][] = [];
  const records = new RecordTree().space(COLLECTIONS);
  const backfills = new BackfillCoverage(coverage);
  let model = new CollectionModel();
  let stored: readonly StoredCollection[] = [];
  for (const entry of reference.entries.values()) {
    const changes = reference.changesOf(entry.index).filter(({ key }) => key.startsWith(PREFIX));
    const { machine, body } = entry.logged;
    const isCommand = machine === COLLECTIONS || (machine === TXN && isOfCollections(body as Txn));
    if (changes.length === 0 && !isCommand) continue;
    for (const { key, after } of changes) {
      if (after === undefined) records.delete(key.slice(PREFIX.length));
      else records.put(key.slice(PREFIX.length), after);
    }
    if (changes.length > 0) stored = checkIndexRecords(records);
    const events = reference.eventsOf(entry.index);
    model = model.copy();
    for (const event of events) followTask(model, event, entry, stored, coverage);
    if (isCommand) model = replay(model, entry, events, coverage);
    followRecords(model, entry, stored, coverage);
    backfills.observe(entry, stored, model.changes);
    history.push([entry.index, model]);
  }
  return history;
}

/** Whether a transaction writes documents. The collection model checks such transactions. */
export function isOfCollections({ success }: Txn): boolean {
  return success.some((operation) => operation.kind === 'command' && operation.machine === COLLECTIONS);
}

/** Follows an expiration or the end of a backfill, which come before the entry's command. */
function followTask(
  model: CollectionModel,
  { machine, kind, key, value }: StoreEvent,
  { index: at, logged }: ReferenceEntry,
  stored: readonly StoredCollection[],
  coverage: Coverage,
): void {
  if (machine !== COLLECTIONS) return;
  const [name = '', id] = key.split('/');
  const collection = model.collections.get(name);
  if (kind === 'expire') {
    const { expiresMs = Infinity } = collection?.documents.get(Number(id)) ?? {};
    claim(expiresMs <= logged.timeMs, NAME, () => `${key} expired in entry ${at}, before its time`);
    collection?.documents.delete(Number(id));
    coverage.count('document expired');
  }
  const index = kind === 'define' ? collection?.indexes.get(value as string) : undefined;
  if (collection === undefined || index?.state !== 'building') return;
  const record = stored.flatMap(({ indexes }) => indexes).find((each) => each.id === index.id);
  // Without a record, the entry's command has dropped the index or begun it again.
  if (record !== undefined) followBuild(collection, index, record, coverage);
}

/** Checks the result and the events of a command, and returns the model after it. */
function replay(
  before: CollectionModel,
  entry: ReferenceEntry,
  events: readonly StoreEvent[],
  coverage: Coverage,
): CollectionModel {
  const { logged, outcome, effective } = entry;
  const hasThrown = outcome.kind === 'refused' && outcome.code === 'MACHINE_FAILED';
  claim(!hasThrown, NAME, () => `entry ${entry.index} failed: ${toText(outcome)}`);
  let after = before;
  if (outcome.kind === 'applied' && effective) {
    const attempt = before.copy();
    const at = { revision: outcome.revision, timeMs: logged.timeMs, clusterVersion: entry.clusterVersion };
    try {
      const expected =
        logged.machine === COLLECTIONS
          ? attempt.apply(logged.body as CollectionCommand, at)
          : transact(attempt, logged.body as Txn, at, coverage);
      claimResult(NAME, entry, comparable(outcome.result), expected);
      after = attempt;
    } catch (error) {
      if (!(error instanceof ModelRefusal)) throw error;
      const { result = outcome.result } = outcome.result as TxnResult & { readonly kind: 'refused' };
      const { reason = '' } = result as { readonly reason?: string };
      if (!error.reasons.includes(reason)) claimResult(NAME, entry, result, `a refusal as ${error.message}`);
    }
  }
  claimResult(NAME, entry, events.flatMap(changeOf), after.changes);
  return after;
}

function transact(model: CollectionModel, { compare, success }: Txn, at: Moment, coverage: Coverage): object {
  const succeeded = compare.every((comparison) => holds(model, comparison as DocumentsComparison));
  if (compare.length > 0)
    coverage.count(`compared documents ${succeeded ? 'were unchanged' : 'had changed'}`);
  const results = (succeeded ? success : []).map((operation) => {
    if (operation.kind === 'command') return model.apply(operation.body as CollectionCommand, at);
    model.changes.push([(operation as { readonly key: string }).key, undefined]);
    return { kind: 'put' };
  });
  return { kind: 'txn', succeeded, results };
}

function holds(
  model: CollectionModel,
  { index, from, count, revision = Infinity }: DocumentsComparison,
): boolean {
  const found = model.select(findView(index.name, from));
  return (
    typeof found !== 'string' && found.length === count && found.every((each) => each.revision <= revision)
  );
}

/** Returns the part of a result that the model predicts. */
function comparable(result: unknown): object {
  const {
    id: _,
    last,
    ...rest
  } = result as { id?: number; last?: string; kind: string; results?: readonly unknown[] };
  if (rest.kind === 'deleted') return { ...rest, more: last !== undefined };
  if (rest.kind === 'put') return { kind: 'put' };
  return rest.results === undefined ? rest : { ...rest, results: rest.results.map(comparable) };
}

/** Returns an event of a command in the form of `CollectionModel.changes`. */
function changeOf({ machine, kind, key, value }: StoreEvent): readonly unknown[] {
  if (machine === 'kv' && key.startsWith(TICKET_KEYS)) return [[key, undefined]];
  if (machine !== COLLECTIONS || (kind !== 'put' && kind !== 'delete')) return [];
  const { document } = value as DocumentChange;
  return [[key, document === undefined ? undefined : JSON.parse(document)]];
}

/** Compares the model with the records after an entry, and takes over the ids and the progress of builds. */
function followRecords(
  model: CollectionModel,
  entry: ReferenceEntry,
  stored: readonly StoredCollection[],
  coverage: Coverage,
): void {
  const at = `after entry ${entry.index}`;
  claim(stored.length === model.collections.size, NAME, () => `${at}, ${stored.length} collections exist`);
  const isRetry = (entry.logged.body as { readonly retry?: boolean } | null)?.retry === true;
  for (const { name, id, writeId = id, documents, indexes } of stored) {
    const collection = model.collections.get(name);
    claim(
      collection?.documents.size === documents.size && collection.indexes.size === indexes.length,
      NAME,
      () => `${at}, ${name} has ${documents.size} documents and ${indexes.length} indexes`,
    );
    collection.id = writeId;
    for (const document of documents.values()) {
      const due = collection.documents.get(document.ticket.id);
      claim(
        deepEqual(document, due),
        NAME,
        () => `${at}, ${name} has ${toText(document)}, not ${toText(due)}`,
      );
    }
    for (const record of indexes) {
      let index = collection.indexes.get(record.name);
      claim(index !== undefined, NAME, () => `${at}, ${name} has the index ${record.name}`);
      if ((index.id ?? record.id) !== record.id) {
        claim(isRetry && index.state !== 'ready', NAME, () => `${at}, ${record.name} is built again`);
        index = {
          ...index,
          state: 'building',
          lacksEntries: false,
          violators: violatorsOf(record, collection),
        };
        if (record.state === 'ready') coverage.count('failed index ready after a retry');
      }
      if (record.lackedSpace === true && index.state === 'building') {
        claim(isStop(entry), NAME, () => `${at}, ${record.name} lacks space, but no leader has said so`);
        coverage.count('backfill stopped for lack of space');
      }
      if (record.state === 'failed' && (entry.clusterVersion ?? Infinity) < EARLY_UNIQUENESS_VERSION)
        index = { ...index, lacksEntries: true };
      followBuild(collection, index, record, coverage);
    }
  }
}

function isStop({ logged: { body } }: ReferenceEntry): boolean {
  return isRecord(body) && 'stopBackfills' in body;
}

/** An index may become ready only if no document violates it, and fail only for documents that did. */
function followBuild(
  collection: ModelCollection,
  index: ModelIndex,
  record: IndexRecord,
  coverage: Coverage,
): void {
  const { id, name, state, violations, unique, lackedSpace } = record;
  collection.indexes.set(name, { ...index, id, state, lackedSpace });
  if (state === index.state) return;
  claim(index.state === 'building', NAME, () => `the index ${name} is ${state} instead of ${index.state}`);
  if (unique) coverage.count(`unique index ${state === 'ready' ? 'built' : 'failed'}`);
  if (state === 'ready') {
    const violators = violatorsOf(record, collection);
    claim(violators.length === 0, NAME, () => `the index ${name} is ready in spite of ${toText(violators)}`);
    return;
  }
  const isJustified = violations.every((violation) => {
    const keys = 'other' in violation ? [violation.key, violation.other] : [violation.key];
    return new Set(keys).size === keys.length && keys.every((key) => index.violators.includes(Number(key)));
  });
  claim(
    // A failed index no longer names the documents that were deleted since.
    isJustified && (index.violators.length > 0 || lackedSpace === true),
    NAME,
    () =>
      `the index ${name} failed for ${toText(violations)}, but its violators are ${toText(index.violators)}`,
  );
}
