/** The log's dedicated thread. It avoids libuv's thread pool, so state writes and password hashes cannot delay it. */

import { randomInt } from 'node:crypto';
import { type MessagePort, parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import type { Entry } from '../../../core/raft/entry.ts';
import type { DiskCapacity } from '../../../core/replica/shared/input.ts';
import { present } from '../../../lib/base/assert.ts';
import { POOLED_BYTES_MIN } from '../../../lib/base/buffer-pool.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { PreallocatedFiles } from '../log-storage.ts';
import { FileTimes } from './file-times.ts';
import type { LogReply, LogRequest, LogWorkerData } from './log-messages.ts';
import { encodeRecords, shortensLog } from './log-records.ts';
import { nodeFileSystem } from './node-file-system.ts';
import { SALT_LIMIT } from './segment-header.ts';
import { SegmentedLog } from './segmented-log.ts';
import { WriteReceiver } from './shared-writes.ts';

const ENTRIES_MESSAGE_BYTES = 1024 * 1024;
/** Delay in ms before retrying after a full disk, while writes are waiting. */
const WRITE_RETRY_MS = 100;
/** Delay in ms before retrying preallocation after a full disk, while no write is waiting. */
const PREALLOCATION_RETRY_MS = 1_000;

class LogWorker {
  readonly #port: MessagePort;
  readonly #frameBytesMax: number;
  readonly #log: SegmentedLog;
  readonly #fileTimes: FileTimes = new FileTimes(nodeFileSystem);
  readonly #receiver: WriteReceiver;
  /** Requests that arrived as messages and are not in `#waiting` yet. */
  readonly #messages: LogRequest[] = [];
  /** Pending requests, in order. */
  #waiting: LogRequest[] = [];
  #lastWrite = 0;
  #phase: 'starting' | 'open' | 'failed' | 'closed' = 'starting';
  #diskLevel: DiskCapacity = 'ample';
  /** Whether the first pending write is blocked by a full disk. */
  #isStuck = false;
  #preallocation: PreallocatedFiles = 'many';

  constructor(port: MessagePort, data: LogWorkerData) {
    this.#port = port;
    this.#frameBytesMax = data.frameBytesMax;
    this.#receiver = new WriteReceiver(data.memory);
    this.#log = new SegmentedLog({
      directory: data.directory,
      fileSystem: this.#fileTimes.fileSystem,
      segmentBytes: data.segmentBytes,
      usedSegmentsMax: data.usedSegmentsMax,
      generateSalt: () => randomInt(1, SALT_LIMIT - 1),
      create: data.create,
    });
  }

  /** Runs until the log is closed. Blocks while idle, so this thread never runs its event loop. */
  run(): void {
    for (;;) {
      const { requestCount } = this.#receiver;
      this.#processRequests();
      if (this.#phase === 'closed') return;
      // New requests have priority. Background maintenance runs next, one short step at a time.
      if (requestCount !== this.#receiver.requestCount || this.#maintain()) continue;
      const hasRequest = this.#receiver.wait(requestCount, this.#idleTimeoutMs());
      if (!hasRequest) this.#log.tryAgain();
    }
  }

  /** Processes all pending requests. Combines pending writes into as few frames as possible (group commit). */
  #processRequests(): void {
    this.#receive();
    while (this.#waiting.length > 0) {
      try {
        if (!this.#next()) return;
      } catch (error) {
        this.#waiting = this.#waiting.filter(({ kind }) => kind !== 'write');
        this.#fail(error);
      }
      this.#receive();
    }
  }

  #receive(): void {
    for (let at = receiveMessageOnPort(this.#port); at !== undefined; at = receiveMessageOnPort(this.#port)) {
      const request = at.message as LogRequest;
      if (request.kind === 'keep') this.#setPreallocation(request.spares);
      else this.#messages.push(request);
    }
    for (let next = this.#take(); next !== undefined; next = this.#take()) this.#waiting.push(next);
  }

  /**
   * Returns the next request in order, from shared memory or from the messages. When a message has arrived, all earlier
   * shared-memory requests are already visible.
   */
  #take(): LogRequest | undefined {
    const id = this.#lastWrite + 1;
    const shared = this.#receiver.take(id);
    if (shared !== undefined) {
      this.#lastWrite = id;
      return { kind: 'write', ...shared };
    }
    const message = this.#messages[0];
    if (message?.kind === 'write') {
      if (message.id !== id) return undefined;
      this.#lastWrite = id;
    }
    return this.#messages.shift();
  }

  /** Processes the first pending request. Returns false if it must wait for free disk space. */
  #next(): boolean {
    const request = present(this.#waiting[0], 'a request waits');
    if (request.kind === 'write') return this.#write();
    this.#waiting.shift();
    if (request.kind === 'open') this.#open();
    else if (request.kind === 'purge') this.#purge(request.index);
    else this.#close();
    return true;
  }

  #purge(index: Index): void {
    this.#adopt();
    const progress = this.#log.purge(index);
    this.#log.seal();
    this.#receiver.publishPosition(this.#log.position);
    this.#post({ kind: 'purged', ...progress });
  }

  #write(): boolean {
    const bodies: Uint8Array[] = [];
    const checksums: (number | undefined)[] = [];
    let bytes = 0;
    let id = 0;
    for (const request of this.#waiting) {
      if (request.kind !== 'write') break;
      if (bodies.length > 0 && bytes + request.body.length > this.#frameBytesMax) break;
      bodies.push(request.body);
      checksums.push(request.crc);
      bytes += request.body.length;
      id = request.id;
    }
    this.#adopt();
    this.#fileTimes.take();
    // When the disk is full, only a pending write can compact the log, so check whether one will.
    const willShorten = this.#isStuck && this.#waiting.some(isShortening);
    const outcome = this.#log.append(bodies, checksums, { willShorten });
    const times = this.#fileTimes.take();
    this.#isStuck = outcome === 'full';
    this.#reportDiskLevel();
    if (outcome === 'full') return this.#handleFullDisk();
    this.#waiting.splice(0, bodies.length);
    this.#receive();
    // If no frame follows to prove that this one is durable, record that in the seal file.
    if (this.#waiting.length === 0) this.#log.seal();
    this.#receiver.publishPosition(this.#log.position);
    this.#receiver.durableUpTo(id, times);
    this.#return(bodies);
    if (this.#log.isBehind) this.#log.maintain();
    return true;
  }

  /** Advances the log's position past any frames that the node's thread wrote while this thread was idle. */
  #adopt(): void {
    const cursor = this.#receiver.positionAfter(this.#log.position.sequence);
    if (cursor !== undefined) this.#log.adopt(cursor);
  }

  #return(bodies: readonly Uint8Array[]): void {
    const buffers = bodies
      .map(({ buffer }) => buffer)
      .filter((buffer): buffer is ArrayBuffer => buffer instanceof ArrayBuffer)
      .filter(({ byteLength }) => byteLength >= POOLED_BYTES_MIN);
    if (buffers.length > 0) this.#post({ kind: 'returned', buffers }, buffers);
  }

  /**
   * Returns false so that the write waits for free space. Throws if a close is pending, since closing must not wait for
   * space.
   */
  #handleFullDisk(): false {
    if (!this.#waiting.some(({ kind }) => kind === 'close')) return false;
    throw new StoreError('DISK_FULL', 'the log was closed while the disk was full', {
      outcome: 'unknown',
    });
  }

  #reportDiskLevel(): void {
    const diskLevel = this.#isStuck ? 'full' : this.#log.diskLevel;
    if (diskLevel === this.#diskLevel) return;
    this.#diskLevel = diskLevel;
    this.#post({ kind: 'room', room: diskLevel });
  }

  #setPreallocation(spares: PreallocatedFiles): void {
    this.#preallocation = spares;
    if (this.#phase !== 'open') return;
    try {
      this.#log.setPreallocation(spares);
    } catch (error) {
      this.#fail(error);
    }
  }

  #open(): void {
    const { hardState, base, entries, damage } = this.#log.open();
    this.#phase = 'open';
    this.#setPreallocation(this.#preallocation);
    this.#receiver.publishPosition(this.#log.position);
    this.#postAll(entries);
    if (damage === undefined) return this.#post({ kind: 'opened', hardState, base, damage });
    const { beyond, ...where } = damage;
    this.#postAll(beyond);
    return this.#post({ kind: 'opened', hardState, base, damage: where });
  }

  /** Sends entries in batches of about `ENTRIES_MESSAGE_BYTES`. */
  #postAll(entries: readonly Entry[]): void {
    let some: Entry[] = [];
    let bytes = 0;
    for (const entry of entries) {
      some.push(entry);
      bytes += entry.data.length;
      if (bytes < ENTRIES_MESSAGE_BYTES) continue;
      this.#postEntries(some);
      some = [];
      bytes = 0;
    }
    this.#postEntries(some);
  }

  #postEntries(entries: readonly Entry[]): void {
    const body = encodeRecords({ id: 0, entries });
    this.#post({ kind: 'entries', body }, [body.buffer]);
  }

  #close(): void {
    try {
      this.#log.close();
    } catch (error) {
      this.#fail(error);
    }
    this.#phase = 'closed';
    this.#post({ kind: 'closed' });
    this.#port.close();
    // Requests that are still pending are dropped.
    this.#waiting = [];
  }

  /** Runs one step of background maintenance. Returns whether there was anything to do. */
  #maintain(): boolean {
    if (this.#phase !== 'open') return false;
    try {
      if (this.#log.maintain()) return true;
      this.#reportDiskLevel();
    } catch (error) {
      this.#fail(error);
    }
    return false;
  }

  /**
   * Returns how long to wait for a request: forever, unless the disk is full and a write or preallocation must be retried.
   */
  #idleTimeoutMs(): number {
    if (this.#phase !== 'open') return Infinity;
    if (this.#waiting.length > 0) return WRITE_RETRY_MS;
    return this.#log.diskLevel === 'ample' ? Infinity : PREALLOCATION_RETRY_MS;
  }

  #fail(error: unknown): void {
    if (this.#phase === 'failed') return;
    this.#phase = 'failed';
    if (error instanceof StoreError) {
      const { code, outcome, message, advice } = error;
      this.#post({ kind: 'failed', code, outcome, message, advice });
    } else {
      this.#post({ kind: 'broken', message: errorMessage(error) });
    }
  }

  #post(reply: LogReply, transfer: ArrayBuffer[] = []): void {
    this.#port.postMessage(reply, transfer);
  }
}

function isShortening(request: LogRequest): boolean {
  return request.kind === 'write' && shortensLog(request.body);
}

const port = present(parentPort ?? undefined, 'the log runs as a worker');
new LogWorker(port, workerData as LogWorkerData).run();
