import { listsOrigin } from '../../../routing/lists-origin.ts';
import type { HttpRequest } from '../../shared/http-exchange.ts';
import { Problem } from '../../shared/problem.ts';

type Headers = Readonly<Record<string, string>>;

/** Seconds for which browsers cache a preflight response. */
const PREFLIGHT_S = 600;
/** Response headers that scripts may read, besides the CORS-safelisted ones. */
const EXPOSED = [
  'api-version, deprecation, etag, link, location, ratelimit, ratelimit-policy',
  'retry-after, sunset, www-authenticate, x-request-id',
].join(', ');

/** The CORS headers for a request (Fetch standard, "CORS protocol"). */
export interface CorsHeaders {
  /** Headers for every response, including rejections. */
  readonly headers: Headers;
  /** Headers of the preflight response. Undefined for any other request. */
  readonly preflight?: Headers;
}

/**
 * Applies CORS: decides whether a page from another origin may read the response.
 *
 * @param origins - exact origins, subdomain patterns such as `https://*.example.com`, or `*` for any. If empty, CORS is
 *   left to the service.
 * @throws Problem `origin-not-allowed` for a preflight request, so that developers see why their page fails
 */
export function corsHeadersFor({ method, headers }: HttpRequest, origins: readonly string[]): CorsHeaders {
  if (origins.length === 0) return { headers: {} };
  const { origin } = headers;
  const isNamed = origin !== undefined && listsOrigin(origins, origin);
  const isAllowed = isNamed || origins.includes('*');
  const common: Headers = {
    // Send `Vary` even if the request has no `Origin`; otherwise a cache could reuse this response for a cross-origin
    // request.
    vary: 'Origin',
    ...(isAllowed && {
      'access-control-allow-origin': isNamed ? origin : '*',
      'access-control-expose-headers': EXPOSED,
    }),
    // Allow credentials only for listed origins. With `*`, any page could otherwise act with the user's credentials.
    ...(isNamed && { 'access-control-allow-credentials': 'true' }),
  };
  const wanted = headers['access-control-request-method'];
  if (method !== 'OPTIONS' || origin === undefined || wanted === undefined) return { headers: common };
  if (!isAllowed)
    throw new Problem('origin-not-allowed', `the origin ${origin} is not allowed`, { headers: common });
  const names = headers['access-control-request-headers'];
  const preflight = {
    ...common,
    vary: 'Origin, Access-Control-Request-Method, Access-Control-Request-Headers',
    'access-control-allow-methods': wanted,
    ...(names !== undefined && { 'access-control-allow-headers': names }),
    'access-control-max-age': String(PREFLIGHT_S),
  };
  return { headers: common, preflight };
}
