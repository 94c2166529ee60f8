/**
 * The URL holds the `view`, that view's parameters and the filter, so that a link reproduces what the page shows.
 * Links with only a query string navigate without reloading the page.
 */

/** Parameters of the filter. The page applies them itself, unless it lists documents or runs. */
const FILTER_PARAMETERS = ['q', 'only'];

export type PageLocation = URLSearchParams;

export function readLocation(): PageLocation {
  return new URLSearchParams(location.search);
}

/** Returns the page's URL with some parameters changed. Empty and undefined parameters are removed. */
export function urlWith(place: PageLocation, changes: Readonly<Record<string, string | undefined>>): string {
  const query = new URLSearchParams(place);
  for (const [name, value = ''] of Object.entries(changes))
    if (value === '') query.delete(name);
    else query.set(name, value);
  return `?${query}`;
}

/** Returns the part of the query string that the server needs. */
export function serverQueryOf(place: PageLocation): string {
  if (place.has('collection') || place.has('queue')) return `?${place}`;
  return urlWith(place, Object.fromEntries(FILTER_PARAMETERS.map((name) => [name, undefined])));
}

/** Whether a view's data belongs to this URL. After a navigation, the previous data stays until new data arrives. */
export function isCurrent({ query }: { readonly query?: string }, place: PageLocation): boolean {
  return `?${query}` === serverQueryOf(place);
}

/** Navigates to a URL. It adds a browser history entry, unless `replaces` is set. */
export function goTo(address: string, { replaces = false }: { readonly replaces?: boolean } = {}): void {
  history[replaces ? 'replaceState' : 'pushState'](
    undefined,
    '',
    address === '?' ? location.pathname : address,
  );
  dispatchEvent(new PopStateEvent('popstate'));
}

/** Calls back whenever the page's URL changes, and intercepts links within the page. */
export function followLocation(onPlace: (place: PageLocation) => void): void {
  addEventListener('popstate', () => onPlace(readLocation()));
  document.addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a') : undefined;
    const address = link?.getAttribute('href') ?? '';
    const isPlain =
      event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
    if (!isPlain || !address.startsWith('?')) return;
    event.preventDefault();
    goTo(address);
  });
}
