import type { RecoveryPoint } from '../../../core/machine/features/backup/backup-requests.ts';
import type { Index } from '../../../lib/base/flavor.ts';

/** One log segment to be stored. */
export interface SegmentTask {
  /** Prefix of the file name, see `BackupNames.prefix`. */
  readonly files: string;
  readonly afterIndex: Index;
  readonly lastIndex: Index;
  readonly chunks: readonly Uint8Array[];
  /** Aborts the task. An aborted task leaves nothing that looks like a complete segment. */
  readonly signal: AbortSignal;
}

/** What is left of a plan's segments after pruning. */
export interface PrunedLog {
  readonly files: string;
  /** No segment contains entries up to this index any more. */
  readonly index: Index;
  /** The oldest full backup that still has its log. */
  readonly from: RecoveryPoint;
}

/** Entries that were shipped, but whose segments have disappeared. */
export interface MissingEntries {
  readonly afterIndex: Index;
  readonly lastIndex: Index;
  /** The newest full backup before them, up to which the log is known to be restorable. */
  readonly intactTo: RecoveryPoint | undefined;
}

/** A destination for log segments. */
export interface LogTarget {
  /** @throws StoreError or a system error */
  store(task: SegmentTask): Promise<void>;
  /** Whether the destination still has the segment with this entry. A command, which cannot be asked, is trusted. */
  holds(files: string, index: Index): Promise<boolean>;
  /** Finds the first of these entries that are missing, other than by pruning. Absent if the destination cannot be listed. */
  findMissing?(files: string, afterIndex: Index, lastIndex: Index): Promise<MissingEntries | undefined>;
}
