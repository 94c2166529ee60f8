/** Prints listings of any length in bounded memory. Each page is written out before the next is read. */

import { context } from '../context.ts';
import { dim, formatTable } from './output.ts';
import { wrapCells } from './wrap-cells.ts';

/** Writes to stdout and waits for the flush. Ignores write errors, because a global stdout handler exits on them. */
export function toStdout(lines: string): Promise<void> {
  return new Promise((resolve) => void context().stdout.write(lines, () => resolve()));
}

/** A table whose columns are aligned page by page. It repeats its headings only if they change. */
export class PagedTable {
  #headings = '';

  async print(headings: readonly string[], rows: readonly (readonly string[])[]): Promise<void> {
    const { columns, isTTY } = context().stdout;
    const [head = '', ...body] = formatTable(headings, wrapCells(headings, rows, columns));
    const lines = this.#headings === headings.join() ? body : [isTTY ? dim(head) : head, ...body];
    this.#headings = headings.join();
    await toStdout(lines.map((line) => `${line}\n`).join(''));
  }
}

/** One JSON object on one line, whose first field is a list. Nothing is printed before its first page or its end. */
export class PagedJson {
  /** What precedes the first item; undefined once it is printed. */
  #start: string | undefined;

  constructor(field: string) {
    this.#start = `{${JSON.stringify(field)}:[`;
  }

  async print(items: readonly object[]): Promise<void> {
    if (items.length === 0) return;
    const start = this.#start ?? ',';
    this.#start = undefined;
    await toStdout(start + JSON.stringify(items).slice(1, -1));
  }

  /** @param others - the fields that follow the list; at least one */
  end(others: object): Promise<void> {
    return toStdout(`${this.#start ?? ''}],${JSON.stringify(others).slice(1)}\n`);
  }
}

/** Maximum number of items in one printed page. */
const PAGE_ITEMS_MAX = 1_000;
/** Size in bytes at which a printed page is full. */
const PAGE_BYTES_MAX = 1024 * 1024;

/** Groups items into pages, none of which is empty. */
export async function* inPages<Item>(
  items: AsyncIterable<Item>,
  bytesOf: (item: Item) => number,
): AsyncGenerator<readonly Item[], void, undefined> {
  let page: Item[] = [];
  let bytes = 0;
  for await (const item of items) {
    bytes += bytesOf(item);
    if (page.push(item) < PAGE_ITEMS_MAX && bytes < PAGE_BYTES_MAX) continue;
    yield page;
    page = [];
    bytes = 0;
  }
  if (page.length > 0) yield page;
}
