import { StoreError } from '../lib/base/errors.ts';

const DONE = { done: true, value: undefined } as const;

/** Reads the page that follows the item `last`, or the first page. The response has its items in the field `Field`. */
type ReadPage<Field extends string, Item> = (
  last: Item | undefined,
) => Promise<Readonly<Record<Field, readonly Item[]>> & { readonly more: boolean }>;

/** Yields the items of a listing, and reads each page when it is needed. After an abort, the next item fails with ABORTED. */
export async function* eachItem<Field extends string, Item>(
  field: Field,
  read: ReadPage<Field, Item>,
  signal?: AbortSignal,
): AsyncGenerator<Item, void, undefined> {
  for await (const page of eachPage(field, read))
    for (const item of page) {
      throwIfAborted(signal);
      yield item;
    }
}

/** Reads all items of a listing. The first request is sent at once, so that it keeps its order among the client's calls. */
export async function allItems<Field extends string, Item>(
  field: Field,
  read: ReadPage<Field, Item>,
): Promise<Item[]> {
  const pages = [];
  for await (const page of eachPage(field, read)) pages.push(page);
  return pages.flat();
}

async function* eachPage<Field extends string, Item>(
  field: Field,
  read: ReadPage<Field, Item>,
): AsyncGenerator<readonly Item[], void, undefined> {
  let last: Item | undefined;
  do {
    const page = await read(last);
    yield page[field];
    last = page.more ? page[field].at(-1) : undefined;
  } while (last !== undefined);
}

/**
 * Yields the items of successive pages one by one. It is a class because an async generator would take twice as
 * long, and would keep each page in memory until the next page arrives.
 */
export class PagedItems<Item> implements AsyncGenerator<Item, void, undefined> {
  readonly #nextPage: () => Promise<readonly Item[] | undefined>;
  readonly #signal: AbortSignal | undefined;
  /** Items of the current page. Consumed items are cleared, so that the garbage collector need not move them. */
  #page: (Item | undefined)[] = [];
  /** Index of the next item in the page. */
  #at = 0;
  #isFinished = false;
  /** Number of calls that are waiting for a page or for the end of the iteration. */
  #waiting = 0;
  /** Promise of the most recently queued call. The next queued call starts only after it settles. */
  #last: Promise<unknown> = Promise.resolve();

  /**
   * @param nextPage - reads the next page; resolves to undefined after the last one
   * @param signal - once it is aborted, the next item fails with ABORTED
   */
  constructor(nextPage: () => Promise<readonly Item[] | undefined>, signal?: AbortSignal) {
    this.#signal = signal;
    this.#nextPage = nextPage;
  }

  next(): Promise<IteratorResult<Item, void>> {
    const isAtHand = this.#waiting === 0 && this.#at < this.#page.length && this.#signal?.aborted !== true;
    return isAtHand ? Promise.resolve(this.#take()) : this.#enqueue(() => this.#fetchNext());
  }

  return(): Promise<IteratorResult<Item, void>> {
    return this.#enqueue(() => {
      this.#end();
      return Promise.resolve(DONE);
    });
  }

  throw(error: unknown): Promise<IteratorResult<Item, void>> {
    return this.#enqueue(() => {
      this.#end();
      return Promise.reject(error);
    });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  async #fetchNext(): Promise<IteratorResult<Item, void>> {
    try {
      while (this.#at === this.#page.length) {
        const page = this.#isFinished ? undefined : await this.#nextPage();
        if (page === undefined) {
          this.#end();
          return DONE;
        }
        this.#page = [...page];
        this.#at = 0;
      }
      throwIfAborted(this.#signal);
      return this.#take();
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  #take(): IteratorResult<Item, void> {
    const value = this.#page[this.#at] as Item;
    this.#page[this.#at++] = undefined;
    if (this.#at === this.#page.length) this.#clearPage();
    return { done: false, value };
  }

  #end(): void {
    this.#isFinished = true;
    this.#clearPage();
  }

  #clearPage(): void {
    this.#page = [];
    this.#at = 0;
  }

  async #enqueue<Result>(call: () => Promise<Result>): Promise<Result> {
    this.#waiting++;
    const result = this.#last.then(call, call);
    this.#last = result;
    try {
      return await result;
    } finally {
      this.#waiting--;
    }
  }
}

function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted !== true) return;
  throw new StoreError('ABORTED', 'the listing was aborted', {
    outcome: 'not-applied',
    cause: signal.reason,
  });
}
