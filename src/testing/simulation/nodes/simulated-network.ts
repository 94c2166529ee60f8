import type { Message } from '../../../core/raft/message.ts';
import type { PeerLinkEvent, PeerMessage } from '../../../core/replica/shared/input.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import { msgpackCodec } from '../../../lib/codec/msgpack-codec.ts';
import { decodePeerFrames, encodePeerFrames } from '../../../wire/peer-codec.ts';
import type { EventQueue } from '../event-queue.ts';
import { withDamage } from '../faults/snapshot-damage.ts';
import type { Coverage } from '../reports/coverage.ts';
import { type NetworkSwarm, RELIABLE_NETWORK } from '../swarm.ts';
import { DistantLinks } from './distant-links.ts';

const LARGE: ReadonlySet<Message['kind']> = new Set(['snapshot-request', 'snapshot-response']);

/** The links between nodes. They drop, duplicate, delay and reorder messages, and can be cut in one or both directions. */
export class SimulatedNetwork {
  #settings: NetworkSwarm;
  readonly #events: EventQueue;
  readonly #random: Random;
  readonly #coverage: Coverage;
  readonly #give: (to: NodeId, input: PeerMessage | PeerLinkEvent) => void;
  /** Undefined if the links have no distance. */
  readonly distant: DistantLinks | undefined;
  /**
   * Called with each sent message and its arrival time. The callback returns a function, which is called on arrival
   * and decides whether and when to deliver the message.
   */
  onFlight: ((message: Message, arrivesUs: number) => (deliver: () => void) => void) | undefined;
  /** Called with each message that a link drops. */
  onLoss: ((message: Message) => void) | undefined;
  /** For each node with slow links, the time in µs that they add in each direction. */
  readonly slowLinksUs: Map<NodeId, number> = new Map();
  /** Number of partitions that cut each link now. */
  readonly #cut = new Map<number, number>();
  readonly #lastArrivalUs = new Map<number, number>();

  constructor(
    settings: NetworkSwarm,
    events: EventQueue,
    random: Random,
    coverage: Coverage,
    give: (to: NodeId, input: PeerMessage | PeerLinkEvent) => void,
  ) {
    this.#settings = settings;
    this.#events = events;
    this.#random = random;
    this.#coverage = coverage;
    this.#give = give;
    const { roundTripMaxUs } = settings;
    this.distant =
      roundTripMaxUs === undefined ? undefined : new DistantLinks(roundTripMaxUs, events, random);
  }

  send(message: Message): void {
    const { from, to } = message;
    if (this.isCut(from, to)) {
      this.#coverage.count('message cut off by a partition');
      this.onLoss?.(message);
      return;
    }
    const { duplicateChance } = this.#settings;
    const dropChance = this.#dropChance(message);
    if (dropChance > 0 && this.#random.chance(dropChance)) {
      this.#coverage.count('message dropped');
      this.onLoss?.(message);
      return;
    }
    this.#schedule(this.#damaged(message));
    if (duplicateChance > 0 && this.#random.chance(duplicateChance)) {
      this.#coverage.count('message doubled');
      this.#schedule(message);
    }
  }

  #dropChance(message: Message): number {
    const { dropChance, largeDropChance } = this.#settings;
    if (largeDropChance === 0) return dropChance;
    const isLarge = LARGE.has(message.kind) || ('entries' in message && message.entries.length > 0);
    return isLarge ? largeDropChance : dropChance;
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cut.size > 0 && this.#cut.has(link(from, to));
  }

  get cuts(): number {
    return this.#cut.size;
  }

  /** Cuts one direction of a link. To restore the link, call `join` once for each call of `cut`. */
  cut(from: NodeId, to: NodeId): void {
    const key = link(from, to);
    this.#cut.set(key, (this.#cut.get(key) ?? 0) + 1);
    if (this.#settings.resetsConnections === true) this.reset(from, to, () => !this.isCut(from, to));
  }

  join(from: NodeId, to: NodeId): void {
    const key = link(from, to);
    const left = (this.#cut.get(key) ?? 0) - 1;
    if (left > 0) this.#cut.set(key, left);
    else this.#cut.delete(key);
  }

  roundTripUs(from: NodeId, to: NodeId): number {
    return (
      (this.distant?.roundTripUs(from, to) ?? 2 * this.#settings.latencyMaxUs) + 2 * this.#addedUs(from, to)
    );
  }

  #addedUs(from: NodeId, to: NodeId): number {
    return Math.max(this.slowLinksUs.get(from) ?? 0, this.slowLinksUs.get(to) ?? 0);
  }

  /** Resets the connection from a node to its peer. The node dials again, which fails unless `accepts` returns true. */
  reset(id: NodeId, peer: NodeId, accepts: () => boolean): void {
    const roundTripUs = this.roundTripUs(id, peer);
    this.#events.after(roundTripUs / 2, () => this.#give(id, { kind: 'peer-lost', peer }));
    this.#events.after(1.5 * roundTripUs, () => {
      if (!accepts()) this.#give(id, { kind: 'peer-unreachable', peer });
    });
  }

  /** Changes how the links treat messages that are sent from now on. */
  change(settings: Partial<NetworkSwarm>): void {
    this.#settings = { ...this.#settings, ...settings };
  }

  /** Restores all links. From now on, no message is dropped, duplicated, delayed or throttled. */
  calm(): void {
    this.#cut.clear();
    this.slowLinksUs.clear();
    this.change(RELIABLE_NETWORK);
  }

  /** Returns the message, sometimes with one flipped bit in a snapshot's records, as if no checksum had caught it. */
  #damaged(message: Message): Message {
    const { damageChance } = this.#settings;
    if (message.kind !== 'snapshot-request' || damageChance === 0 || !this.#random.chance(damageChance)) {
      return message;
    }
    const data = withDamage(msgpackCodec, message.data, this.#random);
    if (data === undefined) return message;
    this.#coverage.count('snapshot chunk damaged');
    return { ...message, data };
  }

  #schedule(message: Message): void {
    const { latencyMinUs, latencyMaxUs, bytesPerSecondMin = Infinity } = this.#settings;
    if (this.distant === undefined)
      return this.#deliverAfter(message, this.#random.integer(latencyMinUs, latencyMaxUs));
    const onPart = (): void => this.#give(message.to, { kind: 'peer-sending', peer: message.from });
    this.distant.transmit(message, bytesPerSecondMin, onPart, () => this.#deliverAfter(message, 0));
  }

  #deliver(message: Message): void {
    this.#give(message.to, { kind: 'message', message });
  }

  #deliverAfter(message: Message, latencyUs: number): void {
    const { tailChance, tailMaxUs, inOrder } = this.#settings;
    let delayUs = latencyUs + this.#addedUs(message.from, message.to);
    if (tailChance > 0 && this.#random.chance(tailChance)) {
      this.#coverage.count('message delayed');
      delayUs += this.#random.integer(0, tailMaxUs);
    }
    if (inOrder) delayUs = this.#afterLast(message, delayUs);
    if (!this.#settings.encodes) {
      const deliver = (): void => this.#deliver(message);
      const arrive = this.onFlight?.(message, this.#events.nowUs + delayUs);
      this.#events.after(delayUs, arrive === undefined ? deliver : () => arrive(deliver));
      return;
    }
    const bytes = encodePeerFrames([{ kind: 'peer-messages', messages: [message] }]);
    const corrupts = this.#settings.corruptChance > 0 && this.#random.chance(this.#settings.corruptChance);
    const arriving = corrupts ? this.#corrupted(bytes) : bytes;
    this.#events.after(delayUs, () => this.#receive(arriving));
  }

  /** Decodes and delivers received bytes. As on a real peer link, if decoding fails, none of their messages is delivered. */
  #receive(bytes: Uint8Array): void {
    let frames;
    try {
      frames = decodePeerFrames(bytes);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#coverage.count('corrupted message refused');
      return;
    }
    for (const frame of frames) {
      if (frame.kind !== 'peer-messages') continue;
      for (const message of frame.messages) this.#deliver(message);
    }
  }

  /** Returns the bytes with some bits flipped, or truncated. */
  #corrupted(bytes: Uint8Array): Uint8Array {
    this.#coverage.count('message corrupted');
    if (this.#random.chance(0.3)) return bytes.subarray(0, this.#random.integer(0, bytes.length - 1));
    const copy = bytes.slice();
    const first = this.#random.integer(0, 8 * copy.length - 1);
    // Flips at most three adjacent bits, because the checksum is guaranteed to detect such an error.
    const end = first + this.#random.integer(1, 3);
    for (let bit = first; bit < end; bit++) {
      const at = bit >> 3;
      copy[at] = (copy[at] ?? 0) ^ (1 << (bit & 7));
    }
    return copy;
  }

  #afterLast({ from, to }: Message, delayUs: number): number {
    const { nowUs } = this.#events;
    const arrivalUs = Math.max(nowUs + delayUs, this.#lastArrivalUs.get(link(from, to)) ?? 0);
    this.#lastArrivalUs.set(link(from, to), arrivalUs);
    return arrivalUs - nowUs;
  }
}

function link(from: NodeId, to: NodeId): number {
  return from * 1024 + to;
}
