import { byteOrder } from '../../../../lib/base/binary-string.ts';
import { partitionPoint } from '../../../../lib/base/partition-point.ts';
import type { StoreEvent } from '../../framework/command.ts';
import { COLLECTIONS } from './collection-requests.ts';
import type { DocumentChange } from './collection-types.ts';
import type { LiveQueryFilter } from './live-query-filter.ts';

/** The events of one collection, as their positions in a list of events. */
interface SortedEvents {
  /** Each index entry that a document had or has, in order. */
  readonly entries: readonly (readonly [entry: string, position: number])[];
  /** The events that concern the whole collection. */
  readonly general: readonly number[];
}

const NO_EVENTS: readonly StoreEvent[] = [];

/** Finds the events of a live query by binary search, so that a write does not cost time for each live query. */
export class LiveQueryEvents {
  readonly #events: readonly StoreEvent[];
  /** By the prefix of the collection's event keys. */
  readonly #sorted = new Map<string, SortedEvents>();

  constructor(events: readonly StoreEvent[]) {
    this.#events = events;
  }

  /** Returns, in order, a list that includes all events that the filter selects. */
  candidates({ keys, range: { key: from, to = '' } }: LiveQueryFilter): readonly StoreEvent[] {
    const { entries, general } = this.#sorted.get(keys.key) ?? this.#sort(keys.key);
    const start = firstFrom(entries, from);
    const end = to === '' ? entries.length : firstFrom(entries, to);
    if (start >= end && general.length === 0) return NO_EVENTS;
    const positions = new Set([...general, ...entries.slice(start, end).map(([, position]) => position)]);
    return [...positions]
      .sort((one, other) => one - other)
      .flatMap((position) => this.#events[position] ?? []);
  }

  #sort(prefix: string): SortedEvents {
    const entries: (readonly [string, number])[] = [];
    const general: number[] = [];
    this.#events.forEach(({ machine, key, value }, position) => {
      if (machine !== COLLECTIONS || !key.startsWith(prefix)) return;
      if (key === prefix) return void general.push(position);
      const { before, after } = value as DocumentChange;
      for (const entry of new Set([...before, ...after])) entries.push([entry, position]);
    });
    entries.sort(([one], [other]) => byteOrder(one, other));
    this.#sorted.set(prefix, { entries, general });
    return { entries, general };
  }
}

/** Returns the index of the first entry that is not below `bound`. */
function firstFrom(entries: SortedEvents['entries'], bound: string): number {
  return partitionPoint(entries, ([entry]) => entry < bound);
}
