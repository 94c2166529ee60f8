import type { Output } from '../output.ts';
import type { FloodGuard } from './flood-guard.ts';
import { FLAG, FRAME, FRAME_BYTES, frameHead } from './frames.ts';
import { Http2Error, HTTP2_ERROR_CODE } from './http2-error.ts';

/** Initial flow-control window of each stream and of the connection (RFC 9113, section 6.9.2). */
export const INITIAL_WINDOW_BYTES = 65_535;
const WINDOW_BYTES_MAX = 0x7f_ff_ff_ff;
const NOTHING = new Uint8Array(0);

/** The outgoing body of one stream. */
export interface Sender {
  readonly id: number;
  /**
   * Send window: bytes that the peer still accepts on this stream. Can become negative when the peer lowers its initial
   * window size.
   */
  window: number;
  /** Chunks that are queued until they can be sent. */
  readonly chunks: Uint8Array[];
  /** Whether the stream ends after `chunks`. */
  isEnding: boolean;
  /** Whether the sender is paused until `onDrain`. */
  isPausing: boolean;
  /** Called when all of `chunks` has been sent. */
  onSent(): void;
  onDrain(): void;
}

/** Sends the bodies of a connection's streams round-robin, one frame at a time, within the flow-control windows. */
export class SendQueue {
  readonly #output: Output;
  readonly #guard: FloodGuard;
  /** Senders that have queued chunks and an open send window, in round-robin order. */
  readonly #ready = new Set<Sender>();
  /** Senders that are paused only because the output buffer is full. */
  readonly #pausing = new Set<Sender>();
  #window = INITIAL_WINDOW_BYTES;

  constructor(output: Output, guard: FloodGuard) {
    this.#output = output;
    this.#guard = guard;
  }

  /** Sends the bytes now, or queues a copy until they can be sent. Returns false if the sender should pause. */
  send(sender: Sender, bytes: Uint8Array, isEnd: boolean): boolean {
    sender.isEnding = isEnd;
    const rest = sender.chunks.length === 0 ? this.#sendNow(sender, bytes) : bytes;
    if (rest !== undefined) {
      if (rest.length > 0) sender.chunks.push(Uint8Array.from(rest));
      if (sender.window > 0) this.#ready.add(sender);
    } else if (isEnd || !this.#output.isFull) return true;
    else this.#pausing.add(sender);
    sender.isPausing = !isEnd;
    return false;
  }

  /** Discards a stream's queued chunks. */
  drop(sender: Sender): void {
    sender.chunks.length = 0;
    this.#ready.delete(sender);
    this.#pausing.delete(sender);
  }

  /** Adds to a stream's send window, or shrinks it if `bytes` is negative. Returns false if the window overflows. */
  widen(sender: Sender, bytes: number): boolean {
    sender.window += bytes;
    if (sender.chunks.length > 0 && sender.window > 0) this.#ready.add(sender);
    return sender.window <= WINDOW_BYTES_MAX;
  }

  /** Adds to the connection's send window. */
  widenAll(bytes: number): void {
    this.#window += bytes;
    if (this.#window > WINDOW_BYTES_MAX)
      throw new Http2Error(HTTP2_ERROR_CODE.flowControl, 'the window is too large');
  }

  /** Sends queued chunks, as far as the windows and the output buffer allow. */
  resume(): void {
    for (const sender of this.#ready) {
      if (this.#window <= 0 || this.#output.isFull) break;
      this.#ready.delete(sender);
      this.#sendNextFrame(sender);
    }
    for (const sender of this.#pausing) {
      if (this.#output.isFull) break;
      this.#pausing.delete(sender);
      sender.isPausing = false;
      sender.onDrain();
    }
  }

  /** Returns the bytes that must be queued, or undefined if all were sent. */
  #sendNow(sender: Sender, bytes: Uint8Array): Uint8Array | undefined {
    if (bytes.length === 0) {
      if (sender.isEnding) this.#write(sender, NOTHING, true);
      return undefined;
    }
    let rest = bytes;
    while (this.#ready.size === 0 && !this.#output.isFull) {
      const length = this.#sendableBytes(sender, rest);
      if (length === 0) break;
      const isAll = length === rest.length;
      this.#write(sender, isAll ? rest : rest.subarray(0, length), isAll && sender.isEnding);
      if (isAll) return undefined;
      rest = rest.subarray(length);
    }
    return rest;
  }

  #sendNextFrame(sender: Sender): void {
    const { chunks } = sender;
    const chunk = chunks[0] ?? NOTHING;
    const length = this.#sendableBytes(sender, chunk);
    if (length === chunk.length) chunks.shift();
    else chunks[0] = chunk.subarray(length);
    const isAll = chunks.length === 0;
    this.#write(sender, chunk.subarray(0, length), isAll && sender.isEnding);
    if (isAll) {
      if (sender.isPausing) this.#pausing.add(sender);
      sender.onSent();
    } else if (sender.window > 0) this.#ready.add(sender);
  }

  #sendableBytes(sender: Sender, bytes: Uint8Array): number {
    return Math.max(0, Math.min(bytes.length, FRAME_BYTES, this.#window, sender.window));
  }

  #write(sender: Sender, bytes: Uint8Array, isEnd: boolean): void {
    sender.window -= bytes.length;
    this.#window -= bytes.length;
    this.#guard.noteProgress();
    this.#output.add(frameHead(FRAME.data, isEnd ? FLAG.end : 0, sender.id, bytes.length));
    if (bytes.length > 0) this.#output.addBytes(bytes);
  }
}
