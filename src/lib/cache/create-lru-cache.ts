import { LRUCache } from 'lru-cache';

/** A map that evicts its least recently used entry. It iterates from the most recently used one. */
export type LruCache<Key extends {}, Value extends {}> = LRUCache<Key, Value>;

/** Creates a cache of at most `max` entries. */
export function createLruCache<Key extends {}, Value extends {}>(max: number): LruCache<Key, Value> {
  // The option `max` would allocate all slots at once, and most caches stay nearly empty.
  return new LRUCache({ maxSize: max, sizeCalculation: () => 1 });
}
