import { sizeOf } from '../../records/size-of.ts';
import type { Steps } from './steps.ts';

/** Approximate maximum size of a page in bytes. The first item is returned even if it is larger. */
const PAGE_BYTES_MAX: number = 1024 * 1024;

interface Page<Item> {
  readonly items: readonly Item[];
  /** Whether more items follow. */
  readonly more: boolean;
}

/**
 * Collects a page of at most `limit` items. Yields after each item examined, so that the node can do other work.
 *
 * @param candidates - undefined stands for an item that was examined but filtered out
 */
export function* page<Item>(candidates: Iterable<Item | undefined>, limit: number): Steps<Page<Item>> {
  const items: Item[] = [];
  let bytes = 0;
  for (const item of candidates) {
    yield;
    if (item === undefined) continue;
    bytes += sizeOf(item);
    if (items.length === limit || (items.length > 0 && bytes > PAGE_BYTES_MAX)) return { items, more: true };
    items.push(item);
  }
  return { items, more: false };
}
