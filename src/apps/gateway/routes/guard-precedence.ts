import type { GatewayRoute, RouteTable } from '../gateway-route.ts';
import { accessRulesOf, loosePath } from './bypass-check.ts';
import type { IndexedRoute } from './path-tree.ts';
import { RouteIndex } from './route-index.ts';
import type { Slices } from './slices.ts';

/** The conditions that a caller could avoid, and still reach the same resource. */
const ANY_CALLER = { hosts: [''], headers: [], cookies: [], query: [] };

/**
 * Compiles a table's `find`. The built-in routes are public. So one of them does not apply to a method and path that a
 * configured route guards for the same service, unless that service is Kvorum's own shop.
 *
 * @param all - index of the configured and the built-in routes
 */
export function* compileGuardPrecedence(
  all: RouteIndex,
  configured: readonly IndexedRoute[],
  builtIn: readonly IndexedRoute[],
): Slices<RouteTable['find']> {
  const contested = new Map<GatewayRoute, { readonly service: string; readonly guarded: RouteIndex }>();
  for (const { route: own } of builtIn) {
    const service = own.targets[0]?.service ?? '';
    const guarded = configured
      .filter(
        ({ route }) => route.targets.some((each) => each.service === service) && accessRulesOf(route) !== '',
      )
      .map(widenToResources);
    if (guarded.length > 0) contested.set(own, { service, guarded: yield* indexOf(guarded) });
  }
  if (contested.size === 0) return (request) => all.find(request);
  const withoutBuiltIn = yield* indexOf(configured);
  return (request, isShop = () => true) => {
    const route = all.find(request);
    const rival = route && contested.get(route);
    if (rival === undefined || isShop(rival.service)) return route;
    const resource = {
      method: request.method,
      host: '',
      path: loosePath(request.path),
      headers: {},
      query: request.query,
    };
    return rival.guarded.find(resource) === undefined ? route : withoutBuiltIn.find(request);
  };
}

/** Returns a route that matches all that this one guards in its service. If it changes the path, that may be any. */
function widenToResources({ route, match }: IndexedRoute): IndexedRoute {
  const changesPath = route.strip !== '' || route.rewrites !== undefined;
  const paths = changesPath ? { path: '', isPrefix: true } : { path: loosePath(match.path) };
  return { route, match: { ...match, ...ANY_CALLER, ...paths } };
}

function* indexOf(routes: readonly IndexedRoute[]): Slices<RouteIndex> {
  const index = new RouteIndex();
  for (const route of routes) {
    index.add(route);
    yield;
  }
  yield* index.settle();
  return index;
}
