import type { BackupReport } from '../../../core/machine/features/backup/backup-requests.ts';
import type { Recipients } from '../age-stream.ts';
import type { KnownErasure } from '../erasure-notes.ts';
import type { LogTarget, PrunedLog } from '../log/log-target.ts';
import type { BackupNames } from './backup-names.ts';

/** Size and revision of a backup that has been stored and test-restored. */
export interface StoredBackup {
  readonly bytes: number;
  readonly revision: number;
}

/** File name, size and revision of a backup that the cluster has recorded. */
export type StoredRun = Pick<BackupReport, 'file' | 'bytes' | 'revision'>;

/** One backup to be stored. */
export interface BackupTask {
  readonly backup: AsyncIterable<Uint8Array>;
  readonly names: BackupNames;
  /** Time at which the backup is due. */
  readonly slotMs: number;
  /** Aborts the task. An aborted task leaves nothing that looks like a complete backup. */
  readonly signal: AbortSignal;
}

/** A destination for backups. */
export interface BackupTarget {
  /** Describes the destination, without secrets. */
  readonly place: string;
  /** Public keys to which everything at the destination is encrypted. */
  readonly recipients: Recipients;
  /** Stores the log segments of continuous backup at the same destination. */
  readonly log: LogTarget;
  /**
   * Stores a backup and tests it by starting an in-memory node from it. The backup counts as stored only if that test
   * succeeds.
   *
   * @throws StoreError or a system error
   */
  store(task: BackupTask): Promise<StoredBackup>;
  /** Notes the latest erasure at the destination, so that restoring an earlier backup from there warns. */
  noteErasure?(names: BackupNames, erasure: KnownErasure): Promise<void>;
  /**
   * Deletes outdated backups and log segments. Called after a good backup.
   *
   * @param runs - the good backups that the cluster has recorded
   */
  prune(names: BackupNames, newest: string, runs: readonly StoredRun[]): Promise<PrunedLog | undefined>;
}
