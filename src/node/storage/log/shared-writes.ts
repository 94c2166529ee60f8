/**
 * Shared memory between the node's thread and the log's thread. Writes go to the log's thread, and progress reports
 * come back.
 *
 * A message between threads takes about 50 µs of CPU time in each direction when messages come one at a time. That is
 * several times what a write itself takes. Updating a shared number and waking the waiting thread takes a tenth of a
 * message's time.
 *
 * Each word has a single writer. A thread that sees a new number (`Atomics.load`) also sees everything that the other
 * thread wrote before storing the number (`Atomics.store`).
 */

import { assert } from '../../../lib/base/assert.ts';
import {
  type FrameCursor,
  CURSOR_BYTES,
  readFrameCursor,
  sequenceAt,
  writeFrameCursor,
} from './frame-cursor.ts';
import type { LogWriteTimes } from './log-messages.ts';

/**
 * Maximum size of a write body in shared memory. Longer bodies are sent as messages, where a transfer is cheaper than a
 * copy.
 */
export const SHARED_BODY_BYTES_MAX: number = 64 * 1024;
const BODIES_BYTES = 1024 * 1024;
/** Maximum number of pending writes in the shared memory. */
const SLOTS = 64;
/** Maximum number of frames whose write and sync durations are retained until the sender collects them. */
const TIMES = 64;

/**
 * Indexes of words, each on a separate CPU cache line. `REQUESTS` counts all requests, `SHARED` the writes in this memory,
 * `FRAMES` the frames written. `DURABLE` is the number of the last durable write.
 */
const REQUESTS = 0;
const SHARED = 16;
const DURABLE = 32;
const FRAMES = 48;
const SLOTS_AT = 64;
/** Words of a slot: number of the write, offset and length of its body, whether its checksum is known, the checksum. */
const SLOT = { id: 0, at: 1, bytes: 2, hasCrc: 3, crc: 4, words: 5 } as const;
const WORDS = SLOTS_AT + SLOTS * SLOT.words;
const TIMES_AT: number = 4 * WORDS;
const CURSOR_AT: number = TIMES_AT + 2 * TIMES * 8;
const BODIES_AT: number = Math.ceil((CURSOR_AT + CURSOR_BYTES) / 8) * 8;
const ALIGNMENT = 8;

export interface SharedWrite {
  readonly id: number;
  /** The encoded records, in shared memory. They do not change until the write is durable. */
  readonly body: Uint8Array<SharedArrayBuffer>;
  readonly crc: number | undefined;
}

interface Views {
  readonly words: Int32Array<SharedArrayBuffer>;
  readonly times: Float64Array<SharedArrayBuffer>;
  /** Write position of the next frame. Owned by the sender while no write is pending, and by the receiver otherwise. */
  readonly cursor: DataView;
}

function viewsOf(memory: SharedArrayBuffer): Views {
  return {
    words: new Int32Array(memory, 0, WORDS),
    times: new Float64Array(memory, TIMES_AT, 2 * TIMES),
    cursor: new DataView(memory, CURSOR_AT, CURSOR_BYTES),
  };
}

/** The side that requests writes. Writes are numbered 1, 2, 3, …, including those that are sent as messages. */
export class WriteSender {
  readonly memory: SharedArrayBuffer = new SharedArrayBuffer(BODIES_AT + BODIES_BYTES);
  readonly #views: Views = viewsOf(this.memory);
  /** Pending writes, oldest first, with the offsets of their bodies. */
  readonly #sent: { readonly id: number; readonly at: number }[] = [];
  /** Offset for the next body. */
  #end = 0;
  #durableUpTo = 0;
  #frames = 0;
  #listens = false;

  /** Returns memory for the next write's body, valid until it is sent. Undefined if the write must be sent as a message. */
  allocate(bytes: number): Uint8Array<SharedArrayBuffer> | undefined {
    if (bytes > SHARED_BODY_BYTES_MAX || this.#sent.length === SLOTS) return undefined;
    const at = this.#findFreeOffset(bytes);
    return at === undefined ? undefined : new Uint8Array(this.memory, BODIES_AT + at, bytes);
  }

  /**
   * Sends a write through the shared memory.
   *
   * @param body - the memory from `allocate`, filled in
   */
  send(id: number, body: Uint8Array<SharedArrayBuffer>, crc: number | undefined): void {
    const { words } = this.#views;
    const at = body.byteOffset - BODIES_AT;
    const count = Atomics.load(words, SHARED);
    const slot = slotAt(count);
    words[slot + SLOT.id] = id;
    words[slot + SLOT.at] = at;
    words[slot + SLOT.bytes] = body.length;
    words[slot + SLOT.hasCrc] = crc === undefined ? 0 : 1;
    words[slot + SLOT.crc] = crc ?? 0;
    this.#sent.push({ id, at });
    this.#end = at + Math.ceil(body.length / ALIGNMENT) * ALIGNMENT;
    Atomics.store(words, SHARED, (count + 1) | 0);
    this.notify();
  }

  /** Wakes the receiver. Call it for every new request, whether in shared memory or sent as a message. */
  notify(): void {
    const { words } = this.#views;
    Atomics.add(words, REQUESTS, 1);
    Atomics.notify(words, REQUESTS);
  }

  /** Number of the last durable write. All writes before it are durable too. */
  get durableUpTo(): number {
    // The word contains only the low 32 bits of the number.
    const durableUpTo =
      this.#durableUpTo + ((Atomics.load(this.#views.words, DURABLE) - this.#durableUpTo) | 0);
    if (durableUpTo === this.#durableUpTo) return durableUpTo;
    this.#durableUpTo = durableUpTo;
    const left = this.#sent.findIndex(({ id }) => id > durableUpTo);
    this.#sent.splice(0, left < 0 ? this.#sent.length : left);
    return durableUpTo;
  }

  /** Write position of the next frame. Read it only while all writes that were sent are durable. */
  get position(): FrameCursor {
    return readFrameCursor(this.#views.cursor);
  }

  /**
   * Tells the receiver where to continue, after frames that the sender wrote itself. Set it before sending the next write.
   */
  set position(position: FrameCursor) {
    writeFrameCursor(this.#views.cursor, position);
  }

  /** Returns the write and sync durations of the frames written since the last call, for at most the last `TIMES` frames. */
  takeTimes(): readonly LogWriteTimes[] {
    const { words, times } = this.#views;
    const frames = this.#frames + ((Atomics.load(words, FRAMES) - this.#frames) | 0);
    const taken: LogWriteTimes[] = [];
    for (let frame = Math.max(this.#frames, frames - TIMES); frame < frames; frame++) {
      const at = timesAt(frame);
      taken.push({ writeMs: times[at] ?? 0, syncMs: times[at + 1] ?? 0 });
    }
    this.#frames = frames;
    return taken;
  }

  /** Calls `onDurable` once, as soon as the last durable write is later than the one that `durableUpTo` last returned. */
  listen(onDurable: () => void): void {
    if (this.#listens) return;
    const waiting = Atomics.waitAsync(this.#views.words, DURABLE, this.#durableUpTo | 0);
    this.#listens = true;
    const onWake = (): void => {
      this.#listens = false;
      onDurable();
    };
    if (waiting.async) void waiting.value.then(onWake);
    else queueMicrotask(onWake);
  }

  /** Wakes the waiter of the last `listen` call, whose promise would otherwise stay pending. */
  close(): void {
    Atomics.notify(this.#views.words, DURABLE);
  }

  /** Finds space for this many bytes in the ring buffer, after the newest body or before the oldest. Undefined if full. */
  #findFreeOffset(bytes: number): number | undefined {
    const eldest = this.#sent[0]?.at;
    if (eldest === undefined) return 0;
    if (this.#end > eldest) {
      if (this.#end + bytes <= BODIES_BYTES) return this.#end;
      return bytes < eldest ? 0 : undefined;
    }
    return this.#end + bytes < eldest ? this.#end : undefined;
  }
}

/** The side that performs the writes. Its `wait` blocks the thread. */
export class WriteReceiver {
  readonly #memory: SharedArrayBuffer;
  readonly #views: Views;
  #receivedCount = 0;

  constructor(memory: SharedArrayBuffer) {
    this.#memory = memory;
    this.#views = viewsOf(memory);
  }

  /** A counter that changes with every request. Read it before checking for requests, and pass it to `wait`. */
  get requestCount(): number {
    return Atomics.load(this.#views.words, REQUESTS);
  }

  /** Blocks until a request arrives after `requestCount` was read. Returns false if none arrives within `timeoutMs`. */
  wait(requestCount: number, timeoutMs: number): boolean {
    return Atomics.wait(this.#views.words, REQUESTS, requestCount, timeoutMs) !== 'timed-out';
  }

  /** Returns the write with this number; undefined if it is not in the shared memory. */
  take(id: number): SharedWrite | undefined {
    const { words } = this.#views;
    if (this.#receivedCount === Atomics.load(words, SHARED)) return undefined;
    const slot = slotAt(this.#receivedCount);
    const word = (field: number): number => words[slot + field] ?? 0;
    if (word(SLOT.id) !== (id | 0)) return undefined;
    this.#receivedCount = (this.#receivedCount + 1) | 0;
    const body = new Uint8Array(this.#memory, BODIES_AT + word(SLOT.at), word(SLOT.bytes));
    return { id, body, crc: word(SLOT.hasCrc) === 0 ? undefined : word(SLOT.crc) >>> 0 };
  }

  /**
   * Returns the write position after the frames that the sender wrote itself; undefined if it wrote none, so that frame
   * `sequence` is still next. Call this only after a request has arrived.
   */
  positionAfter(sequence: number): FrameCursor | undefined {
    const { cursor: position } = this.#views;
    return sequenceAt(position) === sequence ? undefined : readFrameCursor(position);
  }

  /** Passes the next frame's write position to the sender. Call it before `durableUpTo` reports the last write. */
  publishPosition(position: FrameCursor): void {
    writeFrameCursor(this.#views.cursor, position);
  }

  /**
   * Reports that every write up to `id` is durable, with the write and sync durations of the frame that contained write
   * `id`.
   */
  durableUpTo(id: number, { writeMs, syncMs }: LogWriteTimes): void {
    const { words, times } = this.#views;
    const frames = Atomics.load(words, FRAMES);
    const at = timesAt(frames);
    times[at] = writeMs;
    times[at + 1] = syncMs;
    Atomics.store(words, FRAMES, (frames + 1) | 0);
    const before = Atomics.load(words, DURABLE);
    assert(((id - before) | 0) > 0, 'writes land in order');
    Atomics.store(words, DURABLE, id | 0);
    Atomics.notify(words, DURABLE);
  }
}

function slotAt(count: number): number {
  return SLOTS_AT + ((count >>> 0) % SLOTS) * SLOT.words;
}

function timesAt(frame: number): number {
  return 2 * ((frame >>> 0) % TIMES);
}
