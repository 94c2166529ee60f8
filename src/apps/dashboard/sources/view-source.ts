import type { Client } from '../../../client/client.ts';
import { sleep } from '../../../lib/process/retry.ts';
import type { GatewayGuide } from './gateway-guide.ts';

/**
 * The data of a view, apart from nodes and services. Each property (a "part") is a JSON value that is sent to
 * the page when it changes. Once present, a part never disappears.
 */
export type ViewParts = object;

export interface SourceContext {
  /** Client with the viewer's permissions and no others. */
  readonly client: Client;
  readonly guide: GatewayGuide;
  /** Query parameters of the page's URL, such as the name of a service. They are untrusted input. */
  readonly query: URLSearchParams;
  /** Aborted when the page leaves the view. */
  readonly signal: AbortSignal;
}

/** Yields a view's state after each change. If the source throws, the page shows the error and the source is restarted. */
export type ViewSource = (context: SourceContext) => AsyncIterable<ViewParts>;

/** Maximum number of documents, runs or users that one search reads. */
export const SEARCHED_MAX = 100_000;
/** Interval at which a search is repeated, since it may read many rows. */
export const SEARCH_INTERVAL_MS = 30_000;

/** Returns the text of the page's filter in lower case, if the page leaves the search to the server. */
export function searchText(query: URLSearchParams): string {
  return (query.get('q') ?? '').trim().toLowerCase();
}

/** Whether a shown text contains the result of `searchText`, also with the escapes that JSON adds. */
export function containsText(displayed: string, searched: string): boolean {
  const text = displayed.toLowerCase();
  return text.includes(searched) || text.includes(JSON.stringify(searched).slice(1, -1));
}

/** Creates a source that polls the state every `pauseMs`, or less often during a search. */
export function polled(pauseMs: number, read: (context: SourceContext) => Promise<ViewParts>): ViewSource {
  return async function* poll(context) {
    while (!context.signal.aborted) {
      yield await read(context);
      await sleep(searchText(context.query) === '' ? pauseMs : SEARCH_INTERVAL_MS, {
        signal: context.signal,
      });
    }
  };
}
