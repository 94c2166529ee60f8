import type { GatewayRoute, RouteTable } from '../../../routing/gateway-route.ts';
import type { GatewaySettings } from '../../../routing/gateway-settings.ts';
import { allRoutes } from '../../../routing/routes/compile-settings.ts';
import { compareMatches, type RouteMatch, routeMatch } from '../../../routing/routes/route-match.ts';

export interface OrderedRoute {
  readonly match: RouteMatch;
  readonly route: GatewayRoute;
}

/**
 * Lists the routes in the order in which gateways match them: by host, then path, then the other conditions. The first
 * matching route gets a request, unless the `api-version` header selects another.
 *
 * @param table - compiled from the same configuration
 */
export function inMatchingOrder(settings: GatewaySettings, table: RouteTable): readonly OrderedRoute[] {
  const matches = allRoutes(settings).map(routeMatch);
  return table.routes
    .flatMap((route, position) => {
      const match = matches[position];
      return match === undefined ? [] : [{ route, match }];
    })
    .toSorted((one, other) => compare(one.match, other.match));
}

function compare(one: RouteMatch, other: RouteMatch): number {
  return (
    hostRank(other) - hostRank(one) ||
    Number(one.isPrefix) - Number(other.isPrefix) ||
    other.path.split('/').length - one.path.split('/').length ||
    compareMatches(one, other)
  );
}

/** Ranks a route by its most specific host. An exact name beats a wildcard, and a longer wildcard beats a shorter one. */
function hostRank({ hosts }: RouteMatch): number {
  const ranks = hosts.map((host) =>
    host.startsWith('*') ? host.split('.').length : host === '' ? 0 : Infinity,
  );
  return Math.min(Math.max(...ranks), Number.MAX_SAFE_INTEGER);
}
