/** Maximum number of items processed in one batch of a background task. */
export const BATCH_ITEMS_MAX = 64;

/** Returns the first items, as many as one batch of a background task may process. */
export function takeBatch<Item>(items: Iterable<Item>): readonly Item[] {
  const taken: Item[] = [];
  for (const item of items) {
    taken.push(item);
    if (taken.length === BATCH_ITEMS_MAX) break;
  }
  return taken;
}
