import type { Position } from '../../core/raft/entry.ts';
import type { UnreadableValueError } from '../../core/records/cold-values.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import type { RecordChanges } from '../../core/records/records.ts';
import type { StagedChange } from '../../core/replica/shared/output.ts';
import type { Index } from '../../lib/base/flavor.ts';
import type { PreallocatedFiles } from './log-storage.ts';

/** Contents of the state when it is opened. */
export interface StateContents {
  /** The records. Changes to them are not tracked until `RecordTree.track` is called. */
  readonly tree: RecordTree;
  /** The last entry applied to the records; index 0 for an empty state. */
  readonly applied: Position;
  /** Why an earlier state was quarantined, and the directory that holds it. Undefined if the state was valid or absent. */
  readonly setAside: { readonly reason: string; readonly directory: string } | undefined;
}

/** Learns what happens to cold values. */
export interface ColdValueObserver {
  /** Called when a prefetch has finished. */
  prefetched(): void;
  /** Called when a read or the scrubber has found a value that is damaged or cannot be read. */
  unreadable(error: UnreadableValueError): void;
  /** Called when a backup, a snapshot or a query has lost the old values that it had pinned. */
  aborted?(reason: string): void;
}

/**
 * A node's state on disk. It is derived from the log, and can be rebuilt.
 *
 * @throws StoreError DISK_FULL, DISK_FAILED
 */
export interface StateStorage {
  /** Opens or creates the state, and reads all of it. Only a state that is evidently corrupt is quarantined. */
  open(): Promise<StateContents>;
  /**
   * Removes surplus quarantined states after `open`. The state is complete unless it is behind the log's base. Returns
   * the directories that may hold what an incomplete state lacks, oldest first.
   */
  pruneQuarantine?(state: { readonly isComplete: boolean }): Promise<readonly string[]>;
  /**
   * Stores one atomic batch. A power failure before `sync` may lose it. Calls may overlap, and take effect in order.
   * The changes are read incrementally, and must not be modified before the promise settles.
   */
  write(changes: RecordChanges, applied: Position): Promise<void>;
  /** Flushes all earlier writes to stable storage. */
  sync(): Promise<void>;
  /**
   * Adds records to the staged state: a replacement that is built next to the current state. The staged state starts
   * empty, and a restart deletes it.
   */
  stage(changes: readonly StagedChange[]): Promise<void>;
  /** Deletes the staged state. */
  discardStage(): Promise<void>;
  /**
   * Replaces the current state with the staged one atomically: a crash leaves either the whole old state or the whole
   * new one. It is durable when the promise resolves.
   */
  replace(applied: Position): Promise<void>;
  /**
   * Frees the disk space of deleted values sooner than writes would, in one step that needs at most `freeBytes`.
   * Resolves to whether there was anything to free.
   */
  collectGarbage(freeBytes: number): Promise<boolean>;
  /**
   * Like `collectGarbage`, on a disk with enough space: frees only what further writes would, and only if there was none
   * since the last call.
   */
  collectWhileIdle?(freeBytes: number): Promise<boolean>;
  /**
   * Replaces all files, including quarantined ones, by new ones that hold only the live records, and then raises
   * `purgedIndex` durably. A crash leaves the same records. While a state is staged, or without enough disk space,
   * `purgedIndex` stays as it is.
   *
   * @param records - all records as of the last write, with their stamps
   */
  purge(records: RecordChanges, index: Index): Promise<void>;
  /** Set after a `purge` whose old files views still read. It resolves once they are removed and `purgedIndex` is raised. */
  readonly deferredPurge?: Promise<void> | undefined;
  /** The log index of the last complete `purge`, also of one before a restart; 0 if there was none. */
  readonly purgedIndex: Index;
  /** Whether the disk is full. While it is, calls to this storage wait for free space. */
  readonly isFull: boolean;
  /** Sets whether files are retained for reuse: only with `many`, which is the initial setting. */
  setPreallocation(spares: PreallocatedFiles): void;
  /** Sets the observer of the values on disk, if there are any, and starts to verify them in the background. */
  observe?(observer: ColdValueObserver): void;
  close(): Promise<void>;
}
