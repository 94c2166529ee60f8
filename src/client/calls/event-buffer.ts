import { Queue } from '../../lib/base/queue.ts';

/** The events of one batch. Other watches may share the same array. */
interface BufferPart<Event> {
  readonly events: readonly Event[];
  /** Position of the next event to read. */
  at: number;
  readonly bytes: number;
}

/** Buffers the unread events of a watch. They stay in their batches, which are shared with other watches. */
export class EventBuffer<Event> {
  readonly #parts = new Queue<BufferPart<Event>>();
  #length = 0;
  #bytes = 0;

  get length(): number {
    return this.#length;
  }

  /** Total size in bytes of the batches that contain unread events. */
  get bytes(): number {
    return this.#bytes;
  }

  /** @param from - position of the first event to read */
  push(events: readonly Event[], from: number, bytes: number): void {
    if (from >= events.length) return;
    this.#parts.push({ events, at: from, bytes });
    this.#length += events.length - from;
    this.#bytes += bytes;
  }

  shift(): Event | undefined {
    const part = this.#parts.peek();
    if (part === undefined) return undefined;
    const event = part.events[part.at++];
    this.#length--;
    if (part.at === part.events.length) {
      this.#parts.shift();
      this.#bytes -= part.bytes;
    }
    return event;
  }

  /** Removes and returns all events. */
  drain(): readonly Event[] {
    const events = this.#parts.drain().flatMap((part) => part.events.slice(part.at));
    this.clear();
    return events;
  }

  clear(): void {
    this.#parts.drain();
    this.#length = 0;
    this.#bytes = 0;
  }
}
