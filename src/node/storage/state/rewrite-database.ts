import type { RecordChanges } from '../../../core/records/records.ts';
import { assert } from '../../../lib/base/assert.ts';
import { EMPTY_CHECKPOINT, FIRST_BLOCK, type StateCheckpoint } from './state-checkpoint.ts';
import type { StateDatabase } from './state-database.ts';
import type { StateDirectory } from './state-directory.ts';

/** A database that will replace the current one. */
export interface NextDatabase {
  readonly generation: number;
  readonly database: StateDatabase;
  /** Summary of its records. While a snapshot is staged, their log position is not known yet. */
  readonly checkpoint: StateCheckpoint;
}

/** What `rewriteDatabase` writes, and where. */
export interface Rewrite {
  readonly directory: StateDirectory;
  readonly create: (generation: number) => Promise<StateDatabase>;
  /** Removes the new database after an error. */
  readonly remove: (generation: number) => Promise<void>;
  /** All records of the current database. */
  readonly records: RecordChanges;
  /** Summary of the current database. */
  readonly checkpoint: StateCheckpoint;
  /** Called for each record. It may throw to abort the rewrite. */
  readonly onRecord: () => void;
}

/**
 * Writes the live records to a new database, which is durable when the promise resolves. Unlike garbage collection, this
 * also leaves behind the old values and keys in LevelDB's own tables and logs. After an error, the new database is gone.
 *
 * The number of ages (storage generations) stays the same, and all records are in the newest one. So no record is deleted
 * with an age earlier than `StorageAges` expects.
 */
export async function rewriteDatabase(rewrite: Rewrite): Promise<NextDatabase> {
  const { directory, create, remove, records, checkpoint: old, onRecord } = rewrite;
  const generation = await directory.nextGeneration();
  const observed: RecordChanges = {
    length: records.length,
    *[Symbol.iterator]() {
      for (const record of records) {
        onRecord();
        yield record;
      }
    },
  };
  let database: StateDatabase | undefined;
  try {
    database = await create(generation);
    const empty = { ...EMPTY_CHECKPOINT, ages: old.ages.map(() => FIRST_BLOCK) };
    const checkpoint = await database.write(observed, old.applied, empty);
    assert(
      checkpoint.count === old.count && checkpoint.sum === old.sum,
      'a rewritten state has the same records',
    );
    await database.sync(checkpoint);
    return { generation, database, checkpoint };
  } catch (error) {
    await database?.close().catch(() => undefined);
    await remove(generation);
    throw error;
  }
}
