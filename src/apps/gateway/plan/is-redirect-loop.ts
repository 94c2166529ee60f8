import type { GatewayRoute, RoutedRequest, RouteTable } from '../../../routing/gateway-route.ts';
import { sampleRequest } from '../../../routing/sample-request.ts';
import { redirectAddress } from '../proxy/redirect-address.ts';

/** Number of redirects after which browsers give up. */
const REDIRECTS_MAX = 20;

/**
 * Whether a route's redirect starts a redirect loop through this or other routes.
 * A redirect to a different host counts as leaving the gateway, which ends the chain.
 */
export function isRedirectLoop(table: RouteTable, route: GatewayRoute, request: RoutedRequest): boolean {
  let present = route;
  let current = request;
  for (let count = 0; count < REDIRECTS_MAX; count++) {
    if (present.redirect === undefined) return false;
    const search = current.query.size === 0 ? '' : `?${current.query.toString()}`;
    const next = sampleRequest(current.method, redirectAddress(present, { path: current.path, search }));
    if (typeof next === 'string' || (next.host !== '' && next.host !== current.host)) return false;
    current = { ...next, host: current.host, headers: current.headers };
    const found = table.find(current);
    if (found === undefined) return false;
    present = found;
  }
  return true;
}
