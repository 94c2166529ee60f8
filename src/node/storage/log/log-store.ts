import { Worker } from 'node:worker_threads';
import type { Entry } from '../../../core/raft/entry.ts';
import type { LogWrite } from '../../../core/raft/log-writer.ts';
import type { DiskCapacity } from '../../../core/replica/shared/input.ts';
import { assert, InvariantError, unreachable } from '../../../lib/base/assert.ts';
import { BufferPool } from '../../../lib/base/buffer-pool.ts';
import { entryPointUrl } from '../../../lib/base/entry-point-url.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { diskError } from '../../../lib/files/disk-error.ts';
import { acquirePartLock, type DirectoryLock } from '../directory-lock.ts';
import type { LogContents, LogPurge, LogStorage, PreallocatedFiles } from '../log-storage.ts';
import { DirectWriter } from './direct-writer.ts';
import type { LogReply, LogRequest, LogWorkerData, LogWriteTimes } from './log-messages.ts';
import { decodeRecords, encodeRecords, fillRecords, recordsBytes, recordsChecksum } from './log-records.ts';
import { WriteSender } from './shared-writes.ts';

export interface LogStoreOptions {
  /** Directory that contains the log and nothing else. */
  readonly directory: string;
  /** Size in bytes of one segment file; 16 MiB by default. */
  readonly segmentBytes?: number;
  /** Maximum number of obsolete segment files retained for reuse; 8 by default. */
  readonly usedSegmentsMax?: number;
  /** Group commit: queued writes share frames of up to this size; 8 MiB by default. A longer write gets its own frame. */
  readonly frameBytesMax?: number;
  /**
   * Whether a missing log is created; true by default. Set it to false once a node has had a log, so that a lost log
   * throws AMNESIA.
   */
  readonly create?: boolean;
  /** Called with the write and sync durations of each frame, before the promises of the frame's writes settle. */
  readonly onWritten?: (times: LogWriteTimes) => void;
}

interface Pending<Result> {
  readonly resolve: (result: Result) => void;
  readonly reject: (error: Error) => void;
}

const SEGMENT_BYTES = 16 * 1024 * 1024;
const USED_SEGMENTS_MAX = 8;
const POOL_BYTES_MAX = 16 * 1024 * 1024;
const FRAME_BYTES_MAX = 8 * 1024 * 1024;

/**
 * The write-ahead log, written by a dedicated thread; see `SegmentedLog` for what that thread does. A single short write can
 * be made on the caller's thread instead (`writeSync`), and the log's thread later continues after that write.
 *
 * After a failure, every write is rejected with the same error, including queued writes. It is unknown whether the queued
 * writes reached the disk until the log is reopened. The node must stop.
 */
export class LogStore implements LogStorage {
  readonly #directory: string;
  readonly #data: LogWorkerData;
  readonly #onWritten: (times: LogWriteTimes) => void;
  readonly #writes: Pending<void>[] = [];
  readonly #sender: WriteSender = new WriteSender();
  /** Buffers for the records of large writes. They are transferred to the log's thread and back. */
  readonly #pool: BufferPool = new BufferPool(POOL_BYTES_MAX);
  readonly #direct: DirectWriter;
  #lock: DirectoryLock | undefined;
  #worker: Worker | undefined;
  #firstWrite = 1;
  #opening: Pending<LogContents> | undefined;
  #purging: Pending<LogPurge> | undefined;
  #entries: Entry[] = [];
  #closing: (() => void) | undefined;
  #failure: Error | undefined;
  #diskLevel: DiskCapacity = 'ample';
  #preallocation: PreallocatedFiles = 'many';

  constructor(options: LogStoreOptions) {
    this.#directory = options.directory;
    this.#onWritten = options.onWritten ?? (() => undefined);
    this.#direct = new DirectWriter(options.directory, (error) => this.#diskFailed(error));
    this.#data = {
      directory: options.directory,
      segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
      usedSegmentsMax: options.usedSegmentsMax ?? USED_SEGMENTS_MAX,
      frameBytesMax: options.frameBytesMax ?? FRAME_BYTES_MAX,
      create: options.create ?? true,
      memory: this.#sender.memory,
    };
  }

  get diskLevel(): DiskCapacity {
    return this.#diskLevel;
  }

  setPreallocation(spares: PreallocatedFiles): void {
    if (spares === this.#preallocation) return;
    this.#preallocation = spares;
    this.#post({ kind: 'keep', spares });
  }

  /**
   * Starts the log's thread and opens the log.
   *
   * @throws StoreError LOG_CORRUPT, AMNESIA, DIRECTORY_LOCKED, DIRECTORY_MISMATCH, DISK_FULL, DISK_FAILED
   */
  async open(): Promise<LogContents> {
    assert(this.#lock === undefined && this.#failure === undefined, 'a log is opened once');
    this.#lock = await acquirePartLock(this.#directory);
    const { promise: opened } = (this.#opening = Promise.withResolvers<LogContents>());
    // A thread inherits `--input-type`, with which Node.js refuses to start from a file.
    const entry = `import ${JSON.stringify(entryPointUrl(import.meta.url, './log-worker.ts'))};`;
    const url = new URL(`data:text/javascript,${encodeURIComponent(entry)}`);
    const worker = new Worker(url, { workerData: this.#data });
    this.#worker = worker;
    worker.on('message', (reply: LogReply) => this.#onReply(reply));
    worker.on('error', (error) => this.#fail(error instanceof Error ? error : new Error(String(error))));
    worker.on('exit', () => {
      this.#worker = undefined;
      this.#fail(new StoreError('DISK_FAILED', `the log thread for ${this.#directory} exited`));
      this.#closing?.();
    });
    this.#post({ kind: 'keep', spares: this.#preallocation });
    this.#post({ kind: 'open' });
    try {
      return await opened;
    } catch (error) {
      // Ignore an error from closing, so that the caller gets the original error.
      await this.close().catch(() => undefined);
      throw error;
    }
  }

  write(write: LogWrite): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(this.#failure);
        return;
      }
      assert(this.#worker !== undefined && this.#opening === undefined, 'the log is open');
      const id = this.#firstWrite + this.#writes.length;
      this.#writes.push({ resolve, reject });
      this.#submit(id, write);
      this.#listen();
    });
  }

  writeSync(write: LogWrite): boolean {
    const isFree = this.#failure === undefined && this.#closing === undefined && this.#writes.length === 0;
    if (!isFree || this.#purging !== undefined) return false;
    try {
      const times = this.#direct.write(write, () => this.#sender.position);
      if (times !== undefined) this.#onWritten(times);
      return times !== undefined;
    } catch (error) {
      throw this.#diskFailed(error);
    }
  }

  purge(index: Index): Promise<LogPurge> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      assert(this.#purging === undefined, 'one purge of the log runs at a time');
      this.#purging = { resolve, reject };
      this.#handOver();
      this.#direct.closeSegment();
      this.#post({ kind: 'purge', index });
    });
  }

  /** Closes the log after the pending writes have finished. */
  async close(): Promise<void> {
    const worker = this.#worker;
    if (worker !== undefined) {
      await new Promise<void>((resolve) => {
        this.#closing = resolve;
        this.#direct.close();
        this.#post({ kind: 'close' });
      });
      this.#fail(new StoreError('CLOSED', 'the log is closed'));
      this.#sender.close();
      await worker.terminate();
    }
    await this.#lock?.release();
    this.#lock = undefined;
  }

  #diskFailed(error: unknown): StoreError {
    const failure = diskError(error, `writing the log in ${this.#directory}`);
    this.#fail(failure);
    return failure;
  }

  /**
   * Encodes a write on this thread, and passes the bytes to the log's thread. Entries are not transferred directly,
   * because an entry's data is a view, which would take its whole underlying buffer along.
   */
  #submit(id: number, write: LogWrite): void {
    this.#handOver();
    const buffer = this.#sender.allocate(recordsBytes(write));
    if (buffer !== undefined) {
      fillRecords(write, buffer);
      return this.#sender.send(id, buffer, recordsChecksum(buffer, write.entries));
    }
    const body = encodeRecords(write, this.#pool.take);
    const crc = recordsChecksum(body, write.entries);
    this.#post({ kind: 'write', id, body, crc }, [body.buffer]);
  }

  /** Lets the log's thread continue after the frames that this thread has written. */
  #handOver(): void {
    const cursor = this.#direct.release();
    if (cursor !== undefined) this.#sender.position = cursor;
  }

  #post(request: LogRequest, transfer: ArrayBuffer[] = []): void {
    this.#worker?.postMessage(request, transfer);
    this.#sender.notify();
  }

  #listen(): void {
    if (this.#writes.length > 0) this.#sender.listen(() => this.#resolveDurableWrites());
  }

  #resolveDurableWrites(): void {
    for (const times of this.#sender.takeTimes()) this.#onWritten(times);
    const landed = this.#writes.splice(0, this.#sender.durableUpTo + 1 - this.#firstWrite);
    this.#firstWrite += landed.length;
    for (const { resolve } of landed) resolve();
    this.#listen();
  }

  #onReply(reply: LogReply): void {
    // First resolve the writes that became durable before this reply was sent.
    this.#resolveDurableWrites();
    switch (reply.kind) {
      case 'entries':
        this.#takeEntries(reply.body);
        return;
      case 'opened':
        this.#opening?.resolve(this.#contents(reply));
        this.#opening = undefined;
        this.#entries = [];
        return;
      case 'purged':
        this.#purging?.resolve({ isDone: reply.isDone, compactTo: reply.compactTo });
        this.#purging = undefined;
        return;
      case 'returned':
        for (const buffer of reply.buffers) this.#pool.give(buffer);
        return;
      case 'room':
        this.#diskLevel = reply.room;
        return;
      case 'failed':
        this.#fail(new StoreError(reply.code, reply.message, reply));
        return;
      case 'broken':
        this.#fail(new InvariantError(reply.message));
        return;
      case 'closed':
        this.#closing?.();
        return;
      default:
        unreachable(reply);
    }
  }

  #contents({ hardState, base, damage }: Extract<LogReply, { kind: 'opened' }>): LogContents {
    if (damage === undefined) return { hardState, base, entries: this.#entries };
    const count = damage.first - base.index - 1;
    const beyond = this.#entries.slice(count);
    return { hardState, base, entries: this.#entries.slice(0, count), damage: { ...damage, beyond } };
  }

  #takeEntries(body: Uint8Array): void {
    for (const record of decodeRecords(body)) {
      assert(record.kind === 'entry', 'an opened log hands over entries');
      this.#entries.push({ ...record.entry, data: record.entry.data.slice() });
    }
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#opening?.reject(error);
    this.#opening = undefined;
    this.#purging?.reject(error);
    for (const { reject } of this.#writes.splice(0)) reject(error);
  }
}
