import { hostname } from 'node:os';
import { Readable } from 'node:stream';
import type {
  BackupList,
  BackupReport,
  RecoveryPoint,
} from '../../../core/machine/features/backup/backup-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import { LOG_DIRECTORY, type SegmentFile, segmentsAmong } from '../log/segment-names.ts';
import {
  type BackupStorage,
  childPath,
  isAccessFailure,
  normalizeDirectory,
} from '../storage/backup-storage.ts';
import type { BackupNames } from './backup-names.ts';
import { sanitizeText } from './report-text.ts';

/**
 * A full backup's position in the log. It is stored in a separate file, because the backup process has no private key
 * to read an encrypted backup's header.
 */
export interface BackupLabel extends RecoveryPoint {
  readonly index: Index;
}

/** A full backup from which the shipped log can be replayed. */
export interface LogBase extends BackupLabel {
  readonly file: string;
}

/** A full backup, as its file name describes it. */
export interface NamedBackup {
  readonly file: string;
  readonly slotMs: number;
}

/** A file that could not be examined or deleted. */
export interface FileFailure {
  readonly file: string;
  readonly error: Error;
}

export const LABEL_SUFFIX = '.label';

/** The files at a destination: full backups, and in a subdirectory the log segments and the backups' labels. */
export class Inventory {
  readonly storage: BackupStorage;
  readonly directory: string;
  readonly logDirectory: string;

  constructor(storage: BackupStorage, directory: string) {
    this.storage = storage;
    this.directory = normalizeDirectory(directory);
    this.logDirectory = childPath(this.directory, LOG_DIRECTORY);
  }

  /** Returns the same inventory, whose requests this signal aborts. */
  withSignal(signal: AbortSignal): Inventory {
    return new Inventory(this.storage.withSignal(signal), this.directory);
  }

  /**
   * Checks that the destination is mounted.
   *
   * @param list - returns the cluster's records, which show whether the destination should have files
   * @throws StoreError CONFIG_INVALID
   */
  check(list: () => Promise<BackupList>): Promise<void> {
    return this.storage.check(this.directory, async () => {
      const { good, runs, retentions = [] } = await list();
      const [host, location] = [hostname(), this.directory].map(sanitizeText);
      // A release that recorded no retention policy wrote no marker file either. Its directory may be empty although
      // the disk is mounted, so its runs do not count.
      const isMarked = (plan: string): boolean => retentions.some((each) => each.plan === plan);
      return [...good, ...runs].some(
        (run) => run.fault === undefined && run.host === host && run.place === location && isMarked(run.plan),
      );
    });
  }

  /** Returns the names of a plan's backups, with the times at which they were due. */
  async backups(names: BackupNames): Promise<readonly NamedBackup[]> {
    return (await this.storage.list(this.directory)).flatMap((file) => {
      const slotMs = names.slotOf(file);
      return slotMs === undefined ? [] : [{ file, slotMs }];
    });
  }

  /** Returns a plan's segments, ordered by their first entry. Those under former cluster numbers count too. */
  async segments(
    names: BackupNames,
    options?: { readonly skipsArchived: boolean },
  ): Promise<readonly SegmentFile[]> {
    const listed = await this.storage.list(this.logDirectory, options);
    return segmentsAmong(this.logDirectory, listed).filter(({ files }) => names.hasPrefix(files));
  }

  /**
   * Reads the labels of these backups. Returns the labelled backups in log order, and a failure for each label that is
   * damaged or unreadable.
   */
  async bases(
    backups: readonly { readonly file: string }[],
  ): Promise<{ readonly bases: readonly LogBase[]; readonly failures: readonly FileFailure[] }> {
    const bases: LogBase[] = [];
    const failures: FileFailure[] = [];
    for (const { file } of backups) {
      const label = await this.readLabel(file);
      if (label instanceof Error) failures.push({ file, error: label });
      else if (label !== undefined) bases.push({ ...label, file });
    }
    return { bases: bases.sort((one, other) => one.index - other.index), failures };
  }

  /**
   * Checks a backup's file without reading it. The backup is `broken` if the file is missing, or its size differs from
   * the size that a good run has recorded.
   */
  async examine(
    file: string,
    runs: readonly Pick<BackupReport, 'file' | 'bytes'>[],
  ): Promise<'intact' | 'archived' | 'broken' | Error> {
    const status = await this.storage.stat(childPath(this.directory, file)).catch(returnAccessFailure);
    if (status instanceof Error) return status;
    const run = runs.find((each) => each.file === file);
    if (status === undefined || status.bytes !== (run ?? status).bytes) return 'broken';
    return status.isArchived === true ? 'archived' : 'intact';
  }

  /** Reads a backup's label. Returns undefined if there is none, and an error if it is damaged or unreadable. */
  async readLabel(file: string): Promise<BackupLabel | Error | undefined> {
    const path = this.labelPath(file);
    const stored = await this.storage.readWhole(path).catch(returnAccessFailure);
    if (stored === undefined || stored instanceof Error) return stored;
    return /^\{"index":\d+,"revision":\d+,"wallMs":\d+\}\n$/.test(stored.toString())
      ? (JSON.parse(stored.toString()) as BackupLabel)
      : new StoreError('BACKUP_CORRUPT', `${path} is damaged`, { advice: 'Delete it.' });
  }

  /** Records the log position of a full backup. */
  label(file: string, { position, revision, takenMs }: BackupHeader, signal: AbortSignal): Promise<void> {
    const label: BackupLabel = { index: position.index, revision, wallMs: takenMs };
    return this.writeJson(this.labelPath(file), label, signal);
  }

  labelPath(file: string): string {
    return childPath(this.logDirectory, file + LABEL_SUFFIX);
  }

  writeJson(path: string, value: object, signal: AbortSignal): Promise<void> {
    return this.storage.write(path, Readable.from([Buffer.from(`${JSON.stringify(value)}\n`)]), { signal });
  }
}

/** Turns the failure to access one file into a value, and throws any other. */
export function returnAccessFailure(error: unknown): Error {
  if (isAccessFailure(error)) return error;
  throw error;
}
