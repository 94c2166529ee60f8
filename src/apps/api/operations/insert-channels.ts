import type { ClusterChannel } from '../../../client/cluster-channel.ts';
import { CollectionChannel } from '../../../client/collection/collection-channel.ts';
import type { DefinedCollection } from '../../../client/collection/define-collection.ts';

/** Time in ms after which an insert carries its definition again, so that it recreates a dropped index. */
const REDEFINE_MS = 1_000;

/** Remembers which definitions the cluster has confirmed, since only an insert without its definition joins a batch. */
export class InsertChannels {
  readonly #latest = new Map<
    DefinedCollection,
    { readonly channel: CollectionChannel; readonly untilMs: number }
  >();

  /** Returns the channel for one caller's insert. */
  open(cluster: ClusterChannel, defined: DefinedCollection): CollectionChannel {
    const latest = this.#latest.get(defined);
    const nowMs = performance.now();
    if (latest !== undefined && nowMs < latest.untilMs) return latest.channel.through(cluster);
    const channel = new CollectionChannel(cluster, defined);
    this.#latest.set(defined, { channel, untilMs: nowMs + REDEFINE_MS });
    return channel;
  }
}
