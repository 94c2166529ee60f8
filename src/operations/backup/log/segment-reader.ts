import { fileDecrypter, lacksIdentity } from '../../../lib/age/age-stream.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { decodeLogChunks, type LogChunk } from '../../../node/backup/log-chunk.ts';
import { decompress } from '../backup-encoding.ts';
import type { BackupReading } from '../backup-input.ts';
import { type BackupStorage, isAccessFailure, isDamage } from '../storage/backup-storage.ts';
import type { SegmentFile } from './segment-names.ts';

/** Number of segments that are read and decrypted ahead, which hides the latency of S3 and uses further cores. */
const READ_AHEAD = 16;
/** After a segment of this many bytes, only one is read ahead, which bounds the memory. */
const LARGE_SEGMENT_BYTES: number = 1024 * 1024;

/** Reads stored log segments. */
export class SegmentReader {
  readonly #storage: BackupStorage;
  readonly #decrypt: ReturnType<typeof fileDecrypter>;
  readonly #ahead = new Map<SegmentFile, Promise<Uint8Array>>();

  constructor({ storage, identities }: Pick<BackupReading, 'storage' | 'identities'>) {
    this.#storage = storage;
    this.#decrypt = fileDecrypter(identities);
  }

  /**
   * Reads a segment, and starts to read the following ones.
   *
   * @throws StoreError BACKUP_CORRUPT; OperationError IDENTITY_MISSING, IDENTITY_MISMATCH
   */
  async read(
    segment: SegmentFile,
    following: (count: number) => readonly SegmentFile[] = () => [],
  ): Promise<Iterable<LogChunk>> {
    const stored = this.#ahead.get(segment) ?? this.#load(segment);
    this.#ahead.delete(segment);
    const bytes = decompress(await stored, 'it');
    for (const next of following(bytes.length < LARGE_SEGMENT_BYTES ? READ_AHEAD : 1)) {
      if (this.#ahead.has(next)) continue;
      const loading = this.#load(next);
      // Prevent an unhandled rejection. The failure is thrown later, if this segment is read.
      loading.catch(() => undefined);
      this.#ahead.set(next, loading);
    }
    return decodeLogChunks(bytes);
  }

  /** Like `read`, but resolves to undefined if the segment is damaged, or cannot be read or decrypted. */
  async tryRead(segment: SegmentFile): Promise<readonly LogChunk[] | undefined> {
    try {
      return [...(await this.read(segment))];
    } catch (error) {
      if (isDamage(error) || isAccessFailure(error) || lacksIdentity(error)) return undefined;
      throw error;
    }
  }

  async #load({ path }: SegmentFile): Promise<Uint8Array> {
    const stored = await this.#storage.readWhole(path);
    if (stored === undefined) throw new StoreError('BACKUP_CORRUPT', 'it was deleted');
    return this.#decrypt(stored, path);
  }
}
