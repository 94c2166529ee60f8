import type { RoutedRequest } from '../gateway-route.ts';
import { type IndexedRoute, VERSION_HEADER } from '../routes/path-tree.ts';
import { matchesRequest, type RouteMatch } from '../routes/route-match.ts';

/** Stands for each host label, path segment, method or version that no route names. No configuration can contain it. */
const UNNAMED = '\0';

/**
 * Returns requests that two routes both match: one for each host, method and API version that can decide between them.
 * They meet no further condition, so if `outer` gets any request that `inner` matches, it gets one of these.
 *
 * @param outer - a route whose path covers that of `inner`
 */
export function sharedRequests(inner: IndexedRoute, outer: IndexedRoute): readonly RoutedRequest[] {
  const hosts = inner.match.hosts.flatMap((one) =>
    outer.match.hosts.flatMap((other) => sharedHost(one, other)),
  );
  if (hosts.length === 0) return [];
  const both = [inner.match, outer.match];
  const path = inner.match.isPrefix ? `${inner.match.path}/${UNNAMED}` : inner.match.path;
  const query = new URLSearchParams(Object.fromEntries(both.flatMap((match) => match.query)));
  const required = requiredHeaders(both);
  const methods = [UNNAMED, 'HEAD', ...both.flatMap((match) => match.methods)];
  const variants = [
    ...methods.map((method) => ({ method, headers: {} })),
    // A route for a method also gets the CORS preflights of that method.
    ...outer.match.methods.map((method) => ({
      method: 'OPTIONS',
      headers: { 'access-control-request-method': method },
    })),
  ];
  const versions = new Set([undefined, UNNAMED, outer.route.api?.version]);
  return hosts
    .flatMap((host) =>
      variants.flatMap(({ method, headers }) =>
        Array.from(versions, (version) => ({
          method,
          host,
          path,
          query,
          headers: { ...headers, [VERSION_HEADER]: version, ...required },
        })),
      ),
    )
    .filter((request) => matchesRequest(outer.match, request) && matchesItself(inner.match, request));
}

/** Returns a host that two patterns both match; none if there is no such host. */
function sharedHost(one: string, other: string): readonly string[] {
  const narrower = coversHost(one, other) ? other : coversHost(other, one) ? one : undefined;
  return narrower === undefined ? [] : [narrower.replace('*', UNNAMED)];
}

function coversHost(pattern: string, other: string): boolean {
  return pattern === '' || pattern === other || (pattern.startsWith('*') && other.endsWith(pattern.slice(1)));
}

function requiredHeaders(matches: readonly RouteMatch[]): Readonly<Record<string, string>> {
  // A request may repeat a cookie with another value.
  const cookies = matches.flatMap((match) => match.cookies).map(([name, value]) => `${name}=${value}`);
  return {
    ...(cookies.length > 0 && { cookie: cookies.join('; ') }),
    ...Object.fromEntries(matches.flatMap((match) => match.headers)),
  };
}

/** Whether a route matches a request by its own method, and not only as the preflight of another. */
function matchesItself(match: RouteMatch, request: RoutedRequest): boolean {
  const isPreflight = request.method === 'OPTIONS' && match.methods.length > 0;
  return (!isPreflight || match.methods.includes('OPTIONS')) && matchesRequest(match, request);
}
