import { isDeepStrictEqual } from 'node:util';
import type { Client } from '../client/client.ts';
import type { HeldSnapshot, SnapshotPart } from '../client/collection/live/read-snapshot.ts';
import type { PublishedShapes } from '../client/collection/shape/published-shapes.ts';
import type { Shape } from '../core/machine/features/collection/collection-types.ts';
import { type ErrorCode, StoreError } from '../lib/base/errors.ts';
import { unlessCode } from '../lib/base/unless-code.ts';
import { SerialTasks } from './serial-tasks.ts';
import { invalidSql } from './statement.ts';

/** The rows of a result, each in the order of `columns`. */
export interface SqlTable extends LoadedCollections {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly unknown[])[];
  /** Whether the result has more rows than were read. */
  readonly isTruncated: boolean;
}

/** A part of a snapshot. `defaults` are those of the collection's published shapes. */
export type LoadedPart = SnapshotPart & { readonly defaults: readonly Shape[] };

/** A database that loads one snapshot, in this process or in another. */
export interface SqlDatabase {
  /** @throws StoreError BAD_REQUEST unless the statement is one query */
  collectionsOf(statement: string): Promise<readonly string[]>;
  /** Returns the number of documents in the part if it is a page. */
  add(part: LoadedPart): Promise<number>;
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

/** What a collection has published, and its size before it is loaded. */
interface CollectionShapes extends Pick<PublishedShapes, 'united' | 'defaults'> {
  readonly documents: number;
}

type Shapes = ReadonlyMap<string, CollectionShapes>;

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
  /** The published shapes with which the database was loaded. */
  #shapes: Shapes = new Map();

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
      const shapes = await readShapes(this.#client, names, options);
      const load = async (held?: HeldSnapshot): Promise<LoadedCollections> => {
        try {
          return await loadCollections(this.#database, this.#client, shapes, held, options);
        } finally {
          await this.#database.rollback();
        }
      };
      // The loaded documents have got their defaults, so other defaults need them again as they are stored.
      const isReusable = this.names.every((name) =>
        isDeepStrictEqual(this.#shapes.get(name)?.defaults, shapes.get(name)?.defaults),
      );
      const held =
        this.names.length === 0 || !isReusable
          ? undefined
          : { names: this.names, revision: this.loaded.revision };
      this.loaded = await load(held).catch((error: unknown) => {
        if (held !== undefined && error instanceof StoreError && RELOAD_CODES.has(error.code)) return load();
        throw error;
      });
      this.names = names;
      this.#shapes = shapes;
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

/** @throws StoreError COLLECTION_UNKNOWN, BAD_REQUEST */
async function readShapes(
  { collections }: Pick<Client, 'collections'>,
  names: readonly string[],
  { signal }: LoadOptions,
): Promise<Shapes> {
  const call = signal === undefined ? {} : { signal };
  const shapes = new Map<string, CollectionShapes>();
  for (const name of names) {
    // No collection can have an invalid name.
    const status = await unlessCode(collections.describe(name, call), 'BAD_REQUEST');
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
    const { united, defaults } = await collections.shapesOf(name, call);
    shapes.set(name, { united, defaults, documents: status.documents });
  }
  return shapes;
}

async function loadCollections(
  database: SqlDatabase,
  { collections }: Pick<Client, 'collections'>,
  shapes: Shapes,
  held: HeldSnapshot | undefined,
  { signal, onProgress }: LoadOptions,
): Promise<LoadedCollections> {
  if (shapes.size === 0) return { revision: 0, mixedFields: [] };
  let documents = 0;
  let total = 0;
  for (const [name, each] of shapes) if (held?.names.includes(name) !== true) total += each.documents;
  const add = async (part: SnapshotPart): Promise<void> => {
    documents += await database.add({ ...part, defaults: shapes.get(part.collection)?.defaults ?? [] });
    if (part.kind === 'page') onProgress?.({ documents, total });
  };
  const call = signal === undefined ? {} : { signal };
  const revision = await collections.readSnapshot([...shapes.keys()], add, call, held);
  return database.commit(revision, new Map(Array.from(shapes, ([name, { united }]) => [name, united])));
}
