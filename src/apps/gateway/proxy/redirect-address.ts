import type { GatewayRoute } from '../../../routing/gateway-route.ts';
import {
  escapedSearch,
  type RequestTarget,
  segmentCount,
  withoutSegments,
} from '../../../routing/request-target.ts';

const PARTS = /^([a-z]+:\/\/[^/?#]*)?([^?#]*)(\?[^#]*)?(#.*)?$/i;

/** Returns a request's HTTPS URL. Each gateway port serves both protocols, so only the default port changes (80 to 443). */
export function addressWithHttps(
  host: string,
  { path, unresolved = path, search }: Pick<RequestTarget, 'path' | 'unresolved' | 'search'>,
): string {
  return `https://${host.replace(/:(?:80)?$/, '')}${unresolved}${escapedSearch(search)}`;
}

/**
 * Returns the URL to which a route redirects. If `redirect` has no path, the request's path is kept.
 * A trailing `/*` in `redirect` is replaced by the part of the path that the route's wildcard matched.
 */
export function redirectAddress(
  { redirect = '', strip, keepsQuery = true }: GatewayRoute,
  {
    path: normalized,
    spelled: path = normalized,
    search,
  }: Pick<RequestTarget, 'path' | 'spelled' | 'search'>,
): string {
  const [, origin = '', redirectPath = '', query = '', fragment = ''] = PARTS.exec(redirect) ?? [];
  // Strip leading slashes: a location that starts with `//` would name another host (open redirect).
  const rest = withoutSegments(path, segmentCount(strip)).replace(/^\/+/, '');
  const targetPath =
    redirectPath === ''
      ? path
      : redirectPath.endsWith('/*')
        ? `${redirectPath.slice(0, -1)}${rest}`
        : redirectPath;
  const requestQuery = query !== '' || !keepsQuery ? '' : escapedSearch(search);
  return `${origin}${targetPath}${query}${requestQuery}${fragment}`;
}
