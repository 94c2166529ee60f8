import type { StoreEvent } from '../../core/machine/framework/command.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { Queue } from '../../lib/base/queue.ts';
import type { EventBatch } from './event-batch.ts';

/** The events of one batch, which consists of whole revisions. Other watches may share the same array. */
interface BufferPart<Event> {
  readonly events: readonly Event[];
  /** The same events as the store has sent them, which have their revisions. */
  readonly sources: readonly Pick<StoreEvent, 'revision'>[];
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
  push(events: readonly Event[], from: number, batch: Pick<EventBatch, 'events' | 'bytes'>): void {
    if (from >= events.length) return;
    const { events: sources, bytes } = batch;
    this.#parts.push({ events, sources, at: from, bytes });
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

  /** Drops all events but the rest of a revision that is partly read. Returns the first dropped revision, if any. */
  dropUnreadRevisions(): Revision | undefined {
    const [first, second] = this.#parts.drain();
    this.clear();
    if (first === undefined) return undefined;
    const { events, sources, at, bytes } = first;
    const begun = sources[at - 1]?.revision;
    let end = at;
    while (end < sources.length && sources[end]?.revision === begun) end++;
    if (end > at) {
      this.#parts.push({ events: events.slice(0, end), sources: sources.slice(0, end), at, bytes });
      this.#length = end - at;
      this.#bytes = bytes;
    }
    return (sources[end] ?? second?.sources[second.at])?.revision;
  }

  clear(): void {
    this.#parts.drain();
    this.#length = 0;
    this.#bytes = 0;
  }
}
