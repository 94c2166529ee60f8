import type { GatewayRoute, RoutedRequest } from './gateway-route.ts';

/** An ambiguous path, which a service could interpret differently from the gateway. */
export interface BadTarget {
  readonly kind: 'bad';
  readonly detail: string;
}

/** The normalized target of a request, which is used for routing, and the client's spelling of it, which services get. */
export interface RequestTarget {
  readonly kind: 'good';
  /** Normalized path: dot segments are resolved, consecutive slashes are merged, and unreserved characters are unescaped. */
  readonly path: string;
  /** Like `path`, with the percent-escapes as the client wrote them. Absent if it needed no normalization. */
  readonly spelled?: string;
  /** `spelled` before dot segments and consecutive slashes were resolved. Absent if it needed no normalization. */
  readonly unresolved?: string;
  /** Query string as the client sent it, including the question mark; empty if there is none. */
  readonly search: string;
  /** Host of an absolute target, such as `GET http://example.com/`. */
  readonly host?: string | undefined;
  /** Whether the path contains `%2F`, `%5C` or `\`. Few routes allow them. */
  readonly hasEncodedSlash: boolean;
}

const NEEDS_NORMALIZATION = /[%\\]|\/[./]|[^\u0021-\u007E]/;
const ABSOLUTE = /^https?:\/\/([^/?]*)/i;
const ESCAPE = /%[\dA-Fa-f]{2}/g;
const UNRESERVED = /[\w.~-]/;
const NOT_ASCII = /[^\u0021-\u007E]/g;
const SLASHES = /\/|%2F|%5C/;

/** Normalizes the target of a request (RFC 3986, section 6.2.2). */
export function readTarget(url: string): RequestTarget | BadTarget {
  if (url.includes('#')) return bad('a request URL must not contain #');
  const host = url.startsWith('/') ? undefined : ABSOLUTE.exec(url);
  if (host === null) return bad('the path does not start with a slash');
  const relative = host === undefined ? url : url.slice(host[0].length);
  const queryStart = relative.indexOf('?');
  const path = (queryStart < 0 ? relative : relative.slice(0, queryStart)) || '/';
  const search = queryStart < 0 ? '' : relative.slice(queryStart);
  const searchAndHost = { search, host: host?.[1] };
  if (!NEEDS_NORMALIZATION.test(path))
    return { kind: 'good', path, hasEncodedSlash: false, search, host: host?.[1] };
  if (/%(?![\dA-Fa-f]{2})/.test(path))
    return bad('a % in the path is not followed by two hexadecimal digits');
  if (path.includes('%00')) return bad('the path contains a null byte');
  const unresolved = path.replaceAll('\\', '%5C').replaceAll(NOT_ASCII, escape);
  const spelled = resolve(unresolved);
  if (spelled === undefined) return bad('the path is ambiguous');
  const plain = unescape(spelled);
  return {
    kind: 'good',
    path: plain,
    spelled,
    unresolved,
    hasEncodedSlash: /%2F|%5C/.test(plain),
    ...searchAndHost,
  };
}

/**
 * Returns the path without the `strip` prefix, preserving the client's consecutive slashes. Returns undefined if the
 * path has both consecutive slashes and dot segments, because services disagree on how to resolve that combination.
 *
 * @param strip - the prefix, with its slashes merged
 */
export function pathWithSlashes(
  { path, spelled = path, unresolved = spelled }: RequestTarget,
  strip: string,
): string | undefined {
  if (!unresolved.includes('//')) return withoutSegments(spelled, segmentCount(strip));
  if (unresolved.replaceAll(/\/{2,}/g, '/') !== spelled) return undefined;
  return withoutSegments(unresolved, segmentCount(strip));
}

/**
 * Decodes the needlessly escaped letters, digits, dots, dashes and underscores in the first segments of a path. Routers
 * such as Express do not decode them, and would pass `/%68ealth`, admitted as the public `/health`, to another handler.
 * Many signers escape `~`, so it is decoded only for a route that names one.
 */
export function withPlainSegments(
  target: RequestTarget,
  { authorizedSegments = 0, hasTilde = false }: GatewayRoute,
): RequestTarget {
  const { spelled, unresolved = '' } = target;
  if (spelled === undefined) return target;
  const plain = hasTilde ? /^[\w.~-]$/ : /^[\w.-]$/;
  const decoded = (path: string): string => {
    const rest = withoutSegments(path, authorizedSegments);
    const head = path.slice(0, path.length - rest.length);
    return `${head.replaceAll(ESCAPE, (each) => (plain.test(unescape(each)) ? unescape(each) : each))}${rest}`;
  };
  return { ...target, spelled: decoded(spelled), unresolved: decoded(unresolved) };
}

/** Returns the number of segments of a prefix such as `/a/b`; 0 for the empty one. */
export function segmentCount(prefix: string): number {
  return prefix === '' ? 0 : prefix.split('/').length - 1;
}

/** Returns a path without its first segments. Consecutive slashes count as one. */
export function withoutSegments(path: string, count: number): string {
  let start = 0;
  for (let left = count; left > 0; left--) {
    while (path[start] === '/') start++;
    start = path.indexOf('/', start);
    if (start < 0) return '';
  }
  return path.slice(start);
}

function bad(detail: string): BadTarget {
  return { kind: 'bad', detail };
}

/** Normalizes percent-encoding. */
function unescape(path: string): string {
  return path.replaceAll(ESCAPE, (whole) => {
    const character = String.fromCharCode(Number.parseInt(whole.slice(1), 16));
    return UNRESERVED.test(character) ? character : whole.toUpperCase();
  });
}

/** Percent-encodes the non-ASCII bytes of a query, for URLs sent to clients. Services get the query unchanged. */
export function escapedSearch(search: string): string {
  return search.replaceAll(NOT_ASCII, escape);
}

/** Percent-encodes one character. Node reads the request target as Latin-1, so each character is one byte. */
function escape(character: string): string {
  return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
}

/**
 * Resolves `.` and `..` segments. Returns undefined if a service might see a dot segment that the gateway does not:
 * one next to an escaped slash, or one followed by `;`, which some services treat as the start of a parameter.
 */
function resolve(path: string): string | undefined {
  const resolved: string[] = [];
  const segments = path.split('/').slice(1);
  for (const [at, spelled] of segments.entries()) {
    const segment = unescape(spelled);
    const isLast = at === segments.length - 1;
    if (segment === '..') resolved.pop();
    else if (segment !== '.' && segment !== '') {
      if (segment.split(SLASHES).some((part) => /^\.\.?(?:;|%3B|$)/.test(part))) return undefined;
      resolved.push(spelled);
      continue;
    }
    if (isLast) resolved.push('');
  }
  return `/${resolved.join('/')}`;
}

/** Normalizes a host for matching: lower case, without port or trailing dot. */
export function normalizeHost(host: string): string {
  return host.toLowerCase().replace(/\.?(?::\d*)?$/, '');
}

/** Whether the gateway responds with 400 because the path contains `%2F`, `%5C` or `\` and the route does not allow them. */
export function isRefused({ allowsEncodedSlashes }: GatewayRoute, { path }: RoutedRequest): boolean {
  return !allowsEncodedSlashes && /%2F|%5C/.test(path);
}
