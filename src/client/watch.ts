import { StoreError } from '../lib/base/errors.ts';
import type { Revision } from '../lib/base/flavor.ts';
import type { WatchTarget } from '../lib/base/key-selection.ts';
import { Queue } from '../lib/base/queue.ts';
import { rejectLater } from '../lib/process/retry.ts';
import type { RequestId } from '../wire/client-frames.ts';
import { nameOfWatch } from './calls/call-name.ts';
import type { EventBatch, Shape } from './calls/event-batch.ts';
import { EventBuffer } from './calls/event-buffer.ts';
import { namedFailure } from './calls/named-failure.ts';

/** Approximate maximum number of bytes of events that a watch buffers for a slow reader. */
const BUFFER_BYTES_MAX = 16 * 1_024 * 1_024;

/** Result of `Watch.take`: the events received up to a revision. */
export interface TakenEvents<Event> {
  readonly events: readonly Event[];
  /** Store revision up to which no event is missing. */
  readonly revision: Revision;
}

/** The interface through which the client's subscription code delivers events to a `Watch`. */
export interface Subscriber {
  readonly target: WatchTarget;
  /** First revision to request after a reconnect; undefined until the cluster has reported where the watch starts. */
  readonly nextRevision: Revision | undefined;
  readonly isEnded: boolean;
  /** Whether the buffer is full, so that the subscription is paused until the reader catches up. */
  readonly isSated: boolean;
  /** Request id of the subscription on the current connection; undefined while there is none. */
  request: RequestId | undefined;
  /** Stops listening to the caller's signal. Called when the watch ends. */
  unlisten: (() => void) | undefined;
  /** Sets the first revision of the watch, unless it is already known. */
  start(fromRevision: Revision): void;
  /** Returns whether any events are missing between the last event received and `after`. */
  misses(after: Revision): boolean;
  /** Adds the events up to `revision`, skipping those already received. */
  push(revision: Revision, batch: EventBatch): void;
  /** Ends the watch. The reader still gets the buffered events, and then the error, if any. */
  end(failure: StoreError | undefined): void;
}

/** The interface through which a watch reaches the cluster. */
export interface WatchHost {
  /** Called when a watch learns its first revision, and when it ends. */
  onSettled(watch: Subscriber): void;
  /** Resubscribes a watch because its reader has caught up. */
  onHungry(watch: Subscriber): void;
  /** Cancels the subscription of a watch because its reader is slow or has stopped. */
  onSated(watch: Subscriber): void;
  /**
   * Keeps the process alive until the returned function is called. Returns undefined if a waiting reader should not
   * keep the process alive.
   */
  hold(): (() => void) | undefined;
}

/**
 * A stream of events, delivered in order and exactly once despite failures: `for await (const event of watch)`.
 *
 * Fails with REVISION_COMPACTED if the cluster has compacted events that the reader did not receive because it was slow
 * or disconnected. Once the caller's signal is aborted, it delivers only the rest of the current revision, and then fails
 * with ABORTED. Ends without an error when the client is closed or the reader leaves the loop.
 */
export class Watch<Event> implements AsyncIterableIterator<Event>, Subscriber {
  readonly target: WatchTarget;
  readonly #host: WatchHost;
  readonly #shape: Shape<Event>;
  readonly #bufferMax: number;
  readonly #buffer = new EventBuffer<Event>();
  readonly #readers = new Queue<WaitingReader<Event>>();
  /** The caller's signal, until its abort has taken effect. */
  #signal: AbortSignal | undefined;
  #nextRevision: Revision | undefined;
  /** First revision that `take` has not returned yet. Undefined until the start of the watch is known. */
  #takeFrom: Revision | undefined;
  /** Wakes a pending call of `take`. */
  #wake: (() => void) | undefined;
  #isClosed = false;
  #failure: StoreError | undefined;
  request: RequestId | undefined;
  unlisten: (() => void) | undefined;

  constructor(
    target: WatchTarget,
    fromRevision: Revision | undefined,
    bufferMax: number,
    host: WatchHost,
    shape: Shape<Event>,
    signal?: AbortSignal,
  ) {
    this.#signal = signal;
    this.target = target;
    this.#nextRevision = fromRevision;
    this.#takeFrom = fromRevision;
    this.#bufferMax = bufferMax;
    this.#host = host;
    this.#shape = shape;
  }

  /** Once you have read all delivered events, a new watch from this revision continues without a gap. */
  get nextRevision(): Revision | undefined {
    this.#stopIfAborted();
    return this.#nextRevision;
  }

  get isEnded(): boolean {
    return this.#isClosed;
  }

  get isSated(): boolean {
    return this.#buffer.length >= this.#bufferMax || this.#buffer.bytes >= BUFFER_BYTES_MAX;
  }

  /** Whether the buffer has drained to its low-water mark, so that more events can be requested. */
  get #isBelowLowWater(): boolean {
    return this.#buffer.length * 2 <= this.#bufferMax && this.#buffer.bytes * 2 <= BUFFER_BYTES_MAX;
  }

  next(): Promise<IteratorResult<Event, undefined>> {
    this.#stopIfAborted();
    const event = this.#buffer.shift();
    if (event !== undefined) {
      if (this.request === undefined && !this.#isClosed && this.#isBelowLowWater) this.#host.onHungry(this);
      return Promise.resolve({ done: false, value: event });
    }
    if (this.#failure !== undefined) {
      const failure = this.#failure;
      this.#failure = undefined;
      return failure.retryable ? this.#fail(failure).catch(rejectLater) : this.#fail(failure);
    }
    if (this.#isClosed) return Promise.resolve({ done: true, value: undefined });
    return this.#keepAliveDuring(new Promise((resolve) => this.#readers.push({ resolve })));
  }

  /**
   * Waits for the next revisions and returns all of their events at once, so that a local copy built from them never
   * reflects half a revision. With the option `progress`, the list may be empty. Resolves to undefined once the watch
   * has ended. Use `take` instead of `next`, and do not call it while an earlier call is pending.
   */
  async take(): Promise<TakenEvents<Event> | undefined> {
    while (!this.#isClosed && this.#buffer.length === 0 && this.#nextRevision === this.#takeFrom) {
      const { promise: woken, resolve } = Promise.withResolvers<void>();
      this.#wake = resolve;
      await this.#keepAliveDuring(woken);
    }
    this.#stopIfAborted();
    const events = this.#buffer.drain();
    if (events.length === 0 && this.#isClosed) {
      const { done } = await this.next();
      if (done === true) return undefined;
    }
    if (this.request === undefined && !this.#isClosed) this.#host.onHungry(this);
    this.#takeFrom = this.#nextRevision;
    return { events, revision: (this.#nextRevision ?? 1) - 1 };
  }

  return(): Promise<IteratorResult<Event, undefined>> {
    this.#stopIfAborted();
    this.#buffer.clear();
    this.end(undefined);
    this.#failure = undefined;
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  start(fromRevision: Revision): void {
    if (this.#nextRevision !== undefined) return;
    this.#nextRevision = fromRevision;
    this.#takeFrom = fromRevision;
    this.#host.onSettled(this);
  }

  misses(after: Revision): boolean {
    return this.#nextRevision !== undefined && after >= Math.max(1, this.#nextRevision);
  }

  push(revision: Revision, batch: EventBatch): void {
    const from = this.#nextRevision ?? 0;
    const first = batch.events.findIndex((event) => event.revision >= from);
    if (first >= 0) this.#deliver(batch.shaped(this.#shape), first, batch);
    this.#nextRevision = Math.max(from, revision + 1);
    this.#wake?.();
    if (this.isSated) this.#host.onSated(this);
  }

  end(failure: StoreError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure = failure;
    this.unlisten?.();
    this.#host.onSated(this);
    this.#host.onSettled(this);
    this.#wake?.();
    for (const [at, reader] of this.#readers.drain().entries()) {
      if (at > 0 || failure === undefined) {
        reader.resolve({ done: true, value: undefined });
      } else {
        this.#failure = undefined;
        reader.resolve(this.#fail(failure));
      }
    }
  }

  /** Drops the backlog after the caller's abort, also if the cluster or the client has ended the watch before. */
  #stopIfAborted(): void {
    if (this.#signal?.aborted !== true) return;
    const failure = abortedWatchError(this.#signal);
    this.#signal = undefined;
    const dropped = this.#buffer.dropUnreadRevisions();
    if (dropped === undefined) return;
    this.#nextRevision = dropped;
    this.end(failure);
    this.#failure = failure;
  }

  /** Keeps the process alive while the reader waits. */
  #keepAliveDuring<T>(wait: Promise<T>): Promise<T> {
    const releaseProcess = this.#host.hold();
    if (releaseProcess !== undefined) wait.then(releaseProcess, releaseProcess);
    return wait;
  }

  #fail(failure: StoreError): Promise<never> {
    return namedFailure(failure, nameOfWatch(this.target.machine, this.target.key));
  }

  /** Delivers events to waiting readers and buffers the rest. Readers wait only while the buffer is empty. */
  #deliver(events: readonly Event[], first: number, batch: EventBatch): void {
    let at = first;
    for (; this.#readers.length > 0; at++) {
      const value = events[at];
      if (value === undefined) break;
      this.#readers.shift()?.resolve({ done: false, value });
    }
    this.#buffer.push(events, at, batch);
  }
}

/** Returns the error of a watch that its caller has aborted. */
export function abortedWatchError({ reason }: AbortSignal): StoreError {
  return new StoreError('ABORTED', 'the watch was aborted', { outcome: 'not-applied', cause: reason });
}

/** A call of `next` that waits for an event. */
interface WaitingReader<Event> {
  readonly resolve: (result: IteratorResult<Event, undefined> | Promise<never>) => void;
}
