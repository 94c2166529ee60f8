import type { GatewayRoute, RoutedRequest, RouteTable } from '../gateway-route.ts';
import { redirectAddress } from '../proxy/redirect-address.ts';
import { sampleRequest } from './sample-request.ts';

/** Number of redirects after which browsers give up. */
const REDIRECTS_MAX = 20;

/**
 * Whether a route's redirect starts a redirect loop through this or other routes.
 * A redirect to a different host counts as leaving the gateway, which ends the chain.
 */
export function isRedirectLoop(table: RouteTable, route: GatewayRoute, request: RoutedRequest): boolean {
  let present = route;
  let asked = request;
  for (let count = 0; count < REDIRECTS_MAX; count++) {
    if (present.redirect === undefined) return false;
    const search = asked.query.size === 0 ? '' : `?${asked.query.toString()}`;
    const next = sampleRequest(asked.method, redirectAddress(present, { path: asked.path, search }));
    if (typeof next === 'string' || (next.host !== '' && next.host !== asked.host)) return false;
    asked = { ...next, host: asked.host, headers: asked.headers };
    const found = table.find(asked);
    if (found === undefined) return false;
    present = found;
  }
  return true;
}
