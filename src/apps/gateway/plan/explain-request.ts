import type { GatewayRoute, RoutedRequest, RouteTable } from '../../../routing/gateway-route.ts';
import type { GatewaySettings } from '../../../routing/gateway-settings.ts';
import { allRoutes, compileSettings } from '../../../routing/routes/compile-settings.ts';
import { VERSION_HEADER } from '../../../routing/routes/path-tree.ts';
import { listOf } from '../../../routing/units.ts';

const ROUTES_MAX = 5;
/** Paths that the gateway always serves itself, regardless of the routes. */
const RESERVED_PATHS = /^\/(livez|readyz|_kvorum\/(docs|openapi\.json))$/;
/** Paths that the gateway serves itself if no route matches them. */
const FALLBACK_PATHS = /^\/(docs|openapi\.json)$/;

/** Lists the routes that match a request, best match first. Each would get the request if those before it did not exist. */
export function matchingRoutes(settings: GatewaySettings, request: RoutedRequest): readonly GatewayRoute[] {
  const found: GatewayRoute[] = [];
  let routes = allRoutes(settings);
  while (found.length < ROUTES_MAX) {
    const table = compileSettings({ ...settings, routes, shop: false }, { revision: 0 });
    const route = table.find(request);
    if (route === undefined) break;
    found.push(route);
    const position = table.routes.indexOf(route);
    routes = routes.filter((_, each) => each !== position);
  }
  return found;
}

/**
 * Whether the gateway serves a request itself, with its documentation or a health check.
 *
 * @param route - the route that matches the request
 */
export function isForGateway({ method, path }: RoutedRequest, route: GatewayRoute | undefined): boolean {
  if (method !== 'GET' && method !== 'HEAD') return false;
  return RESERVED_PATHS.test(path) || (route === undefined && FALLBACK_PATHS.test(path));
}

/** Suggests another method, version, path or host with which the request would match a route; undefined if there is none. */
export function nearMiss(
  settings: GatewaySettings,
  table: RouteTable,
  request: RoutedRequest,
): string | undefined {
  const routes = allRoutes(settings);
  const methods = routes.flatMap((route) => listOf(route.method)).map((each) => each.toUpperCase());
  for (const method of new Set(methods)) {
    const route = table.find({ ...request, method });
    if (route !== undefined) return `${route.name} would match with the method ${method}`;
  }
  const { [VERSION_HEADER]: version, ...headers } = request.headers;
  const unversioned = version === undefined ? undefined : table.find({ ...request, headers });
  if (unversioned !== undefined)
    return `${unversioned.name} would match without the header ${VERSION_HEADER}`;
  // A request without a host matches no host-specific route.
  const hosts = request.host === '' ? routes.flatMap((route) => listOf(route.host)) : [];
  for (const host of new Set(hosts)) {
    const route = table.find({ ...request, host: host.toLowerCase().replace('*', 'any') });
    if (route !== undefined) return `${route.name} would match for the host ${host}`;
  }
  const above = routes.map(({ path = '/*' }) => path).find((path) => isBelow(request.path, path));
  if (above === undefined) return undefined;
  return `${above} matches no subpaths, but ${withoutSlash(above)}/* would`;
}

/** Whether a path is below a route's exact path, or differs from it only by a trailing slash. */
function isBelow(path: string, exact: string): boolean {
  return !exact.endsWith('/*') && path !== exact && `${path}/`.startsWith(`${withoutSlash(exact)}/`);
}

function withoutSlash(path: string): string {
  return path.replace(/\/$/, '');
}
