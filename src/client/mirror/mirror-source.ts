import type { StoreEvent } from '../../core/machine/framework/command.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import type { WatchOptions } from '../calls/watches.ts';
import type { CallOptions } from '../options.ts';
import type { Watch } from '../watch.ts';

/** The state of one key of a mirror, not yet decoded. */
export interface SourceEntry<Value> {
  /** The key as a binary string. */
  readonly key: string;
  /** Revision of the key's last change. */
  readonly revision: Revision;
  /** Returns the map's value; undefined if the key is deleted or omitted. Throws if the value is invalid. */
  decode(): Value | undefined;
}

/** What a mirror follows, such as the keys with a prefix or the instances of a service. */
export interface MirrorSource<Value> {
  /** Names the source in a warning. */
  readonly name: string;
  /** Yields all entries, page by page. Watching after the first page's revision must miss no change. */
  read(
    call: CallOptions,
  ): AsyncIterable<{ readonly entries: readonly SourceEntry<Value>[]; readonly revision: Revision }>;
  watch(options: WatchOptions): Watch<StoreEvent>;
  /** Does the asynchronous work that `entryOf` needs for these events. */
  prepare?(events: readonly StoreEvent[], call: CallOptions): Promise<unknown>;
  entryOf(event: StoreEvent): SourceEntry<Value>;
}
