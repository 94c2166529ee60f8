import { partitionPoint } from './partition-point.ts';

/** A FIFO queue that does not move the remaining items on every removal. */
export class Queue<T> {
  #items: (T | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  /** All items, in order. */
  get items(): readonly T[] {
    return this.#items.slice(this.#head) as T[];
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** Inserts the items at the front, preserving their order. */
  pushFront(items: readonly T[]): void {
    this.#items = [...items, ...this.#items.slice(this.#head)];
    this.#head = 0;
  }

  peek(): T | undefined {
    return this.#items[this.#head];
  }

  /** Returns the item at a position. Negative positions count from the end, as in `Array.at`. */
  at(position: number): T | undefined {
    return this.#items.at(position < 0 ? position : this.#head + position);
  }

  /** Binary search for the first item that does not satisfy `isBefore`, which no later item may satisfy. */
  firstAfter(isBefore: (item: T) => boolean): T | undefined {
    return this.#items[partitionPoint(this.#items, (item) => item === undefined || isBefore(item))];
  }

  shift(): T | undefined {
    if (this.#head === this.#items.length) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head] = undefined;
    this.#head++;
    if (this.#head === this.#items.length) {
      this.#items = [];
      this.#head = 0;
    } else if (this.#head >= 1_024 && this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** Removes and returns all items. */
  drain(): readonly T[] {
    const { items } = this;
    this.#items = [];
    this.#head = 0;
    return items;
  }

  /** Keeps only the items that match the predicate, preserving their order. */
  filter(keep: (item: T) => boolean): void {
    this.#items = this.items.filter(keep);
    this.#head = 0;
  }
}
