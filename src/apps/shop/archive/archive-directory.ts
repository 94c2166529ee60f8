import { hash, randomBytes } from 'node:crypto';
import { access, readdir, readFile, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Order } from '../../../core/machine/features/shop/shop-types.ts';
import { replaceFileBy } from '../../../lib/files/atomic-file.ts';
import { unlessMissing } from '../../../lib/files/disk-error.ts';
import { allocateDraft, removeAbandonedDrafts } from '../../../lib/files/unique-draft.ts';
import { move } from '../../../lib/platform/files.ts';
import { syncDirectory } from '../../../lib/platform/sync-directory.ts';

/** A complete file that is not part of the archive yet, because the cluster may still reject it. */
export interface PendingFile {
  readonly fileId: string;
  readonly sha256: string;
  /** Current path of the file. */
  readonly pendingPath: string;
  /** Path that the file gets once the cluster has deleted its orders. */
  readonly path: string;
}

const PENDING = /^orders-([\w-]+)\.([0-9a-f]{64})\.pending$/;
/** A draft whose name does not identify its writer. */
const DRAFT = /^orders-([\w-]+)\.draft$/;

/**
 * The directory of an archive. A file is written as `.draft`, renamed to `.pending` once it is durable, and renamed to
 * `.jsonl` once its orders are deleted from the store. Names are unique, so processes share a directory without a lock.
 */
export class ArchiveDirectory {
  readonly #path: string;
  /** Part of each file id that identifies the cluster. Only that cluster can decide about a pending file. */
  readonly #clusterTag: string;

  constructor(path: string, uniqueClusterId: string) {
    this.#path = resolve(path);
    this.#clusterTag = sha256Of(uniqueClusterId).slice(0, 12);
  }

  /** Deletes abandoned drafts, and returns the pending files of all clusters. */
  async recover(): Promise<readonly PendingFile[]> {
    removeAbandonedDrafts(this.#path);
    const pending: PendingFile[] = [];
    for (const name of await readdir(this.#path)) {
      const [, draftId] = DRAFT.exec(name) ?? [];
      if (draftId !== undefined && this.isOwn(draftId)) await rm(join(this.#path, name), { force: true });
      const [, fileId, sha256] = PENDING.exec(name) ?? [];
      if (fileId !== undefined && sha256 !== undefined) pending.push(this.#pendingFile(fileId, sha256));
    }
    return pending;
  }

  /** Whether a file was written for this cluster. */
  isOwn(fileId: string): boolean {
    return fileId.includes(`-${this.#clusterTag}-`);
  }

  /** Writes a durable pending file. Returns undefined if another process deleted the draft. */
  async write(lines: readonly string[]): Promise<PendingFile | undefined> {
    const text = lines.map((line) => `${line}\n`).join('');
    const stamp = new Date().toISOString().replaceAll(/[:-]|\.\d+/g, '');
    const fileId = `${stamp}-${this.#clusterTag}-${randomBytes(6).toString('hex')}`;
    const file = this.#pendingFile(fileId, sha256Of(text));
    const draft = allocateDraft(file.path);
    const written = replaceFileBy(file.pendingPath, (output) => output.writeFile(text), { draft });
    return unlessMissing(written.then(() => file));
  }

  /** Reads a pending file back, and verifies its checksum. It is `missing` if another process has completed it. */
  async read({ pendingPath, sha256 }: PendingFile): Promise<readonly Order[] | 'corrupt' | 'missing'> {
    const bytes = await unlessMissing(readFile(pendingPath));
    if (bytes === undefined) return 'missing';
    if (sha256Of(bytes) !== sha256) return 'corrupt';
    // A process that was killed just after its rename may not have made the name durable.
    await syncDirectory(this.#path);
    return bytes
      .toString()
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Order);
  }

  /** Makes a pending file part of the archive, unless another process already has. */
  async publish({ pendingPath, path }: PendingFile): Promise<void> {
    await unlessMissing(move(pendingPath, path));
    await access(path);
    await syncDirectory(this.#path);
  }

  async discard({ pendingPath }: PendingFile): Promise<void> {
    await rm(pendingPath, { force: true });
  }

  #pendingFile(fileId: string, sha256: string): PendingFile {
    const start = join(this.#path, `orders-${fileId}`);
    return { fileId, sha256, pendingPath: `${start}.${sha256}.pending`, path: `${start}.jsonl` };
  }
}

function sha256Of(data: string | Uint8Array): string {
  return hash('sha256', data);
}
