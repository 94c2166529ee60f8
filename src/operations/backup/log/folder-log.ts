import { access, mkdir, readFile, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import type { RecoveryPoint } from '../../../core/machine/features/backup/backup-requests.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { exists, systemCode } from '../../../lib/files/disk-error.ts';
import { persistFile, persistFileBy } from '../../../lib/files/persist-file.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import { encryptStream, type Recipients } from '../age-stream.ts';
import type { BackupNames } from '../plan/backup-names.ts';
import { writeSynced } from '../write-synced.ts';
import type { LogTarget, MissingEntries, PrunedLog, SegmentTask } from './log-target.ts';
import { neededBases, oldestBase } from './needed-bases.ts';
import { listNames, listSegments, LOG_DIRECTORY, type SegmentFile, segmentName } from './segment-names.ts';

/** A full backup's position in the log. It has a file of its own, because an encrypted backup cannot be read here. */
interface BackupLabel extends RecoveryPoint {
  readonly index: Index;
}

interface LabelledBackup extends BackupLabel {
  readonly file: string;
}

const LABEL_SUFFIX = '.label';
const DRAFT_SUFFIX = '.partial';

/** Stores log segments in a subdirectory of the backup directory, and prunes them with their backups. */
export class FolderLog implements LogTarget {
  readonly #directory: string;
  readonly #recipients: Recipients;
  readonly #keepMs: number;
  #last: { readonly path: string; readonly lastIndex: Index } | undefined;

  /** @param keepMs - how far before the newest backup every moment should stay restorable */
  constructor(folder: string, recipients: Recipients, keepMs: number) {
    this.#directory = join(folder, LOG_DIRECTORY);
    this.#recipients = recipients;
    this.#keepMs = keepMs;
  }

  async store(task: SegmentTask): Promise<void> {
    const { files, lastIndex, chunks, signal } = task;
    if (this.#last === undefined) await this.#removeDrafts(files);
    // Not recursive, so that an unmounted disk is noticed.
    await mkdir(this.#directory, { mode: 0o700 }).catch((error: unknown) => {
      if (systemCode(error) !== 'EEXIST') throw error;
    });
    const path = join(this.#directory, segmentName(task, this.#recipients));
    const { bytes } = await encryptStream(Readable.from(chunks), this.#recipients);
    await persistFileBy(
      path,
      async (output) => {
        const write = writeSynced(output);
        for await (const piece of bytes) await write(piece);
        signal.throwIfAborted();
      },
      { draft: path + DRAFT_SUFFIX },
    );
    this.#last = { path, lastIndex };
  }

  async holds(files: string, index: Index): Promise<boolean> {
    if (this.#last?.lastIndex === index && (await exists(this.#last.path))) return true;
    // A missing backup directory may come back with its segments, so it is a failure and not a gap.
    await access(dirname(this.#directory));
    const segments = await listSegments(this.#directory);
    return segments.some(
      (each) => each.files === files && each.afterIndex <= index && each.lastIndex >= index,
    );
  }

  async findMissing(files: string, afterIndex: Index, lastIndex: Index): Promise<MissingEntries | undefined> {
    const segments = (await listSegments(this.#directory)).filter((each) => each.files === files);
    // The labels are read second, so that they explain whatever a concurrent `prune` has deleted.
    const labels = await this.#readLabels(files);
    await access(dirname(this.#directory));
    let index = Math.max(afterIndex, oldestBase(labels, this.#keepMs)?.index ?? 0);
    for (const segment of segments)
      if (segment.afterIndex <= index) index = Math.max(index, segment.lastIndex);
    if (index >= lastIndex) return undefined;
    const intact = labels.findLast((label) => label.index <= index);
    return {
      afterIndex: index,
      lastIndex: segments.find((segment) => segment.afterIndex > index)?.afterIndex ?? lastIndex,
      intactTo: intact && { revision: intact.revision, wallMs: intact.wallMs },
    };
  }

  /** Records the log position of a full backup, if segments have been stored here. */
  async label(file: string, { position, revision, takenMs }: BackupHeader): Promise<void> {
    if (!(await exists(this.#directory))) return;
    const label: BackupLabel = { index: position.index, revision, wallMs: takenMs };
    await persistFile(join(this.#directory, file + LABEL_SUFFIX), `${JSON.stringify(label)}\n`);
  }

  /** Returns the names of the full backups that the kept log needs, whatever the retention policy says of them. */
  async neededBackups(names: BackupNames): Promise<ReadonlySet<string>> {
    const needed = neededBases(await this.#pruneLabels(names), await this.#segments(names), this.#keepMs);
    return new Set(needed.map(({ file }) => file));
  }

  /**
   * Deletes the segments before the oldest backup that needs its log. Call this after outdated backups were deleted.
   * Returns undefined if there is no log.
   */
  async prune(names: BackupNames): Promise<PrunedLog | undefined> {
    const labels = await this.#pruneLabels(names);
    const newest = labels.at(-1);
    const base = oldestBase(labels, this.#keepMs);
    const segments = await this.#segments(names);
    if (base === undefined || segments.length === 0) return undefined;
    // The shipper may not have passed the newest backup yet, and checks that its last segment is still there.
    const last = base === newest ? segments.at(-1) : undefined;
    let index = base.index;
    for (const segment of segments) {
      if (segment.lastIndex <= base.index && segment !== last) await rm(segment.path, { force: true });
      else index = Math.min(index, segment.afterIndex);
    }
    return { files: names.prefix, index, from: { revision: base.revision, wallMs: base.wallMs } };
  }

  async #segments({ prefix }: BackupNames): Promise<readonly SegmentFile[]> {
    return (await listSegments(this.#directory)).filter(({ files }) => files === prefix);
  }

  /** Returns the labels in log order. Skips those that cannot be read, since `prune` reports them. */
  async #readLabels(files: string): Promise<readonly BackupLabel[]> {
    const labels: BackupLabel[] = [];
    for (const name of await listNames(this.#directory)) {
      if (!name.startsWith(files) || !name.endsWith(LABEL_SUFFIX)) continue;
      const label = await readLabel(join(this.#directory, name)).catch(() => undefined);
      if (label !== undefined) labels.push(label);
    }
    return labels.sort((one, other) => one.index - other.index);
  }

  /** Deletes the labels of deleted backups, and returns the others in log order. */
  async #pruneLabels(names: BackupNames): Promise<readonly LabelledBackup[]> {
    const labels: LabelledBackup[] = [];
    for (const name of await listNames(this.#directory)) {
      const file = basename(name, LABEL_SUFFIX);
      if (file === name || names.slotOf(file) === undefined) continue;
      const path = join(this.#directory, name);
      if (await exists(join(dirname(this.#directory), file)))
        labels.push({ ...(await readLabel(path)), file });
      else await rm(path, { force: true });
    }
    return labels.sort((one, other) => one.index - other.index);
  }

  /** Deletes partial segments left by a crashed process. */
  async #removeDrafts(files: string): Promise<void> {
    for (const name of await listNames(this.#directory))
      if (name.startsWith(files) && name.endsWith(DRAFT_SUFFIX))
        await rm(join(this.#directory, name), { force: true });
  }
}

/** @throws Error if the label is damaged, so that nothing is deleted by mistake */
async function readLabel(path: string): Promise<BackupLabel> {
  const text = await readFile(path, 'utf8');
  if (/^\{"index":\d+,"revision":\d+,"wallMs":\d+\}\n$/.test(text)) return JSON.parse(text) as BackupLabel;
  throw new Error(`${path} is damaged, so nothing was pruned: delete it`);
}
