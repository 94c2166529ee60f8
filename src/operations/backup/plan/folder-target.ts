import { createReadStream } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { StoreError } from '../../../lib/base/errors.ts';
import { DAY_MS } from '../../../lib/base/time-units.ts';
import { type TimeZone } from '../../../lib/calendar/time-zone.ts';
import { unlessMissing } from '../../../lib/files/disk-error.ts';
import { persistFileBy } from '../../../lib/files/persist-file.ts';
import { recordedRuns } from '../../../node/backup/recorded-runs.ts';
import { TrialNode } from '../../../node/backup/trial-node.ts';
import { AGE_SUFFIX, decryptStream, encryptStream, type Recipients } from '../age-stream.ts';
import { checkBackup } from '../backup-input.ts';
import { type KnownErasure, writeErasureNote } from '../erasure-notes.ts';
import { FolderLog } from '../log/folder-log.ts';
import type { PrunedLog } from '../log/log-target.ts';
import { readBackupHeader } from '../read-backup-header.ts';
import { writeSynced } from '../write-synced.ts';
import type { BackupNames } from './backup-names.ts';
import type { BackupTarget, BackupTask, StoredBackup, StoredRun } from './backup-target.ts';
import { KEEP_LOG_MS, type RetentionPolicy, outdatedBackups } from './retention.ts';

const DRAFT_SUFFIX = '.partial';

interface DatedName {
  readonly name: string;
  readonly slotMs: number;
}

/** Stores backups in a directory. Only complete backups appear there under their final name. */
export class FolderTarget implements BackupTarget {
  readonly place: string;
  readonly recipients: Recipients;
  readonly log: FolderLog;
  readonly #rules: RetentionPolicy;
  readonly #zone: TimeZone;
  /** Backup runs that the cluster no longer lists, recovered from the run records inside older backup files. */
  readonly #earlier: StoredRun[] = [];
  /** Names of the backup files that have already been searched for records of older backup runs. */
  readonly #read = new Set<string>();

  constructor(folder: string, rules: RetentionPolicy, zone: TimeZone, recipients: Recipients = []) {
    this.recipients = recipients;
    this.place = resolve(folder);
    this.log = new FolderLog(this.place, recipients, rules.logMs ?? KEEP_LOG_MS);
    this.#rules = rules;
    this.#zone = zone;
  }

  /**
   * Checks that the directory exists. It is never created, because backups would then go to the system disk whenever
   * the backup disk is not mounted.
   *
   * @throws StoreError CONFIG_INVALID
   */
  async check(): Promise<void> {
    const found = await unlessMissing(stat(this.place));
    if (found?.isDirectory() === true) return;
    const what = found === undefined ? 'there is no directory' : 'not a directory:';
    const advice = `Mount its disk, or create it: mkdir -m 700 ${this.place}`;
    throw new StoreError('CONFIG_INVALID', `${what} ${this.place}`, { advice });
  }

  async store({ backup, names, slotMs, signal }: BackupTask): Promise<StoredBackup> {
    await this.check();
    await this.#removeDrafts(names, slotMs);
    const path = join(this.place, names.nameAt(slotMs));
    const draft = path + DRAFT_SUFFIX;
    return persistFileBy(
      path,
      async (output) => {
        const write = writeSynced(output);
        const stored = await encryptStream(backup, this.recipients);
        let bytes = 0;
        for await (const piece of stored.bytes) {
          signal.throwIfAborted();
          await write(piece);
          bytes += piece.length;
        }
        await output.datasync();
        const readBack = decryptStream(createReadStream(draft, { signal }), stored.identities, draft);
        const { header } = await checkBackup(readBack, new TrialNode());
        // Checks for an abort before the file gets its final name, because another process may have taken over the lock.
        signal.throwIfAborted();
        await this.log.label(basename(path), header);
        return { bytes, revision: header.revision };
      },
      { draft },
    );
  }

  noteErasure({ cluster }: BackupNames, erasure: KnownErasure): Promise<void> {
    return writeErasureNote(this.place, cluster, erasure);
  }

  async prune(
    names: BackupNames,
    newest: string,
    runs: readonly StoredRun[],
  ): Promise<PrunedLog | undefined> {
    const all = (await readdir(this.place)).flatMap((name) => {
      const slotMs = names.slotOf(name);
      return slotMs === undefined ? [] : [{ name, slotMs }];
    });
    const { known, found } = await this.#findClusterBackups(all, names, runs);
    const needed = await this.log.neededBackups(names);
    for (const { name } of outdatedBackups(found, this.#rules, this.#zone)) {
      const path = join(this.place, name);
      // Never deletes the backup just taken, even if a clock that ran ahead has left files that look newer.
      if (name === newest || needed.has(name)) continue;
      if (await belongsToCluster(names, path, known)) await rm(path);
    }
    return this.log.prune(names);
  }

  /**
   * Finds this cluster's backups. File names from earlier releases do not identify the cluster, so such a file counts
   * only if a recorded backup run refers to it. The cluster records only recent runs; older runs are recovered from the
   * records inside the oldest known backup.
   */
  async #findClusterBackups(
    all: readonly DatedName[],
    names: BackupNames,
    runs: readonly StoredRun[],
  ): Promise<{ readonly known: readonly StoredRun[]; readonly found: readonly DatedName[] }> {
    for (;;) {
      const known = [...runs, ...this.#earlier];
      const files = new Set(known.map(({ file }) => file));
      const found = all.filter(({ name }) => !names.lacksClusterNumber(name) || files.has(name));
      const [oldest] = found.toSorted((one, other) => one.slotMs - other.slotMs);
      if (found.length === all.length || oldest === undefined || this.#read.has(oldest.name))
        return { known, found };
      this.#read.add(oldest.name);
      const path = join(this.place, oldest.name);
      if (await belongsToCluster(names, path, known)) this.#earlier.push(...(await recordedRuns(path)));
    }
  }

  /** Deletes partial backups left by a crashed process. This is safe because a plan has only one writer at a time. */
  async #removeDrafts(names: BackupNames, slotMs: number): Promise<void> {
    for (const name of await readdir(this.place)) {
      const backup = name.endsWith(DRAFT_SUFFIX) ? name.slice(0, -DRAFT_SUFFIX.length) : '';
      const draftMs = names.slotOf(backup);
      if (draftMs === undefined) continue;
      // Keeps a recent partial file without a cluster number: another cluster with the same id may still be writing it.
      if (names.lacksClusterNumber(backup) && slotMs - draftMs < DAY_MS) continue;
      await rm(join(this.place, name), { force: true });
    }
  }
}

/**
 * Whether a backup belongs to this cluster. A backup without a cluster number qualifies only if this cluster has a
 * record of it, because another cluster with the same id may have written the file. The header of an encrypted backup
 * cannot be read here, so the cluster number in its name decides.
 */
async function belongsToCluster(
  names: BackupNames,
  path: string,
  runs: readonly StoredRun[],
): Promise<boolean> {
  const { clusterId, clusterNumber } = names.cluster;
  const name = basename(path);
  const header = await readBackupHeader(path);
  if (header === 'encrypted') {
    if (!name.endsWith(AGE_SUFFIX)) return false;
    if (!names.lacksClusterNumber(name)) return true;
    const { size } = await stat(path);
    return runs.some(({ file, bytes }) => file === name && bytes === size);
  }
  if (header?.clusterId !== clusterId) return false;
  if (header.clusterNumber !== undefined) return header.clusterNumber === clusterNumber;
  return runs.some(({ file, revision }) => file === name && revision === header.revision);
}
