import { COLLECTIONS } from '../../../core/machine/features/collection/collection-requests.ts';
import type {
  DocumentChange,
  DocumentKey,
} from '../../../core/machine/features/collection/collection-types.ts';
import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import type { Watch } from '../../watch.ts';

/** A write of a document, or without `key` the drop of a collection. */
export interface StoredWrite {
  readonly collection: string;
  readonly revision: number;
  readonly key?: DocumentKey;
  /** Typed JSON; undefined if the document was removed. */
  readonly document?: string | undefined;
}

interface Source {
  readonly collection: string;
  readonly watch: Watch<StoreEvent>;
  /** Revision up to which the watch has delivered everything. */
  revision: number;
}

/** The writes of several collections in the order of their revisions. Each has its own watch, which needs only its permission. */
export class MergedWrites implements AsyncDisposable {
  readonly #sources: readonly Source[];
  /** Writes that wait until all watches have reached their revision. */
  #waiting: readonly StoredWrite[] = [];

  constructor(channel: ClusterChannel, names: readonly string[], after: number, signal?: AbortSignal) {
    const options = { fromRevision: after + 1, ...(signal && { signal }) };
    this.#sources = names.map((collection) => {
      const target = { machine: COLLECTIONS, key: `${collection}/`, prefix: true, progress: true };
      return { collection, watch: channel.watch(target, options, sameEvent), revision: after };
    });
  }

  /** Revision up to which `take` has returned every write. */
  get revision(): number {
    return Math.min(...this.#sources.map(({ revision }) => revision));
  }

  /** Waits for the next revisions, and returns all their writes, which may be none. */
  async take(): Promise<readonly StoredWrite[]> {
    const before = this.revision;
    const taken = await Promise.all(this.#sources.filter(({ revision }) => revision <= before).map(takeFrom));
    const writes = [...this.#waiting, ...taken.flat()].sort((one, other) => one.revision - other.revision);
    const reached = this.revision;
    this.#waiting = writes.filter(({ revision }) => revision > reached);
    return writes.slice(0, writes.length - this.#waiting.length);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#sources.map(({ watch }) => watch.return()));
  }
}

/** Groups items that are in the order of their revisions. */
export function* byRevision<Item extends { readonly revision: number }>(
  items: readonly Item[],
): Generator<readonly [revision: number, items: readonly Item[]]> {
  for (let first = 0, end = 0; first < items.length; first = end) {
    const revision = items[first]?.revision ?? 0;
    while (items[end]?.revision === revision) end++;
    yield [revision, items.slice(first, end)];
  }
}

export function sameEvent(event: StoreEvent): StoreEvent {
  return event;
}

async function takeFrom(source: Source): Promise<readonly StoredWrite[]> {
  const { collection, watch } = source;
  const taken = await watch.take();
  if (taken === undefined) throw new StoreError('CLOSED', 'the client was closed');
  source.revision = taken.revision;
  return taken.events.flatMap(({ kind, key: eventKey, value, revision }) => {
    if (eventKey === `${collection}/`) return kind === 'drop' ? { collection, revision } : [];
    const { key, document } = value as DocumentChange;
    return { collection, revision, key, document };
  });
}
