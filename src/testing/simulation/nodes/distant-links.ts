import type { Message } from '../../../core/raft/message.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import { messageSize } from '../../../wire/peer-codec.ts';
import type { EventQueue } from '../event-queue.ts';

/** One direction between two nodes. */
interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly roundTripUs: number;
  /** The link's rate, as a multiple of the lowest rate. */
  readonly speed: number;
  /** The current connection: when it will have sent its queue, and when it was closed. */
  connection: { freeUs: number; closedUs: number };
}

/** Like a real node, a sender drops messages while its queue is too long. */
const QUEUE_MAX_US = 20_000_000;
/** Interval at which a receiver notices further bytes of a message. */
const PART_US = 50_000;

/** Links with distance and bandwidth: each has its own round trip and rate, and a message waits behind earlier bytes. */
export class DistantLinks {
  readonly #roundTripMaxUs: number;
  readonly #events: EventQueue;
  readonly #random: Random;
  readonly #links = new Map<string, Link>();

  constructor(roundTripMaxUs: number, events: EventQueue, random: Random) {
    this.#roundTripMaxUs = roundTripMaxUs;
    this.#events = events;
    this.#random = random;
  }

  roundTripUs(from: NodeId, to: NodeId): number {
    return this.#link(from, to).roundTripUs;
  }

  /** The longest round trip among the links that have been used. */
  get longestRoundTripUs(): number {
    return Math.max(...Array.from(this.#links.values(), ({ roundTripUs }) => roundTripUs));
  }

  /** The longest time for which a message between these nodes would now wait behind earlier ones. */
  queuedUs(ids: readonly NodeId[]): number {
    const links = [...this.#links.values()].filter(({ from, to }) => ids.includes(from) && ids.includes(to));
    return Math.max(0, ...links.map(({ connection }) => connection.freeUs - this.#events.nowUs));
  }

  /** Queues a message. Calls `onPart` repeatedly while its bytes arrive, and `onEnd` after the last one. */
  transmit(message: Message, bytesPerSecondMin: number, onPart: () => void, onEnd: () => void): void {
    const { nowUs } = this.#events;
    const { connection, speed, roundTripUs } = this.#link(message.from, message.to);
    const startUs = Math.max(nowUs, connection.freeUs);
    if (startUs - nowUs > QUEUE_MAX_US) return;
    connection.freeUs = startUs + Math.ceil((1e6 * messageSize(message)) / (speed * bytesPerSecondMin));
    const arrive = (sentUs: number, run: () => void): void =>
      this.#events.after(sentUs - nowUs + roundTripUs / 2, () => {
        if (sentUs <= connection.closedUs) run();
      });
    for (let sentUs = startUs + PART_US; sentUs < connection.freeUs; sentUs += PART_US)
      arrive(sentUs, onPart);
    arrive(connection.freeUs, onEnd);
  }

  /** Closes the connections from and to a node. Bytes that are still queued are lost. */
  disconnect(id: NodeId): void {
    for (const link of this.#links.values()) {
      if (link.from !== id && link.to !== id) continue;
      link.connection.closedUs = this.#events.nowUs;
      link.connection = { freeUs: 0, closedUs: Infinity };
    }
  }

  #link(from: NodeId, to: NodeId): Link {
    const key = `${from}>${to}`;
    const link = this.#links.get(key) ?? {
      from,
      to,
      roundTripUs:
        this.#links.get(`${to}>${from}`)?.roundTripUs ?? this.#random.integer(1, this.#roundTripMaxUs),
      speed: this.#random.pick([1, 1, 2, 4]),
      connection: { freeUs: 0, closedUs: Infinity },
    };
    this.#links.set(key, link);
    return link;
  }
}
