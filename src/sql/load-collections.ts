import type { Client } from '../client/client.ts';
import type { SnapshotPart } from '../client/collection/live/read-snapshot.ts';
import type { Shape } from '../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../lib/base/errors.ts';
import { invalidSql } from './statement.ts';

/** The rows of a result, each in the order of `columns`. */
export interface SqlTable {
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
  /** Converts the parts of a collection. Returns the paths that have values of several kinds. */
  createTable(collection: string, shape: Shape): Promise<readonly string[]>;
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

/**
 * Copies collections at one revision into tables.
 *
 * @throws StoreError COLLECTION_UNKNOWN, DENIED, NO_SPACE
 */
export async function loadCollections(
  database: SqlDatabase,
  { collections }: Pick<Client, 'collections'>,
  names: readonly string[],
  { signal, onProgress }: LoadOptions,
): Promise<LoadedCollections> {
  if (names.length === 0) return { revision: 0, mixedFields: [] };
  const call = signal === undefined ? {} : { signal };
  let [documents, total] = [0, 0];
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
    total += status.documents;
  }
  const add = async (part: SnapshotPart): Promise<void> => {
    documents += await database.add(part);
    onProgress?.({ documents, total });
  };
  const revision = await collections.readSnapshot(names, add, call);
  const mixedFields = [];
  for (const name of names)
    mixedFields.push(...(await database.createTable(name, await collections.shapeOf(name, call))));
  return { revision, mixedFields };
}
