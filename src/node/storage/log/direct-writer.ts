import { performance } from 'node:perf_hooks';
import type { LogWrite } from '../../../core/raft/log-writer.ts';
import { crc32 } from '../../../lib/codec/crc32.ts';
import { continuedCrc } from '../../../lib/codec/joined-crc.ts';
import type { OpenFile } from './file-system.ts';
import { type FrameCursor, fitsIn, cursorAfter } from './frame-cursor.ts';
import { FRAME_HEADER_BYTES, frameBytesFor, sealFrame } from './frame.ts';
import type { LogWriteTimes } from './log-messages.ts';
import { fillRecords, recordsBytes, recordsChecksum } from './log-records.ts';
import { nodeFileSystem, openSynced } from './node-file-system.ts';
import { SealFile } from './seal.ts';
import { segmentName } from './segment.ts';

/** Maximum size of a synchronous write. Longer writes would block the node's thread, and go to the log's thread. */
const BODY_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Idle time in ms after which the seal (the record of the last durable frame) is written. While frames keep coming,
 * each one proves that the previous frame was durable.
 */
const SEAL_MS = 20;

/**
 * Writes frames on the caller's thread while the log's thread is idle. The round trip to the log's thread would take
 * half as long as the write itself. When the log's thread writes again, it continues after these frames.
 *
 * This class has its own file descriptors, so that neither thread can close a file that the other is writing to.
 */
export class DirectWriter {
  readonly #directory: string;
  readonly #onFailure: (error: unknown) => void;
  /** Buffer that fits the longest frame. The operating system commits only the pages that are used. */
  readonly #frame: Uint8Array = new Uint8Array(frameBytesFor(BODY_BYTES_MAX));
  readonly #seal: SealFile;
  #segment = 0;
  #file: OpenFile | undefined;
  /** Position after the last frame that was written here; undefined once the log's thread writes again. */
  #cursor: FrameCursor | undefined;
  #sealing: NodeJS.Timeout | undefined;

  /** @param onFailure - called with a disk error from a background write, which no caller waits for */
  constructor(directory: string, onFailure: (error: unknown) => void) {
    this.#directory = directory;
    this.#onFailure = onFailure;
    this.#seal = new SealFile(nodeFileSystem, directory);
  }

  /**
   * Writes synchronously and durably, and returns how long that took. Returns undefined without writing if the write is
   * too long or `fitsIn` rejects it; the log's thread must then perform it.
   *
   * @param next - returns the position at which the idle log thread would write
   */
  write(write: LogWrite, next: () => FrameCursor): LogWriteTimes | undefined {
    const bytes = recordsBytes(write);
    if (bytes > BODY_BYTES_MAX) return undefined;
    const cursor = this.#cursor ?? next();
    if (!fitsIn(cursor, write, bytes)) return undefined;
    const { segment, salt, sequence, before, at } = cursor;
    const frame = this.#frame.subarray(0, frameBytesFor(bytes));
    const body = frame.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + bytes);
    const padding = frame.subarray(FRAME_HEADER_BYTES + bytes);
    fillRecords(write, body);
    padding.fill(0);
    const known = recordsChecksum(body, write.entries);
    const bodyCrc =
      known === undefined ? crc32(frame.subarray(FRAME_HEADER_BYTES)) : continuedCrc(known, padding);
    sealFrame(frame, { salt, sequence, at, before, bodyCrc });
    const file = this.#open(segment);
    const sinceMs = performance.now();
    file.write(frame, at);
    const syncMs = performance.now() - sinceMs;
    this.#cursor = cursorAfter(cursor, frame.length, write.entries.length);
    this.#sealing ??= this.#sealLater(sequence);
    return { writeMs: 0, syncMs };
  }

  /**
   * Hands writing back to the log's thread. Returns the position at which that thread must continue; undefined if this
   * writer has written no frame since that thread last wrote.
   */
  release(): FrameCursor | undefined {
    const cursor = this.#cursor;
    this.#cursor = undefined;
    return cursor;
  }

  close(): void {
    if (this.#sealing !== undefined && this.#cursor !== undefined) this.#sealUpTo(this.#cursor);
    clearTimeout(this.#sealing);
    this.closeSegment();
    this.#seal.close();
  }

  /** Closes the segment that was written last. A removed file keeps its contents as long as it is open. */
  closeSegment(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  #open(segment: number): OpenFile {
    if (this.#file !== undefined && this.#segment === segment) return this.#file;
    this.#file?.close();
    this.#segment = segment;
    this.#file = openSynced(`${this.#directory}/${segmentName(segment)}`);
    return this.#file;
  }

  #sealLater(last: number): NodeJS.Timeout {
    return setTimeout(() => {
      this.#sealing = undefined;
      const cursor = this.#cursor;
      if (cursor === undefined) return;
      if (cursor.sequence - 1 > last) this.#sealing = this.#sealLater(cursor.sequence - 1);
      else this.#sealUpTo(cursor);
    }, SEAL_MS).unref();
  }

  #sealUpTo(cursor: FrameCursor): void {
    const { segment, sequence, before, seal } = cursor;
    try {
      if (!this.#seal.isOpen) this.#seal.open();
      this.#seal.next = seal;
      this.#seal.write({ frame: sequence - 1, segment, summary: before });
    } catch (error) {
      return this.#onFailure(error);
    }
    this.#cursor = { ...cursor, seal: this.#seal.next };
  }
}
