import type { Client } from '../../../client/client.ts';
import type { KeyValue, KvEvent } from '../../../client/kv/key-value.ts';
import type { WatchKeys } from '../../../client/machine-client.ts';
import type { TakenEvents, Watch } from '../../../client/watch.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import { keyValueMessage } from '../keys/key-value-message.ts';
import { rangeOf } from '../keys/keys-of.ts';
import type { Draft, Message } from '../messages/messages.ts';

/** The stream through which a watch reaches its caller. */
export interface WatchSink {
  readonly client: Client;
  header(revision: Revision): Message<'ResponseHeader'>;
  /** Resolves when another response may be sent. */
  send(response: Draft<'WatchResponse'>): Promise<void>;
  /** Called whenever a watch has delivered a batch of events, which may have advanced its `reached` revision. */
  onProgress(): void;
}

/** Size in bytes at which watch events are split into another response. Many clients accept at most 4 MiB per response. */
const RESPONSE_BYTES_MAX: number = 1_024 * 1_024;
/** Approximate bytes of an event besides its keys and values. */
const EVENT_BYTES = 64;

/** The events of one response, in order. */
interface EventPart {
  readonly events: readonly KvEvent[];
  /** Whether the next part has more events of the same revision. */
  readonly isFragment: boolean;
}

/** One watch of a stream. It applies backpressure: it consumes events only as fast as its caller reads them. */
export class StreamedWatch {
  readonly id: bigint;
  /** First key of the watched range. */
  readonly key: Uint8Array;
  readonly #request: Message<'WatchCreateRequest'>;
  readonly #keys: WatchKeys;
  readonly #sink: WatchSink;
  #events: Watch<KvEvent>;
  #reached: Revision;
  #lastEvent: Revision = 0;
  #isFollowing: boolean;
  #isReopening = false;
  #isCancelled = false;
  /** Whether a response was sent since the last progress check. */
  #hasSentSinceCheck = false;
  /** Whether the watch is blocked until the caller reads the last response. */
  #isWaiting = false;

  /** @param reached - store revision after which the watch starts, unless its request names an earlier one */
  constructor(id: bigint, request: Message<'WatchCreateRequest'>, reached: Revision, end: WatchSink) {
    this.id = id;
    this.key = request.key;
    this.#request = request;
    this.#keys = rangeOf(request) ?? { key: request.key };
    this.#sink = end;
    const { start_revision: start, progress_notify: isFollowing } = request;
    this.#reached = start > 0 ? Math.min(start - 1, reached) : reached;
    this.#isFollowing = isFollowing;
    this.#events = this.#open();
  }

  /** Revision up to which the caller has received all events. */
  get reached(): Revision {
    return this.#reached;
  }

  /**
   * Lowest revision that may be reported as progress. A client resumes after the last reported revision, so a lower
   * one would give it events from before its start.
   */
  get progressMin(): Revision {
    return this.#request.start_revision - 1;
  }

  /** Revision of the last event that was sent. */
  get lastEvent(): Revision {
    return this.#lastEvent;
  }

  /**
   * Sends events until the watch is cancelled.
   *
   * @throws StoreError REVISION_COMPACTED, DENIED
   */
  async run(): Promise<void> {
    for (;;) {
      const taken = await this.#events.take();
      if (this.#isCancelled) return;
      if (taken !== undefined) await this.#forward(taken);
      else if (this.#isReopening) this.#events = this.#open();
      else return;
    }
  }

  /** Subscribes to progress, so that the watch learns of every store revision, even those without events for it. */
  follow(): void {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    this.#isReopening = true;
    void this.#events.return();
  }

  /** Sends a progress notification if the caller requested them and nothing was sent since `notify` last ran. */
  notify(): void {
    if (!this.#request.progress_notify || this.#isWaiting || this.#reached < this.progressMin) return;
    if (!this.#hasSentSinceCheck) void this.#waitFor(this.#send([], false));
    this.#hasSentSinceCheck = false;
  }

  cancel(): void {
    this.#isCancelled = true;
    void this.#events.return();
  }

  #open(): Watch<KvEvent> {
    this.#isReopening = false;
    const { filters, prev_kv: previous } = this.#request;
    const [filter] = filters;
    return this.#sink.client.watch({
      ...this.#keys,
      fromRevision: this.#reached + 1,
      previous,
      progress: this.#isFollowing,
      ...(filter !== undefined && { only: filter === 'NOPUT' ? 'delete' : 'put' }),
    });
  }

  async #forward({ events, revision }: TakenEvents<KvEvent>): Promise<void> {
    const wanted = events.filter((event) => this.#wants(event));
    for (const { events: part, isFragment } of splitEvents(wanted, { canFragment: this.#request.fragment })) {
      const last = part.at(-1);
      if (last === undefined || this.#isCancelled) break;
      this.#reached = last.revision;
      this.#lastEvent = last.revision;
      this.#hasSentSinceCheck = true;
      const drained = this.#send(part, isFragment);
      // Do not await between fragments: clients lose events if another response arrives between two fragments.
      if (!isFragment) await this.#waitFor(drained);
    }
    if (this.#isCancelled) return;
    this.#reached = Math.max(this.#reached, revision);
    this.#sink.onProgress();
  }

  async #waitFor(drained: Promise<void>): Promise<void> {
    this.#isWaiting = true;
    await drained;
    this.#isWaiting = false;
  }

  #wants({ revision, kind }: KvEvent): boolean {
    const { start_revision: start, filters } = this.#request;
    return revision >= start && !filters.includes(kind === 'put' ? 'NOPUT' : 'NODELETE');
  }

  #send(events: readonly KvEvent[], fragment: boolean): Promise<void> {
    return this.#sink.send({
      header: this.#sink.header(this.#reached),
      watch_id: this.id,
      fragment,
      events: events.map(eventMessage),
    });
  }
}

/** Splits events into responses. All events of one revision stay together, unless the caller accepts fragments. */
function splitEvents(
  events: readonly KvEvent[],
  { canFragment }: { readonly canFragment: boolean },
): readonly EventPart[] {
  const parts: EventPart[] = [];
  let first = 0;
  let bytes = 0;
  for (const [at, event] of events.entries()) {
    const more = bytesOf(event);
    const isFragment = event.revision === events[at - 1]?.revision;
    if (at > first && bytes + more > RESPONSE_BYTES_MAX && (canFragment || !isFragment)) {
      parts.push({ events: events.slice(first, at), isFragment });
      first = at;
      bytes = 0;
    }
    bytes += more;
  }
  parts.push({ events: first === 0 ? events : events.slice(first), isFragment: false });
  return parts;
}

/** Converts an event to etcd's message. A deletion has only its key and revision. */
function eventMessage({ keyBytes, revision, entry, previous }: KvEvent): Draft<'Event'> {
  const prev_kv = previous && keyValueMessage(previous);
  return entry === undefined
    ? { type: 'DELETE', kv: { key: keyBytes, mod_revision: revision }, prev_kv }
    : { type: 'PUT', kv: keyValueMessage(entry), prev_kv };
}

function bytesOf({ keyBytes, entry, previous }: KvEvent): number {
  const sizeOf = (each: KeyValue | undefined): number =>
    each === undefined ? 0 : keyBytes.length + each.value.length;
  return EVENT_BYTES + sizeOf(entry) + sizeOf(previous);
}
