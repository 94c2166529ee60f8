/** A model of collections that has no index entries and no encoding: it filters and sorts the documents themselves. */

import {
  STEP_DOCUMENTS_MAX,
  STEP_RECORDS_MAX,
  STEP_WORK_MAX,
} from '../../../../core/machine/features/collection/collection-limits.ts';
import type {
  CollectionCommand,
  CollectionDefinition,
  CollectionResult,
  DeleteSpan,
  IncrementField,
  IndexDefinition,
  IndexStatus,
  InsertDocuments,
  WriteDocument,
} from '../../../../core/machine/features/collection/collection-types.ts';
import { present } from '../../../../lib/base/assert.ts';
import { isRecord } from '../../../../lib/base/is-object.ts';
import { type Ticket, type View, VIEWS } from '../../workloads/collection/tickets.ts';

export interface ModelDocument {
  readonly ticket: Ticket;
  readonly revision: number;
  readonly expiresMs: number | undefined;
}

export interface ModelIndex {
  readonly definition: IndexDefinition;
  /** The cluster's id of this build; undefined until the end of the log entry that began it. */
  readonly id: number | undefined;
  readonly state: IndexStatus['state'];
  /** Whether it has failed without its entries. */
  readonly lackedSpace?: boolean | undefined;
  /** Whether it failed at a cluster version at which a failed index kept no entries. */
  readonly lacksEntries?: boolean;
  /** Keys of the documents that violated the index at any time during its build. */
  readonly violators: readonly number[];
}

export interface ModelCollection {
  id: number | undefined;
  readonly documents: Map<number, ModelDocument>;
  readonly indexes: Map<string, ModelIndex>;
}

/** Before this cluster version, only a ready index enforces uniqueness. */
export const EARLY_UNIQUENESS_VERSION = 22;
/** Before this cluster version, a step of a deletion has at most 100 documents and 1,000 records. */
const LARGER_DELETIONS_VERSION = 22;

/** Thrown by the model to refuse a command. The cluster may give any of the reasons. */
export class ModelRefusal extends Error {
  readonly reasons: readonly string[];

  constructor(...reasons: readonly string[]) {
    super(reasons.join(' or '));
    this.reasons = reasons;
  }
}

/** When a command is applied. */
export interface Moment {
  readonly clusterVersion?: number | undefined;
  readonly revision: number;
  readonly timeMs: number;
}

/** The state of all collections. A refused command leaves it half changed, so commands run on a copy. */
export class CollectionModel {
  readonly collections: Map<string, ModelCollection> = new Map();
  /** The writes and deletions of documents since this copy was made. */
  readonly changes: (readonly [key: string, ticket: Ticket | undefined])[] = [];
  /** The definition that the command has last given for each collection. */
  readonly #declared = new Map<string, CollectionDefinition>();

  copy(): CollectionModel {
    const copy = new CollectionModel();
    for (const [name, { id, documents, indexes }] of this.collections)
      copy.collections.set(name, { id, documents: new Map(documents), indexes: new Map(indexes) });
    return copy;
  }

  /** Returns the command's result, without the id of the collection. @throws ModelRefusal */
  apply(command: CollectionCommand, at: Moment): object {
    const collection = this.collections.get(command.collection);
    switch (command.kind) {
      case 'write':
        return this.#write(command, at);
      case 'insert-many':
        return this.#insertMany(command, at);
      case 'delete-span':
        return this.#deleteSpan(command, at);
      case 'increment':
        return this.#increment(command, at);
      case 'define':
        this.#define(command.collection, command.definition, command);
        return { kind: 'defined' };
      case 'delete': {
        const existed = collection?.documents.delete(Number(command.key)) ?? false;
        if (existed) this.changes.push([`${command.collection}/${command.key}`, undefined]);
        return { kind: 'done', existed };
      }
      case 'drop':
        return { kind: 'done', existed: this.collections.delete(command.collection) };
      case 'drop-index':
        if (collection?.indexes.get(command.index)?.definition.unique === true) collection.id = undefined;
        return { kind: 'done', existed: collection?.indexes.delete(command.index) ?? false };
      case 'limit':
      case 'publish':
      case 'time-to-live':
        throw new Error('the workload sets no quota and no shape, and reads no TTL');
    }
  }

  /** Returns the documents of a view in the order of its index, or why it cannot be read. */
  select(view: View): readonly ModelDocument[] | 'index-unknown' | 'index-not-ready' {
    const { span, contains } = view;
    const collection = this.collections.get(span.collection);
    const state = span.index.name === '' ? 'ready' : collection?.indexes.get(span.index.name)?.state;
    if (state !== 'ready') return state === undefined ? 'index-unknown' : 'index-not-ready';
    return [...(collection?.documents.values() ?? [])]
      .filter(({ ticket }) => isIndexed(span.index, ticket) && contains(ticket))
      .sort((one, other) => compareIn(view, one.ticket, other.ticket));
  }

  #define(
    name: string,
    { indexes }: CollectionDefinition,
    { retry }: { readonly retry?: boolean | undefined } = {},
  ): void {
    const collection: ModelCollection = this.collections.get(name) ?? {
      id: undefined,
      documents: new Map(),
      indexes: new Map(),
    };
    this.collections.set(name, collection);
    const added = indexes.filter((index) => !collection.indexes.has(index.name));
    const failed = indexes.filter((index) => collection.indexes.get(index.name)?.state === 'failed');
    const sharing = added.length + (retry === true ? failed.length : 0);
    // The first step runs at once, and the write that brought the definition already depends on its outcome.
    for (const definition of added) {
      const isOneStep = workBeforeLast(definition, collection) < STEP_RECORDS_MAX / sharing;
      const violators = violatorsOf(definition, collection);
      const state = isOneStep ? (violators.length === 0 ? 'ready' : 'failed') : 'building';
      collection.indexes.set(definition.name, { definition, id: undefined, state, violators });
    }
  }

  #insertMany({ documents, ...shared }: InsertDocuments, at: Moment): object {
    const results = documents.map((document) => this.#write({ ...shared, kind: 'write', document }, at));
    const replaced = results.flatMap(({ created }, position) => (created ? [] : position));
    return { kind: 'inserted', replaced, failedIndexes: results[0]?.failedIndexes ?? [] };
  }

  /** The result has `more` in place of the encoded position. */
  #deleteSpan({ collection, index, from }: DeleteSpan, at: Moment): object {
    const selected = this.select(findView(index.name, from));
    if (typeof selected === 'string') throw new ModelRefusal(selected);
    const indexes = Array.from(
      this.collections.get(collection)?.indexes.values() ?? [],
      ({ definition }) => definition,
    );
    let count = 0;
    let work = 0;
    const isLarger = (at.clusterVersion ?? Infinity) >= LARGER_DELETIONS_VERSION;
    for (const { ticket } of selected.slice(0, isLarger ? STEP_DOCUMENTS_MAX : 100)) {
      if (work >= (isLarger ? STEP_WORK_MAX : 1_000)) break;
      work +=
        1 +
        indexes.length +
        indexes.flatMap((each) => (each.each === undefined ? [] : entriesOf(each, ticket))).length;
      this.apply({ kind: 'delete', collection, keyField: 'id', key: ticket.id }, at);
      count++;
    }
    return { kind: 'deleted', count, more: count < selected.length };
  }

  #increment({ collection, key, field, by, initial, max = Infinity }: IncrementField, at: Moment): object {
    const ticket = this.collections.get(collection)?.documents.get(Number(key))?.ticket;
    if (ticket === undefined) return { kind: 'incremented' };
    const { [field]: old = initial } = ticket;
    if (typeof old !== 'number') throw new ModelRefusal('not-a-number');
    if (old + by > max) throw new ModelRefusal('out-of-range');
    this.#write(
      { kind: 'write', collection, mode: 'merge', document: JSON.stringify({ id: key, [field]: old + by }) },
      at,
      { isIncrement: true },
    );
    return { kind: 'incremented', value: old + by };
  }

  #write(
    write: WriteDocument,
    { revision, timeMs, clusterVersion = Infinity }: Moment,
    { isIncrement = false } = {},
  ): Omit<CollectionResult & { kind: 'written' }, 'id'> {
    const { mode, unset = [], ttlMs, definition, id } = write;
    if (definition !== undefined) {
      this.#define(write.collection, definition);
      this.#declared.set(write.collection, definition);
    }
    const collection = this.collections.get(write.collection);
    if (collection === undefined || (id !== undefined && id !== collection.id))
      throw new ModelRefusal('undefined');
    const given = JSON.parse(write.document) as Ticket;
    const before = collection.documents.get(given.id);
    if (mode === 'insert' && before !== undefined) throw new ModelRefusal('duplicate');
    const ticket = mode === 'merge' && before !== undefined ? merge(before.ticket, given, unset) : given;
    const reasons: string[] = [];
    for (const [name, index] of collection.indexes) {
      const found = conflictOf(index.definition, ticket, collection);
      const isDeclared =
        isIncrement || this.#declared.get(write.collection)?.indexes.some((each) => each.name === name);
      if (
        clusterVersion >= EARLY_UNIQUENESS_VERSION &&
        isDeclared === true &&
        index.state !== 'ready' &&
        addsUniqueValue(index.definition, before?.ticket, ticket)
      ) {
        if (index.state === 'building' || index.lackedSpace === true || index.lacksEntries === true)
          reasons.push('index-not-ready');
        else if (found.length > 1) reasons.push('duplicate');
      }
      if (found.length === 0) continue;
      if (index.state === 'ready') reasons.push(found.length === 1 ? 'not-indexable' : 'duplicate');
      else collection.indexes.set(name, { ...index, violators: [...index.violators, ...found] });
    }
    if (reasons.length > 0) throw new ModelRefusal(...reasons);
    const expiresMs = ttlMs === undefined ? before?.expiresMs : ttlMs > 0 ? timeMs + ttlMs : undefined;
    collection.documents.set(ticket.id, { ticket, revision, expiresMs });
    this.changes.push([`${write.collection}/${ticket.id}`, ticket]);
    const failedIndexes = [...collection.indexes].flatMap(([name, { state }]) =>
      state === 'failed' ? name : [],
    );
    return {
      kind: 'written',
      created: before === undefined,
      ...(failedIndexes.length > 0 && { failedIndexes }),
    };
  }
}

/** Returns the view with this index and start. */
export function findView(index: string, from: string): View {
  return present(
    VIEWS.find(({ span }) => span.index.name === index && span.from === from),
    'the workload uses whole views',
  );
}

/** Returns the keys of the documents that violate an index. */
export function violatorsOf(index: IndexDefinition, collection: ModelCollection): readonly number[] {
  return [...collection.documents.values()].flatMap(({ ticket }) => conflictOf(index, ticket, collection));
}

/** A document in an index, with its values of the indexed fields. */
export interface ModelEntry {
  readonly ticket: Ticket;
  readonly values: readonly unknown[];
}

/** Returns a document's entries in an index: none if it lacks a field or has a list there, and one for each item of `each`. */
export function entriesOf(
  { on, each, missing, where = [], collation }: IndexDefinition,
  ticket: Ticket,
): readonly ModelEntry[] {
  if (where.some(({ field, equals }) => JSON.stringify(fieldOf(ticket, field) ?? null) !== equals)) return [];
  const items = each === undefined ? [undefined] : [...new Set((ticket[each] ?? []) as readonly unknown[])];
  return items.flatMap((item) => {
    const values = on.map((path) => {
      const value = path === each ? item : fieldOf(ticket, path);
      if (typeof value === 'string' && collation === 'caseless') return value.toLowerCase();
      return missing === undefined ? value : (value ?? null);
    });
    return values.every((value) => value !== undefined && !Array.isArray(value)) ? { ticket, values } : [];
  });
}

export function isIndexed(index: IndexDefinition, ticket: Ticket): boolean {
  return entriesOf(index, ticket).length > 0;
}

/** Orders two entries of an index: by each field from `first` on, and then by key. */
export function compareEntries(
  { missing }: IndexDefinition,
  one: ModelEntry,
  other: ModelEntry,
  first = 0,
): number {
  for (let at = first; at < one.values.length; at++) {
    const left = one.values[at];
    const right = other.values[at];
    if (left === right) continue;
    if (left === null || right === null) return (left === null) === (missing === 'last') ? 1 : -1;
    return (left as number) < (right as number) ? -1 : 1;
  }
  return one.ticket.id - other.ticket.id;
}

/** Orders two documents of a view. */
export function compareIn({ span: { index }, fixedFields }: View, one: Ticket, other: Ticket): number {
  const entryOf = (ticket: Ticket): ModelEntry =>
    present(entriesOf(index, ticket)[0], 'a view has indexed documents');
  return compareEntries(index, entryOf(one), entryOf(other), fixedFields);
}

/** Whether a unique index, which is on no list here, forbids these two documents together. */
export function areDuplicates(index: IndexDefinition, one: Ticket, other: Ticket): boolean {
  if (!index.unique || one.id === other.id) return false;
  const [left] = entriesOf(index, one);
  const [right] = entriesOf(index, other);
  return left?.values.every((value, at) => value !== null && value === right?.values[at]) ?? false;
}

/** Whether a write gives a document values that no other may have. */
function addsUniqueValue(index: IndexDefinition, before: Ticket | undefined, after: Ticket): boolean {
  const values = entriesOf(index, after)[0]?.values;
  const old = before && entriesOf(index, before)[0]?.values;
  return (
    index.unique &&
    values !== undefined &&
    !values.includes(null) &&
    values.some((value, at) => value !== old?.[at])
  );
}

/** Returns the work of a backfill up to the last document, which the first step reaches if any work is left. */
function workBeforeLast(index: IndexDefinition, { documents }: ModelCollection): number {
  const tickets = Array.from(documents.values(), ({ ticket }) => ticket).sort(
    (one, other) => one.id - other.id,
  );
  return tickets
    .slice(0, -1)
    .reduce((work, ticket) => work + Math.max(1, entriesOf(index, ticket).length), 0);
}

/** Returns the key of a document that the index cannot hold, followed by those of its duplicates. Empty if it fits. */
function conflictOf(
  index: IndexDefinition,
  ticket: Ticket,
  { documents }: ModelCollection,
): readonly number[] {
  if (index.on.some((path) => path !== index.each && Array.isArray(fieldOf(ticket, path))))
    return [ticket.id];
  if (!index.unique) return [];
  const others = [...documents.values()].filter((other) => areDuplicates(index, ticket, other.ticket));
  return others.length === 0 ? [] : [ticket.id, ...others.map((other) => other.ticket.id)];
}

/** The workload nests only `owner`. */
function fieldOf(ticket: Ticket, path: string): unknown {
  if (path !== 'owner.name') return ticket[path];
  return isRecord(ticket['owner']) ? ticket['owner']['name'] : undefined;
}

function merge(stored: Ticket, changes: Ticket, unset: readonly (readonly string[])[]): Ticket {
  const kept = Object.fromEntries(Object.entries(stored).filter(([name]) => !unset.flat().includes(name)));
  const owner = kept['owner'];
  const patch = changes['owner'];
  return {
    ...kept,
    ...changes,
    ...(isRecord(owner) && isRecord(patch) && { owner: { ...owner, ...patch } }),
  };
}
