import type { GatewayRoute, RoutedRequest } from '../gateway-route.ts';
import { listsOrigin } from '../lists-origin.ts';

/**
 * Headers that a request may have although its preflight does not list them: CORS-safelisted ones (Fetch standard),
 * and `cookie`.
 */
const UNANNOUNCED = ['accept', 'accept-language', 'content-language', 'content-type', 'range', 'cookie'];

/**
 * A CORS preflight, in which a browser asks whether a page may send a request. It lists that request's header names only.
 */
export interface Preflight {
  readonly origin: string;
  /** Headers that the actual request may have, in lower case. */
  readonly headers: ReadonlySet<string>;
  /** Routes that the actual request may take, depending on its header values. The most specific comes first. */
  readonly possible: Set<GatewayRoute>;
}

/** Parses a CORS preflight; undefined for any other request. */
export function preflightOf(request: RoutedRequest): Preflight | undefined {
  if (request.method !== 'OPTIONS') return undefined;
  const { headers } = request;
  const {
    origin,
    'access-control-request-method': requestedMethod,
    'access-control-request-headers': names,
  } = headers;
  if (typeof origin !== 'string' || requestedMethod === undefined) return undefined;
  const announced = String(names ?? '')
    .toLowerCase()
    .split(/[\s,]+/);
  return { origin, headers: new Set([...UNANNOUNCED, ...announced]), possible: new Set() };
}

/**
 * Chooses the route that responds to a CORS preflight, although the header values of the actual request are unknown.
 * `sure` wins if it has CORS rules, because the actual request may still take it.
 * Otherwise the first possible route that allows the page's origin wins.
 *
 * @param sure - the route that matches whatever the header values are
 */
export function routeForPreflight(
  { origin, possible }: Preflight,
  sure: GatewayRoute | undefined,
): GatewayRoute | undefined {
  if (sure !== undefined && sure.guards.origins.length > 0) return sure;
  const routes = [...possible];
  return (
    routes.find(({ guards }) => listsOrigin(guards.origins, origin)) ??
    routes.find(({ guards }) => guards.origins.includes('*')) ??
    sure ??
    routes[0]
  );
}
