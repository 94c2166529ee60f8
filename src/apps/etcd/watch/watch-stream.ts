import { KEY_BYTES_MAX } from '../../../core/machine/store/keys/kv-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import { LOGIN_TOKEN } from '../../../lib/passwords/login-claims.ts';
import type { CallContext } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import { etcdErrorOf } from '../calls/store-errors.ts';
import { whenAvailable } from '../calls/when-available.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { StreamedWatch } from './streamed-watch.ts';

/** Watch id in responses that do not refer to a single watch. */
const NO_ID = -1n;
/** The smallest possible key. etcd watches it if a request names no key. */
const FIRST_KEY: Uint8Array = Uint8Array.of(0);
/** Texts with which etcd rejects a watch. */
const COMPACTED = 'etcdserver: mvcc: required revision has been compacted';
const TOO_LONG = `etcdserver: a key has at most ${KEY_BYTES_MAX} bytes`;
const TAKEN_ID = 'mvcc: duplicate watch ID provided on the WatchStream';
const NO_KEYS = 'mvcc: watcher range is empty';
const LOGIN_ENDED = 'the login has ended: log in again, and resume the watches';
const WATCH_LIMIT_ADVICE =
  'watch a prefix instead of many keys, or raise the limit with `kvorum node --limit`';

type WatchResponse = Draft<'WatchResponse'>;

/** The watches multiplexed on one stream. Each response is written to the stream as a whole. */
export class WatchStream {
  readonly #context: CallContext;
  readonly #send: (response: WatchResponse) => Promise<void>;
  readonly #onFailure: (error: unknown) => void;
  readonly #watches = new Map<bigint, StreamedWatch>();
  #nextId = 0n;
  /** Revision that all watches must reach before the progress response is sent. Undefined if none is pending. */
  #awaited: Revision | undefined;
  /** Resolves when the caller has read the last progress response. */
  #progressSent: Promise<void> | undefined;
  #isRequesting = false;
  #isRequestedAgain = false;
  /** Whether a watch was created, so that the stream's credentials were valid once. */
  #hasWatched = false;

  /** @param onFailure - called if the stream cannot continue */
  constructor(
    context: CallContext,
    send: (response: WatchResponse) => Promise<void>,
    onFailure: (error: unknown) => void,
  ) {
    this.#context = context;
    this.#send = send;
    this.#onFailure = (error) =>
      onFailure(
        this.#isEndOfLogin(error) ? new EtcdError('unavailable', LOGIN_ENDED, { cause: error }) : error,
      );
  }

  async handle(request: Message<'WatchRequest'>): Promise<void> {
    const { create_request, cancel_request, progress_request } = request;
    await this.#progressSent;
    if (create_request !== undefined) await this.#create(create_request);
    else if (cancel_request !== undefined) await this.#cancel(cancel_request.watch_id);
    else if (progress_request !== undefined) this.#requestProgress().catch(this.#onFailure);
  }

  /** Sends a progress notification for each watch that requested them and has sent nothing since `notify` last ran. */
  notify(): void {
    for (const watch of this.#watches.values()) watch.notify();
  }

  close(): void {
    for (const watch of this.#watches.values()) watch.cancel();
    this.#watches.clear();
  }

  async #create(input: Message<'WatchCreateRequest'>): Promise<void> {
    const request = input.key.length === 0 ? { ...input, key: FIRST_KEY } : input;
    const seen = this.#context.header().revision;
    if (Math.max(request.key.length, request.range_end.length) > KEY_BYTES_MAX)
      return this.#refuse(TOO_LONG, seen);
    // Skip the store read if the start revision is known to exist or is the next one. With a token, always read, to validate the token.
    const { start_revision: start } = request;
    const isKnown = seen > 0 && start > 0 && start <= seen + 1 && !this.#context.hasToken;
    let revision = seen;
    try {
      if (!isKnown) revision = await this.#revisionAt(request.key);
    } catch (error) {
      if (this.#isEndOfLogin(error)) return this.#onFailure(error);
      if (!(error instanceof StoreError && error.code === 'DENIED')) throw error;
      return this.#refuse(this.#reasonOf(error), seen);
    }
    if (this.#context.signal.aborted) return;
    if (start < 0) return this.#refuse(COMPACTED, revision);
    if (isEmpty(request)) return this.#refuse(NO_KEYS, revision);
    if (this.#watches.has(request.watch_id) && request.watch_id !== 0n)
      return this.#refuse(TAKEN_ID, revision);
    const id = request.watch_id === 0n ? this.#freeId() : request.watch_id;
    const watch = new StreamedWatch(id, request, revision, {
      client: this.#context.client,
      header: (reached) => this.#context.header(reached),
      send: this.#send,
      onProgress: () => this.#reportProgress(),
    });
    this.#watches.set(id, watch);
    this.#hasWatched = true;
    const drained = this.#respond(revision, { watch_id: id, created: true });
    watch.run().catch((error: unknown) => this.#failWatch(watch, error, revision));
    await drained;
  }

  #freeId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #refuse(reason: string, revision: Revision): Promise<void> {
    return this.#respond(revision, { watch_id: NO_ID, created: true, canceled: true, cancel_reason: reason });
  }

  async #cancel(id: bigint): Promise<void> {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    watch.cancel();
    this.#watches.delete(id);
    await this.#respond(watch.reached, { watch_id: id, canceled: true });
    this.#reportProgress();
  }

  /**
   * Handles a watch's error. A permanent error cancels only that watch; any other fails the stream, so the caller
   * reconnects.
   */
  #failWatch(watch: StreamedWatch, error: unknown, revision: Revision): void {
    if (!(error instanceof StoreError) || !PERMANENT_ERRORS.has(error.code) || this.#isEndOfLogin(error))
      return this.#onFailure(error);
    this.#watches.delete(watch.id);
    void this.#respond(revision, {
      watch_id: watch.id,
      canceled: true,
      cancel_reason: this.#reasonOf(error),
      // The first revision from which a new watch can start.
      compact_revision: error.code === 'REVISION_COMPACTED' ? (error.compactedRevision ?? revision) + 1 : 0,
    });
    this.#reportProgress();
  }

  /**
   * Whether an error means that the nodes no longer accept the login with which this stream has watched. The stream then
   * fails as unavailable, after which etcd's clients log in again and resume. One that presents the same login again is
   * refused on its new stream, so it does not loop.
   */
  #isEndOfLogin(error: unknown): boolean {
    const isLogin = this.#context.credentials.token.startsWith(LOGIN_TOKEN);
    return this.#hasWatched && isLogin && etcdErrorOf(error, true)?.code === 'unauthenticated';
  }

  /** Handles a progress request. Requests that arrive while one is being handled share a single further response. */
  async #requestProgress(): Promise<void> {
    this.#isRequestedAgain = true;
    if (this.#isRequesting) return;
    this.#isRequesting = true;
    while (this.#isRequestedAgain) {
      this.#isRequestedAgain = false;
      await this.#awaitCurrentRevision();
    }
    this.#isRequesting = false;
  }

  /** Reports the progress of all watches once they have reached the store's current revision. */
  async #awaitCurrentRevision(): Promise<void> {
    const [first] = this.#watches.values();
    if (first === undefined) return;
    for (const watch of this.#watches.values()) watch.follow();
    const revision = await this.#revisionAt(first.key);
    this.#awaited = Math.max(this.#awaited ?? 0, revision);
    this.#reportProgress();
  }

  /**
   * Sends the pending progress response once every watch has reached both `#awaited` and the latest event sent on
   * this stream, so that progress never appears to go backwards. It applies to all watches, so it also waits for
   * each one's `progressMin`.
   */
  #reportProgress(): void {
    if (this.#awaited === undefined || this.#watches.size === 0) return;
    let reached = Infinity;
    let target = this.#awaited;
    for (const watch of this.#watches.values()) {
      // A watch that was created after the request would otherwise advance only with its own events.
      watch.follow();
      reached = Math.min(reached, watch.reached);
      target = Math.max(target, watch.lastEvent, watch.progressMin);
    }
    if (reached < target) return;
    this.#awaited = undefined;
    this.#progressSent = this.#respond(reached, { watch_id: NO_ID });
  }

  #reasonOf(error: StoreError): string {
    if (error.code === 'WATCH_LIMIT') return `etcdserver: ${error.message}: ${WATCH_LIMIT_ADVICE}`;
    return etcdErrorOf(error, this.#context.hasToken)?.message ?? error.message;
  }

  #respond(revision: Revision, response: WatchResponse): Promise<void> {
    return this.#send({ header: this.#context.header(revision), ...response });
  }

  /** Returns the store's current revision by reading `key`, the start of a watched range, which the caller may access. */
  async #revisionAt(key: Uint8Array): Promise<Revision> {
    const { client, node, timeoutMs } = this.#context;
    const { revision } = await whenAvailable(this.#context, () => client.kv.read(key, { timeoutMs }));
    // Headers need the ids from the status, which is missing if the server started while all nodes were down.
    if (node.status === undefined) await node.refresh();
    return revision;
  }
}

/** Error codes of permanent failures: opening a new stream would not fix them. */
const PERMANENT_ERRORS: ReadonlySet<unknown> = new Set([
  'REVISION_COMPACTED',
  'REVISION_FUTURE',
  'DENIED',
  'WATCH_LIMIT',
]);

/** Whether a range ends at or before its first key. One zero byte means no upper bound. */
function isEmpty({ key, range_end: end }: Message<'WatchCreateRequest'>): boolean {
  const hasEnd = end.length > 1 || (end.length === 1 && end[0] !== 0);
  return hasEnd && Buffer.compare(key, end) >= 0;
}
