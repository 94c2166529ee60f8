import { Readable } from 'node:stream';
import type { BackupList } from '../../../core/machine/features/backup/backup-requests.ts';
import type { Recipients } from '../../../lib/age/age-stream.ts';
import { present } from '../../../lib/base/assert.ts';
import { DAY_MS } from '../../../lib/base/time-units.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import { historyStamp } from '../../../node/backup/history-stamp.ts';
import { decodeLogChunks } from '../../../node/backup/log-chunk.ts';
import { TrialNode } from '../../../node/backup/trial-node.ts';
import { decodeStream, encodeStream } from '../backup-encoding.ts';
import { checkBackup } from '../backup-input.ts';
import { segmentName } from '../log/segment-names.ts';
import { childPath } from '../storage/backup-storage.ts';
import { DiskStorage, DRAFT_SUFFIX } from '../storage/disk-storage.ts';
import {
  type BackupTarget,
  type BackupTask,
  fingerprintOf,
  type SegmentTask,
  type StoredBackup,
} from './backup-target.ts';
import type { Inventory } from './inventory.ts';

/** Stores backups and log segments in a directory or in S3. */
export class StorageTarget implements BackupTarget {
  readonly location: string;
  readonly recipients: Recipients;
  readonly fingerprint: string;
  readonly inventory: Inventory;
  readonly #list: () => Promise<BackupList>;
  #hasStoredSegment = false;

  /** @param list - see `Inventory.check` */
  constructor(inventory: Inventory, recipients: Recipients, list: () => Promise<BackupList>) {
    this.location = inventory.directory;
    this.recipients = recipients;
    this.fingerprint = fingerprintOf([this.location], recipients);
    this.inventory = inventory;
    this.#list = list;
  }

  async store(task: BackupTask): Promise<StoredBackup> {
    const { backup, names, slotMs, isBase, hasLog, signal, onProgress } = task;
    const { storage, logDirectory } = this.inventory.withSignal(signal);
    await this.inventory.check(this.#list);
    await this.#removeDrafts(this.location, (name) => {
      const draftMs = names.slotOf(name);
      // Keeps a recent partial file without a cluster number: another cluster with the same id may still be writing it.
      return draftMs !== undefined && !(names.lacksClusterNumber(name) && slotMs - draftMs < DAY_MS);
    });
    const file = names.nameAt(slotMs);
    const path = childPath(this.location, file);
    const encoded = await encodeStream(backup, this.recipients);
    let bytes = 0;
    async function* counted(stored: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      for await (const chunk of stored) {
        bytes += chunk.length;
        onProgress();
        yield chunk;
      }
    }
    let checked: BackupHeader | undefined;
    const verify = async (stored: AsyncIterable<Uint8Array>): Promise<void> => {
      const readBack = decodeStream(counted(stored), encoded.identities, path);
      checked = (await checkBackup(readBack, new TrialNode())).header;
    };
    await storage.write(path, encoded.bytes, { signal, verify });
    const header = present(checked, 'a stored file was verified');
    if (isBase && (hasLog || (await storage.isDirectory(logDirectory))))
      await this.inventory.label(file, header, signal);
    return { bytes, header };
  }

  async storeSegment(task: SegmentTask): Promise<void> {
    const { files, chunks, signal } = task;
    const { storage, logDirectory } = this.inventory;
    await this.inventory.check(this.#list);
    if (!this.#hasStoredSegment)
      await this.#removeDrafts(
        logDirectory,
        (name) => name.startsWith(files) && /\.log(?:\.age)?$/.test(name),
      );
    const entries = Iterator.from(chunks)
      .flatMap((chunk) => decodeLogChunks(chunk))
      .flatMap((chunk) => chunk.entries());
    const stamp = this.recipients.length === 0 ? undefined : historyStamp(entries);
    const { bytes } = await encodeStream(Readable.from(chunks), this.recipients, stamp);
    await storage.write(childPath(logDirectory, segmentName(task, this.recipients)), bytes, { signal });
    this.#hasStoredSegment = true;
  }

  /** Deletes partial files left by a crashed process. This is safe because a plan has only one writer at a time. */
  async #removeDrafts(directory: string, isOwn: (finalName: string) => boolean): Promise<void> {
    const { storage } = this.inventory;
    if (!(storage instanceof DiskStorage)) return;
    for (const name of await storage.list(directory))
      if (name.endsWith(DRAFT_SUFFIX) && isOwn(name.slice(0, -DRAFT_SUFFIX.length)))
        await storage.remove(childPath(directory, name));
  }
}
