import { hostname } from 'node:os';
import { Readable } from 'node:stream';
import type {
  BackupList,
  BackupReport,
  RecoveryPoint,
} from '../../../core/machine/features/backup/backup-requests.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import { listSegments, LOG_DIRECTORY, type SegmentFile } from '../log/segment-names.ts';
import { type BackupStorage, childPath, placeOf } from '../storage/backup-storage.ts';
import type { BackupNames } from './backup-names.ts';
import { sanitizeText } from './report-text.ts';

/** A full backup's position in the log. It has a file of its own, because an encrypted backup cannot be read here. */
export interface BackupLabel extends RecoveryPoint {
  readonly index: Index;
}

/** A full backup from which the shipped log can be replayed. */
export interface LogBase extends BackupLabel {
  readonly file: string;
}

export const LABEL_SUFFIX = '.label';

/** The files at a destination: full backups, and in a subdirectory the log segments and the backups' labels. */
export class Inventory {
  readonly storage: BackupStorage;
  readonly place: string;
  readonly logPlace: string;

  constructor(storage: BackupStorage, directory: string) {
    this.storage = storage;
    this.place = placeOf(directory);
    this.logPlace = childPath(this.place, LOG_DIRECTORY);
  }

  /**
   * Checks that the destination is mounted.
   *
   * @param list - returns the cluster's records, which show whether the destination should have files
   * @throws StoreError CONFIG_INVALID
   */
  check(list: () => Promise<BackupList>): Promise<void> {
    return this.storage.check(this.place, async () => {
      const { good, runs, retentions = [] } = await list();
      const [host, place] = [hostname(), this.place].map(sanitizeText);
      // Releases that recorded no retention policy left no marker either, so their directory may be empty.
      const isMarked = (plan: string): boolean => retentions.some((each) => each.plan === plan);
      return [...good, ...runs].some(
        (run) => run.fault === undefined && run.host === host && run.place === place && isMarked(run.plan),
      );
    });
  }

  /** Returns the names of a plan's backups, with the times at which they were due. */
  async backups(names: BackupNames): Promise<readonly { readonly file: string; readonly slotMs: number }[]> {
    return (await this.storage.list(this.place)).flatMap((file) => {
      const slotMs = names.slotOf(file);
      return slotMs === undefined ? [] : [{ file, slotMs }];
    });
  }

  /** Returns a plan's segments, ordered by their first entry. */
  async segments({ prefix }: BackupNames): Promise<readonly SegmentFile[]> {
    return (await listSegments(this.storage, this.logPlace)).filter(({ files }) => files === prefix);
  }

  /** Returns a plan's labelled backups in log order, and the paths of the labels that are damaged. */
  async bases(
    names: BackupNames,
  ): Promise<{ readonly bases: readonly LogBase[]; readonly damaged: readonly string[] }> {
    const [bases, damaged]: [LogBase[], string[]] = [[], []];
    for (const { file } of await this.backups(names)) {
      const label = await this.readLabel(file);
      if (label === 'damaged') damaged.push(this.labelPath(file));
      else if (label !== undefined) bases.push({ ...label, file });
    }
    return { bases: bases.sort((one, other) => one.index - other.index), damaged };
  }

  /** Returns these backups, except those whose size is not the one that a good run has recorded. */
  async intact<Backup extends { readonly file: string }>(
    backups: readonly Backup[],
    runs: readonly Pick<BackupReport, 'file' | 'bytes'>[],
  ): Promise<readonly Backup[]> {
    const intact: Backup[] = [];
    for (const backup of backups) {
      const run = runs.find(({ file }) => file === backup.file);
      if (
        run === undefined ||
        run.bytes === (await this.storage.stat(childPath(this.place, backup.file)))?.bytes
      )
        intact.push(backup);
    }
    return intact;
  }

  async readLabel(file: string): Promise<BackupLabel | 'damaged' | undefined> {
    const text = (await this.storage.readWhole(this.labelPath(file)))?.toString();
    if (text === undefined) return undefined;
    return /^\{"index":\d+,"revision":\d+,"wallMs":\d+\}\n$/.test(text)
      ? (JSON.parse(text) as BackupLabel)
      : 'damaged';
  }

  /** Records the log position of a full backup, if segments have been stored here. */
  async label(
    file: string,
    { position, revision, takenMs }: BackupHeader,
    signal: AbortSignal,
  ): Promise<void> {
    const label: BackupLabel = { index: position.index, revision, wallMs: takenMs };
    if (await this.storage.isDirectory(this.logPlace))
      await this.writeJson(this.labelPath(file), label, signal);
  }

  labelPath(file: string): string {
    return childPath(this.logPlace, file + LABEL_SUFFIX);
  }

  writeJson(path: string, value: object, signal: AbortSignal): Promise<void> {
    return this.storage.write(path, Readable.from([Buffer.from(`${JSON.stringify(value)}\n`)]), { signal });
  }
}
