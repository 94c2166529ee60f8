import type { Client } from '../client/client.ts';
import type { HeldSnapshot, SnapshotPart } from '../client/collection/live/read-snapshot.ts';
import type { Shape } from '../core/machine/features/collection/collection-types.ts';
import { type ErrorCode, StoreError } from '../lib/base/errors.ts';
import { SerialTasks } from './serial-tasks.ts';
import { invalidSql } from './statement.ts';

/** The rows of a result, each in the order of `columns`. */
export interface SqlTable extends LoadedCollections {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly unknown[])[];
  /** Whether the result has more rows than were read. */
  readonly isTruncated: boolean;
}

/** A database that loads one snapshot, in this process or in another. */
export interface SqlDatabase {
  /** @throws StoreError BAD_REQUEST unless the statement is one query */
  collectionsOf(statement: string): Promise<readonly string[]>;
  /** Returns the number of documents in the part if it is a page. */
  add(part: SnapshotPart): Promise<number>;
  /** Applies the added parts and the shapes of all collections, or nothing. */
  commit(revision: number, shapes: ReadonlyMap<string, Shape>): Promise<LoadedCollections>;
  /** Discards the parts since the last commit. */
  rollback(): Promise<void>;
}

/** How far the collections are loaded. */
export interface SqlProgress {
  readonly documents: number;
  /** The number of documents when loading began. */
  readonly total: number;
}

export interface LoadOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: SqlProgress) => void) | undefined;
}

export interface LoadedCollections {
  /** Revision of the store that the tables reflect; 0 without collections. */
  readonly revision: number;
  /** The fields that have values of several kinds, such as `bookings.total`. Their SQL type is a UNION. */
  readonly mixedFields: readonly string[];
}

/** After these errors, changes cannot bring a snapshot up to date. */
const RELOAD_CODES: ReadonlySet<ErrorCode> = new Set([
  'REVISION_COMPACTED',
  'REVISION_FUTURE',
  'COLLECTION_UNKNOWN',
]);
/** The errors that one collection can cause. */
const COLLECTION_CODES: ReadonlySet<ErrorCode> = new Set([
  'COLLECTION_UNKNOWN',
  'DENIED',
  'NO_SPACE',
  'VALUE_TOO_LARGE',
  'BAD_REQUEST',
]);

/** Keeps collections in a database at one revision. */
export class CollectionLoader {
  names: readonly string[] = [];
  loaded: LoadedCollections = { revision: 0, mixedFields: [] };
  readonly #database: SqlDatabase;
  readonly #client: Pick<Client, 'collections'>;
  readonly #tasks = new SerialTasks();

  constructor(database: SqlDatabase, client: Pick<Client, 'collections'>) {
    this.#database = database;
    this.#client = client;
  }

  /**
   * Catches up with the store, and adds the collections that are missing. After an error, the database is unchanged.
   *
   * @throws StoreError COLLECTION_UNKNOWN, DENIED, NO_SPACE
   */
  load(requested: readonly string[], options: LoadOptions): Promise<void> {
    return this.#tasks.run(async () => {
      const names = [...new Set([...this.names, ...requested])];
      const load = async (held?: HeldSnapshot): Promise<LoadedCollections> => {
        try {
          return await loadCollections(this.#database, this.#client, names, held, options);
        } finally {
          await this.#database.rollback();
        }
      };
      const held =
        this.names.length === 0 ? undefined : { names: this.names, revision: this.loaded.revision };
      this.loaded = await load(held).catch((error: unknown) => {
        if (held !== undefined && error instanceof StoreError && RELOAD_CODES.has(error.code)) return load();
        throw error;
      });
      this.names = names;
    });
  }

  /** Whether a collection that was not requested may have made `load` fail, so that a new database may succeed. */
  mayFailForOthers(error: unknown, requested: readonly string[]): boolean {
    return (
      error instanceof StoreError &&
      COLLECTION_CODES.has(error.code) &&
      this.names.some((name) => !requested.includes(name))
    );
  }
}

async function loadCollections(
  database: SqlDatabase,
  { collections }: Pick<Client, 'collections'>,
  names: readonly string[],
  held: HeldSnapshot | undefined,
  { signal, onProgress }: LoadOptions,
): Promise<LoadedCollections> {
  if (names.length === 0) return { revision: 0, mixedFields: [] };
  const call = signal === undefined ? {} : { signal };
  let documents = 0;
  let total = 0;
  for (const name of names) {
    const status = await collections.describe(name, call).catch((error: unknown) => {
      // No collection can have an invalid name.
      if (!(error instanceof StoreError && error.code === 'BAD_REQUEST')) throw error;
    });
    if (status === undefined)
      throw new StoreError('COLLECTION_UNKNOWN', `there is no collection ${JSON.stringify(name)}`, {
        advice:
          '`npx kvorum collection list` shows the names. They are case-sensitive, and need double quotes if they have a `-` or `:`.',
      });
    const twin = names.find((other) => other !== name && other.toLowerCase() === name.toLowerCase());
    if (twin !== undefined)
      throw invalidSql(
        `the names ${JSON.stringify(name)} and ${JSON.stringify(twin)} differ only in case, which SQL ignores`,
        'Spell a collection as it is named. Two such collections need separate snapshots.',
      );
    if (held?.names.includes(name) !== true) total += status.documents;
  }
  const add = async (part: SnapshotPart): Promise<void> => {
    documents += await database.add(part);
    if (part.kind === 'page') onProgress?.({ documents, total });
  };
  const revision = await collections.readSnapshot(names, add, call, held);
  const shapes = new Map<string, Shape>();
  for (const name of names) shapes.set(name, await collections.shapeOf(name, call));
  return database.commit(revision, shapes);
}
