import type { GatewayRoute, TokenLocation } from '../../routing/gateway-route.ts';
import { listsOrigin } from '../../routing/lists-origin.ts';
import { cookieIn, cookiesOf } from '../../routing/routes/cookies.ts';
import type { HttpRequest } from '../shared/http-exchange.ts';

/** A token found outside the request's headers, or the reason why it is not accepted. */
export interface FallbackToken {
  readonly token?: string;
  readonly problem?: string;
}

/** Finds the token of a request that cannot set headers, such as an `EventSource` or a `WebSocket`. */
export function findFallbackToken(
  request: HttpRequest,
  { tokenLocations = [], guards }: GatewayRoute,
): FallbackToken {
  const { url = '', headers } = request;
  let problem: string | undefined;
  for (const { kind, name } of tokenLocations) {
    const isQuery = kind === 'query';
    const parts = isQuery ? url.slice(url.indexOf('?') + 1).split('&') : cookiesOf(headers.cookie ?? '');
    const part = parts.find((each) => (isQuery ? parameterIn(each) : cookieIn(each))[0] === name);
    const [, token = ''] = part === undefined ? [] : isQuery ? parameterIn(part) : cookieIn(part);
    if (token === '') continue;
    if (isQuery || isFromAllowedPage(request, guards.origins)) return { token };
    problem = `the cookie ${name} is accepted only from the same origin, or from origins that the route allows in \`cors\``;
  }
  return problem === undefined ? {} : { problem };
}

/**
 * CSRF check for cookie tokens: whether the request comes from the same origin or from one in `origins`.
 * Browsers attach cookies to requests from any page. They send that page's `Origin` with every `WebSocket`,
 * with script-readable cross-origin requests, and with all methods except GET and HEAD.
 */
export function isFromAllowedPage(
  { method = 'GET', headers }: HttpRequest,
  origins: readonly string[],
): boolean {
  const { origin, host, referer, 'sec-fetch-site': site } = headers;
  if (site === 'same-origin') return true;
  const page = origin ?? originOf(referer);
  if (page !== undefined && page !== 'null' && listsOrigin(origins, page)) return true;
  // `none` means that the user typed the URL.
  if (site !== undefined) return site === 'none' && origin === undefined;
  if (page === undefined) return method === 'GET' || method === 'HEAD';
  return URL.canParse(page) && new URL(page).host === host?.toLowerCase();
}

function originOf(referer: string | undefined): string | undefined {
  return referer !== undefined && URL.canParse(referer) ? new URL(referer).origin : undefined;
}

/** Removes the tokens from a query string, which starts with its question mark. The rest is unchanged. */
export function searchWithoutTokens(search: string, locations: readonly TokenLocation[]): string {
  if (search === '' || locations.length === 0) return search;
  const names = namesOf(locations, 'query');
  const all = search.slice(1).split('&');
  const left = all.filter((part) => !names.includes(parameterIn(part)[0]));
  return left.length === all.length ? search : left.length === 0 ? '' : `?${left.join('&')}`;
}

/** Removes the tokens from the `Cookie` header. Returns an empty string if nothing is left. */
export function cookiesWithoutTokens(header: string, locations: readonly TokenLocation[]): string {
  const names = namesOf(locations, 'cookie');
  const all = cookiesOf(header);
  const left = all.filter((part) => !names.includes(cookieIn(part)[0]));
  return left.length === all.length ? header : left.join('; ');
}

function namesOf(locations: readonly TokenLocation[], kind: TokenLocation['kind']): readonly string[] {
  return locations.filter((location) => location.kind === kind).map(({ name }) => name);
}

function parameterIn(part: string): readonly [name: string, value: string] {
  const [found] = new URLSearchParams(part);
  return found ?? ['', ''];
}
