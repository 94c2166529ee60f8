import {
  REQUESTS_PATH,
  type FoundRequests,
  type HandledRequest,
  type RequestList,
  type RequestState,
} from '../handled-request.ts';

/** Number of requests retained in each category: latest, failed and slow. */
const RETAINED_MAX = 1_000;
const DEFAULT_LIST_LIMIT = 100;
/** Maximum number of requests returned for one id. A service may be called many times for one request. */
const FOUND_MAX = 100;
/** Latency in ms at or above which a request counts as slow. */
export const SLOW_MS = 500;
/** Maximum length in characters of a retained path or other text. Longer text is truncated. */
const TEXT_MAX = 500;

/** The ids by which a retained request is looked up. */
export interface RequestIds {
  readonly id: string;
  readonly trace: string | undefined;
}

/** Classifies a request by its response status and latency. */
export function stateOf(status: number, latencyMs: number): RequestState {
  if (status >= 500) return 'failed';
  if (latencyMs >= SLOW_MS) return 'slow';
  return status >= 400 ? 'refused' : 'good';
}

/**
 * Keeps the latest requests in a fixed-size ring buffer. Failed and slow requests also go into separate ring
 * buffers, so they are kept longer.
 */
export class RecentRequests<Item extends RequestIds> {
  readonly #latest = new Ring<Item>();
  readonly #failed = new Ring<Item>();
  readonly #slow = new Ring<Item>();
  readonly #describe: (item: Item) => HandledRequest;

  /** @param describe - called lazily, only for requests that are queried */
  constructor(describe: (item: Item) => HandledRequest) {
    this.#describe = describe;
  }

  note(item: Item, state: RequestState): void {
    this.#latest.add(item);
    if (state === 'failed') this.#failed.add(item);
    else if (state === 'slow') this.#slow.add(item);
  }

  /** Returns the JSON response for a query at or below `REQUESTS_PATH`. Undefined for any other path. */
  respond(url: string): string | undefined {
    const [path = '', search = ''] = url.split('?', 2);
    if (path === REQUESTS_PATH) return JSON.stringify(this.#list(limitIn(search)));
    const [, id] = /^\/([\w.:/+=-]{1,128})$/.exec(path.slice(REQUESTS_PATH.length)) ?? [];
    return id === undefined || !path.startsWith(REQUESTS_PATH) ? undefined : JSON.stringify(this.#find(id));
  }

  #list(limit: number): RequestList {
    const requests = [...this.#failed.items, ...this.#slow.items]
      .map(this.#describe)
      .toSorted((one, other) => other.startMs - one.startMs)
      .slice(0, limit)
      .map(({ parts: _, partsDropped: __, parent: ___, ...summary }) => summary);
    return { requests };
  }

  #find(id: string): FoundRequests {
    const retained = new Set([...this.#latest.items, ...this.#failed.items, ...this.#slow.items]);
    const found = [...retained].filter((item) => item.id === id || item.trace === id);
    return { requests: found.slice(0, FOUND_MAX).map(this.#describe) };
  }
}

function limitIn(search: string): number {
  const limit = new URLSearchParams(search).get('limit') ?? '';
  return /^\d{1,9}$/.test(limit) ? Number(limit) : DEFAULT_LIST_LIMIT;
}

/** Ring buffer of the most recently added items. */
class Ring<Item> {
  readonly #items: Item[] = [];
  #next = 0;

  add(item: Item): void {
    this.#items[this.#next] = item;
    this.#next = (this.#next + 1) % RETAINED_MAX;
  }

  get items(): readonly Item[] {
    return this.#items;
  }
}

/** Returns a truncated copy of a string. A plain slice would keep the whole original string in memory. */
export function truncatedCopy(text: string): string {
  const own = Buffer.from(text.slice(0, TEXT_MAX)).toString();
  return text.length <= TEXT_MAX ? own : `${own}…`;
}
