import type { Entry, HardState, Position } from '../../core/raft/entry.ts';
import type { DamagedLog } from '../../core/raft/log-gap.ts';
import type { LogWrite } from '../../core/raft/log-writer.ts';
import type { DiskCapacity, Purged } from '../../core/replica/shared/input.ts';
import type { Index } from '../../lib/base/flavor.ts';

/** Entries that were on stable storage and can no longer be read. */
export interface LogDamage extends DamagedLog {
  /** Index of the first lost entry. It follows the last entry of `LogContents.entries`. */
  readonly first: Index;
  /** Description of the corruption, with file and offset. */
  readonly what: string;
}

/** Contents of the log when it is opened. */
export interface LogContents {
  readonly hardState: HardState;
  /** Position just before the first entry. */
  readonly base: Position;
  /** Entries after `base`, up to the end of the log or to the first lost entry. */
  readonly entries: readonly Entry[];
  /** The entries that were lost; absent if the log is intact. */
  readonly damage?: LogDamage;
}

/**
 * How many preallocated files are kept for reuse: `many`, only the log's next file (`one`), or `none`, which leaves the
 * last free space to the state storage.
 */
export type PreallocatedFiles = 'many' | 'one' | 'none';

/** How far a purge of the log has come. */
export type LogPurge = Omit<Purged, 'kind'>;

/**
 * A node's write-ahead log: entries, term and vote.
 *
 * @throws StoreError LOG_CORRUPT (names file and offset), DISK_FULL, DISK_FAILED, DIRECTORY_LOCKED
 */
export interface LogStorage {
  /**
   * Opens or creates the log. A torn write at the log's end was never acknowledged, and is truncated. Corrupt entries
   * that were acknowledged are reported as `damage`. Throws LOG_CORRUPT if the term and the vote are lost.
   */
  open(): Promise<LogContents>;
  /**
   * Makes one write durable. The promise resolves once the write is on stable storage. Calls may overlap, and take
   * effect in call order. After a rejection, the log accepts no more writes.
   */
  write(write: LogWrite): Promise<void>;
  /**
   * Writes synchronously if the write is short and no other is in flight. Returns true once the write is on stable
   * storage. Returns false if nothing was written; the caller then uses `write`.
   */
  writeSync(write: LogWrite): boolean;
  /**
   * Continues to remove every file that may hold an entry up to `index`. The caller compacts the log as the result asks,
   * and repeats the call until the purge is done. Calls must not overlap.
   */
  purge(index: Index): Promise<LogPurge>;
  /**
   * Free disk space, as observed by the log. `low`: the disk has no space for another file. `full`: the log's last file
   * is full too, so writes will wait until the disk has space.
   */
  readonly diskLevel: DiskCapacity;
  /** Sets how many preallocated files are retained, and removes the excess. The initial setting is `many`. */
  setPreallocation(spares: PreallocatedFiles): void;
  close(): Promise<void>;
}
