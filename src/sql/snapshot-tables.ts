import type { DuckDBConnection } from '@duckdb/node-api';
import type { DocumentKey, Shape } from '../core/machine/features/collection/collection-types.ts';
import { errorMessage, StoreError } from '../lib/base/errors.ts';
import { sizeText } from '../lib/text/size.ts';
import { CollectionTable } from './collection-table.ts';
import type { LoadedCollections, LoadedPart } from './load-collections.ts';
import type { NamedFields } from './named-fields.ts';
import type { Columns } from './rewrite/scope.ts';
import { StoredCollection } from './stored-collection.ts';

/** A commit reports a lack of memory under its own kind of error. */
const OUT_OF_MEMORY = /^Out of Memory Error:|Failed to commit: (?:could not|failed to) (?:allocate|pin)/;
/** Changing DuckDB's memory limit takes milliseconds, so it moves in these steps. */
const LIMIT_STEP_BYTES = 1_024 * 1_024;

/** The collections of a snapshot. Parts take effect together, in `commit`. Its methods must not overlap. */
export class SnapshotTables {
  loaded: LoadedCollections = { revision: 0, mixedFields: [] };
  /** The only connection that writes. */
  readonly #db: DuckDBConnection;
  readonly #memoryBytesMax: number;
  #engineBytesMax = 0;
  readonly #tables = new Map<string, CollectionTable>();
  readonly #added = new Map<string, StoredCollection>();
  readonly #writes = new Map<string, Map<DocumentKey, string | undefined>>();

  constructor(db: DuckDBConnection, memoryBytesMax: number) {
    this.#db = db;
    this.#memoryBytesMax = memoryBytesMax;
  }

  get widthMax(): number {
    return Math.min(...Array.from(this.#tables.values(), (table) => table.widthMax));
  }

  /** Returns the number of documents in the part if it is a page. */
  async add(part: LoadedPart): Promise<number> {
    const { collection } = part;
    if (part.kind === 'writes') {
      if (!this.#writes.has(collection)) this.#writes.set(collection, new Map());
      for (const [key, document] of part.writes) this.#writes.get(collection)?.set(key, document);
      return 0;
    }
    if (!this.#added.has(collection)) {
      await this.#tables.get(collection)?.drop();
      this.#added.set(collection, new StoredCollection(collection, part.keyField, part.defaults));
    }
    const count = this.#storedOf(collection).addPage(part.documents);
    this.#checkLimits();
    return count;
  }

  async commit(revision: number, shapes: ReadonlyMap<string, Shape>): Promise<LoadedCollections> {
    const undos: (() => void)[] = [];
    try {
      for (const [name, shape] of shapes)
        undos.push(this.#storedOf(name).update(this.#writes.get(name) ?? new Map(), shape));
      await this.#limitEngine(this.#checkLimits());
    } catch (error) {
      for (const undo of undos) undo();
      throw error;
    }
    for (const [name, stored] of this.#added)
      this.#tables.set(name, new CollectionTable(this.#db, stored, this.#memoryBytesMax));
    for (const [name, writes] of this.#writes) this.#tables.get(name)?.markChanged(writes.keys());
    this.rollback();
    const fields = [...this.#tables.values()].flatMap(({ stored }) => [...stored.fields.values()]);
    this.loaded = { revision, mixedFields: fields.flatMap((field) => field.mixedPaths()) };
    return this.loaded;
  }

  /** Discards the parts since the last commit. */
  rollback(): void {
    this.#added.clear();
    this.#writes.clear();
  }

  /** Updates the tables that a statement can read. Returns their columns, with all names in lower case. */
  async update(
    collections: readonly string[],
    named: NamedFields,
    signal: AbortSignal | undefined,
  ): Promise<ReadonlyMap<string, Columns>> {
    const missing = collections.find((name) => !this.#tables.has(name));
    if (missing !== undefined)
      throw new StoreError(
        'COLLECTION_UNKNOWN',
        `the snapshot has no collection ${JSON.stringify(missing)}`,
        {
          advice: `It has ${[...this.#tables.keys()].join(', ')}. Name all collections in openSnapshot().`,
        },
      );
    const sources = new Map<string, Columns>();
    for (const [collection, table] of this.#tables) {
      if (!named.isDynamic && !collections.includes(collection)) continue;
      const columns = await table.update(named, signal);
      sources.set(
        collection.toLowerCase(),
        columns.map(({ name, conversion }) => [name.toLowerCase(), conversion]),
      );
    }
    return sources;
  }

  /** If a task lacks memory, frees what earlier statements have converted, and runs it once more. */
  async withMemory<Result>(task: () => Promise<Result>): Promise<Result> {
    try {
      return await task();
    } catch (error) {
      if (!isOutOfMemory(error)) throw error;
      for (const table of this.#tables.values()) await table.drop();
      return task();
    }
  }

  /** Frees the tables that may have more paths than statements need. Returns whether there were any. */
  async dropWidened(): Promise<boolean> {
    const widened = [...this.#tables.values()].filter(({ wasWidened }) => wasWidened);
    for (const table of widened) await table.drop();
    return widened.length > 0;
  }

  close(): void {
    this.rollback();
    this.#tables.clear();
    this.#db.closeSync();
  }

  async #limitEngine(freeBytes: number): Promise<void> {
    const bytes = freeBytes - (freeBytes % LIMIT_STEP_BYTES) || freeBytes;
    if (bytes !== this.#engineBytesMax)
      await this.withMemory(() => this.#db.run(`SET memory_limit = '${bytes}B'`));
    this.#engineBytesMax = bytes;
  }

  /** Returns the memory that the text of the documents leaves to DuckDB. */
  #checkLimits(): number {
    let freeBytes = this.#memoryBytesMax;
    for (const name of new Set([...this.#tables.keys(), ...this.#added.keys()])) {
      this.#storedOf(name).checkColumns();
      freeBytes -= this.#storedOf(name).blocks.bytes;
    }
    if (freeBytes <= 0) throw memoryError(this.#memoryBytesMax);
    return freeBytes;
  }

  #storedOf(collection: string): StoredCollection {
    const stored = this.#added.get(collection) ?? this.#tables.get(collection)?.stored;
    if (stored !== undefined) return stored;
    throw new StoreError('COLLECTION_UNKNOWN', `${JSON.stringify(collection)} was dropped while it was read`);
  }
}

/** DuckDB's errors have no code. Their kind starts the message. */
export function isOutOfMemory(error: unknown): boolean {
  return OUT_OF_MEMORY.test(errorMessage(error));
}

export function memoryError(memoryBytesMax: number): StoreError {
  return new StoreError('NO_SPACE', `SQL needs more memory than its limit of ${sizeText(memoryBytesMax)}`, {
    advice:
      'Name fewer collections, or raise the limit: `--memory` of `npx kvorum sql`, or `memoryBytesMax`.',
  });
}
