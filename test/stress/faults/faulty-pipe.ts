import type { Socket } from 'node:net';
import type { Random } from '../../../src/lib/base/random.ts';
import type { LinkFault, LinkFaultCounts } from './link-fault.ts';
import { resetSocket } from './reset-socket.ts';

/** Maximum number of bytes buffered. Further data waits in the sender's socket, as with a slow network. */
const HELD_BYTES_MAX = 256 * 1024;

interface Held {
  /** Bytes to deliver; undefined if the sender has closed the connection. */
  readonly bytes: Buffer | undefined;
  readonly dueMs: number;
  stalled: boolean;
}

export interface FaultyPipeOptions {
  readonly from: Socket;
  readonly to: Socket;
  /** Returns the current faults of the link. Called again for each chunk. */
  readonly fault: () => LinkFault;
  readonly counts: LinkFaultCounts;
  readonly random: Random;
}

/** A throttled link delivers steadily, not in bursts of whole chunks. */
const PARTS_PER_SECOND = 25;

/** One direction of a connection: copies data from one socket to the other, applying the link's faults. */
export class FaultyPipe {
  readonly #options: FaultyPipeOptions;
  readonly #held: Held[] = [];
  #heldBytes = 0;
  #freeMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: FaultyPipeOptions) {
    this.#options = options;
    const { from, to } = options;
    from.on('data', (chunk: Buffer) => this.#take(chunk));
    from.on('close', () => this.#hold(undefined));
    to.on('drain', () => this.pump());
    to.on('close', () => {
      clearTimeout(this.#timer);
      this.#held.length = 0;
    });
  }

  /** Delivers bytes that were read before this pipe existed. */
  begin(bytes: Buffer): void {
    this.#take(bytes);
  }

  /** Delivers the bytes that are due. Must also be called when the faults of the link have changed. */
  pump(): void {
    clearTimeout(this.#timer);
    const { from, to, fault, counts } = this.#options;
    if (to.destroyed) this.#held.length = 0;
    for (let next = this.#held[0]; next !== undefined; next = this.#held[0]) {
      if (fault().stalled === true) {
        if (!next.stalled) counts.stalls++;
        next.stalled = true;
        return;
      }
      const waitMs = Math.max(next.dueMs, this.#freeMs) - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.pump(), waitMs);
        return;
      }
      if (to.writableNeedDrain) return;
      this.#held.shift();
      if (next.bytes === undefined) return void to.destroy();
      this.#heldBytes -= next.bytes.length;
      this.#write(next.bytes);
    }
    if (from.isPaused()) from.resume();
  }

  #take(chunk: Buffer): void {
    const { from, fault, counts, random } = this.#options;
    const { delayMs = 0, jitterMs = 0, resetChance = 0 } = fault();
    if (random.chance(resetChance)) {
      counts.resets++;
      resetSocket(from);
      return;
    }
    const lateMs = delayMs + (jitterMs > 0 ? random.integer(0, Math.round(jitterMs)) : 0);
    if (lateMs > 0) counts.delays++;
    const bytes = damaged(chunk, fault(), counts, random);
    const partBytes = Math.ceil((fault().bytesPerSecond ?? Infinity) / PARTS_PER_SECOND);
    for (let at = 0; at < bytes.length; at += partBytes)
      this.#hold(bytes.subarray(at, at + partBytes), lateMs);
  }

  #hold(bytes: Buffer | undefined, lateMs = 0): void {
    const last = this.#held.at(-1)?.dueMs ?? 0;
    this.#held.push({ bytes, dueMs: Math.max(last, performance.now() + lateMs), stalled: false });
    this.#heldBytes += bytes?.length ?? 0;
    if (this.#heldBytes > HELD_BYTES_MAX) this.#options.from.pause();
    this.pump();
  }

  #write(bytes: Buffer): void {
    const { to, fault, counts } = this.#options;
    const { bytesPerSecond } = fault();
    if (bytesPerSecond !== undefined) {
      counts.throttles++;
      this.#freeMs = performance.now() + (bytes.length / bytesPerSecond) * 1000;
    }
    if (!to.destroyed) to.write(bytes);
  }
}

function damaged(chunk: Buffer, fault: LinkFault, counts: LinkFaultCounts, random: Random): Buffer {
  const { flipChance = 0, truncateChance = 0, dropChance = 0 } = fault;
  if (random.chance(flipChance)) {
    counts.flips++;
    const flipped = Buffer.from(chunk);
    const at = random.integer(0, flipped.length - 1);
    flipped[at] = (flipped[at] ?? 0) ^ (1 << random.integer(0, 7));
    return flipped;
  }
  if (random.chance(truncateChance)) {
    counts.truncations++;
    return chunk.subarray(0, random.integer(0, chunk.length - 1));
  }
  if (random.chance(dropChance)) {
    counts.drops++;
    return chunk.subarray(0, 0);
  }
  return chunk;
}
