import { hash } from 'node:crypto';
import type { Recipients } from '../../../lib/age/age-stream.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import type { SegmentFile } from '../log/segment-names.ts';
import type { BackupNames } from './backup-names.ts';
import type { Inventory } from './inventory.ts';

/** A backup that has been stored and test-restored. */
export interface StoredBackup {
  readonly bytes: number;
  readonly header: Pick<BackupHeader, 'revision' | 'takenMs'>;
}

interface StoreTask {
  /** Aborts the task. An aborted task leaves nothing that looks like a complete file. */
  readonly signal: AbortSignal;
}

/** One backup to be stored. */
export interface BackupTask extends StoreTask {
  readonly backup: AsyncIterable<Uint8Array>;
  readonly names: BackupNames;
  /** Time at which the backup is due. */
  readonly slotMs: number;
  /** Whether the shipped log may start from this backup. It may not if that log is encrypted to other recipients. */
  readonly isBase: boolean;
  /** Whether the cluster has recorded a log at this destination. */
  readonly hasLog: boolean;
  /** Called while the stored backup is read back. */
  readonly onProgress: () => void;
}

/** One log segment to be stored. */
export interface SegmentTask extends StoreTask, Omit<SegmentFile, 'path'> {
  readonly chunks: readonly Uint8Array[];
}

/** A destination for backups and log segments. */
export interface BackupTarget {
  /** Describes the destination, without secrets. */
  readonly location: string;
  /** Public keys to which everything at the destination is encrypted. */
  readonly recipients: Recipients;
  /** A hash of the destination and its recipients; see `fingerprintOf`. */
  readonly fingerprint: string;
  /** The files at the destination. Absent if it cannot be inspected. */
  readonly inventory?: Inventory;
  /**
   * Stores a backup and tests it by starting an in-memory node from it. The backup counts as stored only if that test
   * succeeds.
   */
  store(task: BackupTask): Promise<StoredBackup>;
  storeSegment(task: SegmentTask): Promise<void>;
}

/** Returns a hash that changes with the destination or its recipients, and reveals neither. */
export function fingerprintOf(destination: readonly string[], recipients: Recipients): string {
  const text = JSON.stringify([destination, recipients.toSorted()]);
  return hash('sha256', text).slice(0, 16);
}
