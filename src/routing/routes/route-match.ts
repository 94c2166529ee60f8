import type { RoutedRequest } from '../gateway-route.ts';
import type { RouteSettings } from '../gateway-settings.ts';
import { listOf } from '../units.ts';
import { hasCookie } from './cookies.ts';

/** The conditions of a route, normalized for comparison with requests. */
export interface RouteMatch {
  /** Host names in lower case, such as `shop.example.com` or `*.example.com`. The empty string matches any host. */
  readonly hosts: readonly string[];
  /** Path without the trailing `/*`. */
  readonly path: string;
  /** Whether paths below `path` match too. */
  readonly isPrefix: boolean;
  /** Matching methods; empty if any method matches. */
  readonly methods: readonly string[];
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly cookies: readonly (readonly [name: string, value: string])[];
  readonly query: readonly (readonly [name: string, value: string])[];
}

/** Compiles the conditions of a route. An omitted condition matches every request. */
export function routeMatch(route: RouteSettings): RouteMatch {
  const { host, path = '/*', method, headers = {}, cookies = {}, query = {} } = route;
  const isPrefix = path.endsWith('/*');
  const hosts = listOf(host).map((each) => each.toLowerCase());
  return {
    hosts: hosts.length === 0 ? [''] : [...new Set(hosts)],
    path: normalPath(isPrefix ? path.slice(0, -2) : path),
    isPrefix,
    methods: listOf(method).map((each) => each.toUpperCase()),
    headers: sorted(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value])),
    cookies: sorted(Object.entries(cookies)),
    query: sorted(Object.entries(query)),
  };
}

/**
 * Whether a request whose host and path match also meets the other conditions.
 *
 * @param unknown - headers whose values are not checked
 */
export function matchesRequest(
  { methods, headers, cookies, query }: RouteMatch,
  request: RoutedRequest,
  unknown?: ReadonlySet<string>,
): boolean {
  return (
    matchesMethod(methods, request) &&
    query.every(([name, value]) => request.query.get(name) === value) &&
    headers.every(
      ([name, value]) => valuesOf(request, name).includes(value) || unknown?.has(name) === true,
    ) &&
    (cookies.length === 0 || unknown?.has('cookie') === true || hasAll(cookies, request))
  );
}

/** Reads a header, and records that it affects the choice of route. */
function valuesOf(request: RoutedRequest, name: string): readonly string[] {
  request.noteChoice?.(name);
  return listOf(request.headers[name]);
}

function hasAll(cookies: RouteMatch['cookies'], request: RoutedRequest): boolean {
  const sent = valuesOf(request, 'cookie').join('; ');
  return cookies.every(([name, value]) => hasCookie(sent, name, value));
}

/** Whether the request's method matches. A CORS preflight also matches by its `Access-Control-Request-Method`. */
function matchesMethod(methods: readonly string[], request: RoutedRequest): boolean {
  const { method } = request;
  if (methods.length === 0 || includesMethod(methods, method)) return true;
  const requestedMethod = method === 'OPTIONS' ? request.headers['access-control-request-method'] : undefined;
  return typeof requestedMethod === 'string' && includesMethod(methods, requestedMethod);
}

/** Whether a method is in the list. GET also covers HEAD. */
function includesMethod(methods: readonly string[], method: string): boolean {
  return methods.includes(method) || (method === 'HEAD' && methods.includes('GET'));
}

/**
 * Compares the specificity of two routes with the same host and path, as the Kubernetes Gateway API does. A route with
 * a method is more specific. Ties are broken by the number of headers, then cookies, then query parameters.
 *
 * @returns less than 0 if `one` is more specific
 */
export function compareMatches(one: RouteMatch, other: RouteMatch): number {
  return (
    Math.sign(other.methods.length) - Math.sign(one.methods.length) ||
    other.headers.length - one.headers.length ||
    other.cookies.length - one.cookies.length ||
    other.query.length - one.query.length
  );
}

/**
 * Returns a key that is the same for routes with equal path, header, cookie and query conditions. It ignores hosts and
 * methods.
 */
export function matchKey({ path, isPrefix, headers, cookies, query }: RouteMatch): string {
  return JSON.stringify([path, isPrefix, headers, cookies, query]);
}

/** Normalizes a path as it appears in requests: only the characters that URLs cannot contain are escaped. */
export function normalPath(path: string): string {
  if (!/[^\w\-./~!$&'()*+,;=:@]/.test(path)) return path;
  return path
    .replaceAll(/%([\da-f]{2})/gi, (escaped, code: string) => {
      const character = String.fromCodePoint(Number.parseInt(code, 16));
      return /[\w\-.~]/.test(character) ? character : escaped.toUpperCase();
    })
    .replaceAll(/[^\w\-./~!$&'()*+,;=:@%]+/gu, (others) => encodeURIComponent(others));
}

function sorted(pairs: readonly (readonly [string, string])[]): readonly (readonly [string, string])[] {
  return pairs.toSorted(([one], [other]) => (one < other ? -1 : 1));
}
