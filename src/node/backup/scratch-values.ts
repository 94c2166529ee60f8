import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  Placements,
  UnreadableValueError,
  type ColdLocation,
  type ValueSource,
} from '../../core/records/cold-values.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import type { RecordChanges } from '../../core/records/records.ts';
import { allOf, type ByteRange } from '../../lib/base/byte-range.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { diskError } from '../../lib/files/disk-error.ts';
import { isOffloaded, coldLocationOf } from '../storage/state/cold/offloader.ts';
import { COLD_VALUE_LIMITS } from '../storage/state/cold/values-on-disk.ts';
import { blockRecord } from '../storage/state/state-block.ts';
import type { BackupRecord } from './backup-file.ts';

const EXTENT_BYTES: number = 2 ** 24;
const { diskValueBytesMin } = COLD_VALUE_LIMITS;
const CLOSER = new FinalizationRegistry(closeSync);

/** Holds the values of a replay in a temporary file. The file has no name, so it is gone however the process exits. */
export class ScratchValues implements ValueSource {
  readonly #descriptor: number;
  #length = 0;

  /** @throws StoreError DISK_FAILED */
  constructor() {
    const path = join(tmpdir(), `kvorum-values-${randomUUID()}`);
    this.#descriptor = onDisk(() => openSync(path, 'wx+', 0o600));
    unlinkSync(path);
    CLOSER.register(this, this.#descriptor);
  }

  /** Offloads a record that the tree has loaded without a stamp. @throws StoreError DISK_FULL, DISK_FAILED */
  offloadLoaded(tree: RecordTree, { key, encoded, bytes }: BackupRecord): void {
    if (encoded.length < diskValueBytesMin) return;
    const record = blockRecord({ key, bytes, stamp: 0 }, encoded);
    if (isOffloaded(record, diskValueBytesMin))
      tree.offloadLoaded(key, 0, { location: this.#append(record.value), source: this });
  }

  /** Offloads the values of a batch, before it is closed. @throws StoreError DISK_FULL, DISK_FAILED */
  offload(changes: RecordChanges): void {
    const placements = new Placements();
    for (const change of changes) {
      // Sizes count characters, of which each may take three bytes.
      if (3 * change.bytes < diskValueBytesMin) continue;
      const record = { space: change.space, key: change.keyBytes, value: change.encoded(msgpackCodec) };
      if (isOffloaded(record, diskValueBytesMin)) change.placed?.(placements, this.#append(record.value));
    }
    placements.apply(this);
  }

  read({ extent, offset, length, checksum }: ColdLocation): Uint8Array {
    const bytes = Buffer.allocUnsafe(length);
    try {
      const isWhole = readSync(this.#descriptor, bytes, 0, length, extent * EXTENT_BYTES + offset) === length;
      if (isWhole && msgpackCodec.checksum(bytes) >>> 0 === checksum) return bytes;
    } catch (cause) {
      throw new UnreadableValueError(`a temporary file in ${tmpdir()} cannot be read`, { cause });
    }
    throw new UnreadableValueError(`a temporary file in ${tmpdir()} is corrupt`);
  }

  /** A replay has no concurrent requests, so its reads may block. */
  prefetch(_: readonly ColdLocation[], onDone: () => void): void {
    setImmediate(onDone);
  }

  /** The file only grows, so every value stays where it is. */
  pin(location: ColdLocation): ColdLocation {
    return location;
  }

  unpin(): void {}

  /** Stores bytes, and returns the function that reads them. @throws StoreError DISK_FULL, DISK_FAILED */
  keep(bytes: Uint8Array): () => Uint8Array {
    return this.read.bind(this, this.#append(allOf(bytes)));
  }

  #append(value: ByteRange): ColdLocation {
    const location = coldLocationOf(
      Math.floor(this.#length / EXTENT_BYTES),
      this.#length % EXTENT_BYTES,
      value,
    );
    for (let { from } = value; from < value.to;) {
      const written = onDisk(() =>
        writeSync(this.#descriptor, value.bytes, from, value.to - from, this.#length),
      );
      from += written;
      this.#length += written;
    }
    return location;
  }
}

function onDisk<T>(run: () => T): T {
  try {
    return run();
  } catch (cause) {
    const { code, message } = diskError(cause, `writing a temporary file in ${tmpdir()}`);
    const advice = 'Set TMPDIR to a directory on a disk that has space for all documents.';
    throw new StoreError(code, message, { advice, cause });
  }
}
