const NONE: readonly never[] = [];

/** Empties a list, and returns its items. For an empty list, that is much cheaper than `splice`. */
export function takeAll<Item>(list: Item[]): readonly Item[] {
  return list.length === 0 ? NONE : list.splice(0);
}
