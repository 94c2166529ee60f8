import { StoreError } from '../lib/base/errors.ts';
import type { Revision } from '../lib/base/flavor.ts';
import { fromBinary, toBinary } from './bytes.ts';
import type { WatchOptions } from './calls/watches.ts';
import type { KeyRange } from './kv/key-types.ts';
import { type KeyValue, KvEvent } from './kv/key-value.ts';
import type { KvClient } from './kv/kv-client.ts';
import type { WatchKeys } from './machine-client.ts';
import { abortedWatchError, type Watch } from './watch.ts';

/** Options for watching keys. */
export interface KvWatchOptions {
  /** Selects only puts, or only deletions. */
  readonly only?: 'put' | 'delete';
  /** Whether events include the key's previous record. */
  readonly previous?: boolean;
  /** Whether `take` also returns revisions without events, to report the watch's progress. */
  readonly progress?: boolean;
  /** Whether the watch starts with a put for each existing key. */
  readonly withState?: boolean;
}

/**
 * Yields the current keys, and then every change to them, without a gap. It reads the keys at the first `next()`, about
 * 16 MiB at a time. After an abort, start it again.
 */
export interface WatchWithState<Event> extends AsyncIterableIterator<Event>, AsyncDisposable {}

/** Approximate number of bytes of keys and values that are read ahead of a slow reader, whose revision may be compacted. */
const READ_AHEAD_BYTES = 16 * 1_024 * 1_024;

/** Reads all keys at one revision, and watches from the next revision. */
export function watchWithState(
  kv: KvClient,
  keys: WatchKeys & WatchOptions,
  open: (options: WatchOptions) => Watch<KvEvent>,
): WatchWithState<KvEvent> {
  return new SnapshotThenWatch(
    (onRevision) => stateOf(kv, keys, onRevision),
    (fromRevision) =>
      open(keys.signal === undefined ? { fromRevision } : { fromRevision, signal: keys.signal }),
  );
}

/** Yields each key as the put event that wrote it. Before that, it reports the revision at which it reads them. */
async function* stateOf(
  kv: KvClient,
  keys: WatchKeys & WatchOptions,
  onRevision: (revision: Revision) => void,
): AsyncGenerator<KvEvent, void, undefined> {
  // These reads have no timeout, since they are part of a watch, which has no deadline.
  const call = { timeoutMs: Infinity, ...(keys.signal !== undefined && { signal: keys.signal }) };
  let range: KeyRange | undefined = rangeOf(keys);
  let revision: Revision | undefined = keys.fromRevision;
  let entries: KeyValue[] = [];
  let bytes = 0;
  while (range !== undefined) {
    const page = await kv.range(range, { ...call, ...(revision !== undefined && { revision }) });
    revision ??= page.revision;
    onRevision(revision);
    for (const entry of page.entries) {
      entries.push(entry);
      bytes += entry.keyBytes.length + entry.value.length;
    }
    range = page.next;
    if (range !== undefined && bytes < READ_AHEAD_BYTES) continue;
    for (const entry of entries) {
      if (keys.signal?.aborted === true) throw abortedWatchError(keys.signal);
      yield putOf(entry);
    }
    entries = [];
    bytes = 0;
  }
}

/** Returns the keys that `watchTarget` selects. */
function rangeOf(keys: WatchKeys): KeyRange {
  if ('prefix' in keys) return { prefix: keys.prefix };
  if ('key' in keys) return { from: keys.key, to: fromBinary(`${toBinary(keys.key)}\0`) };
  return { from: keys.from, ...(keys.to !== undefined && { to: keys.to }) };
}

function putOf(entry: KeyValue): KvEvent {
  const { keyBytes, modRevision: revision } = entry;
  return new KvEvent({ machine: 'kv', kind: 'put', key: toBinary(keyBytes), revision, value: entry });
}

/** Opens the watch before it yields the first key, so that a slow reader does not depend on the history. */
class SnapshotThenWatch<Event> implements WatchWithState<Event> {
  #state: AsyncGenerator<Event, void, undefined> | undefined;
  #watch: Watch<Event> | undefined;
  #isClosed = false;

  constructor(
    read: (onRevision: (revision: Revision) => void) => AsyncGenerator<Event, void, undefined>,
    open: (fromRevision: Revision) => Watch<Event>,
  ) {
    this.#state = read((revision) => {
      if (!this.#isClosed) this.#watch ??= open(revision + 1);
    });
  }

  async next(): Promise<IteratorResult<Event, undefined>> {
    if (this.#state !== undefined && !this.#isClosed) {
      const state = await this.#state.next().catch(async (error: unknown) => {
        const end = await this.return();
        // Every watch ends without an error when its client is closed.
        if (error instanceof StoreError && error.code === 'CLOSED') return end;
        throw error;
      });
      if (state.done !== true) return state;
      this.#state = undefined;
    }
    return this.#isClosed || this.#watch === undefined
      ? { done: true, value: undefined }
      : this.#watch.next();
  }

  async return(): Promise<IteratorResult<Event, undefined>> {
    this.#isClosed = true;
    await this.#watch?.return();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }
}
