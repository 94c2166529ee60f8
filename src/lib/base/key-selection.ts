/** Selects the keys of a state machine for a watch. Keys are binary strings, with one character per byte. */
export interface KeySelection {
  readonly key: string;
  /** True selects every key that starts with `key`; false selects only `key`, unless `to` is given. */
  readonly prefix: boolean;
  /** Exclusive end of a key range that starts at `key`. An empty string means no upper bound. */
  readonly to?: string | undefined;
}

/** The events that a watch selects, and the additional notifications that it gets. */
export interface WatchTarget extends KeySelection {
  readonly machine: string;
  /** Selects only events of this kind. */
  readonly only?: string | undefined;
  /** Whether key events include the key's previous record. */
  readonly previous?: boolean | undefined;
  /** Whether the watch is notified of every revision, with or without events. */
  readonly progress?: boolean | undefined;
}

/** Whether the selection contains a key. */
export function selectsKey({ key, prefix, to }: KeySelection, candidate: string): boolean {
  if (to !== undefined) return candidate >= key && (to === '' || candidate < to);
  return prefix ? candidate.startsWith(key) : candidate === key;
}
