/**
 * Services read paths more loosely than the gateway: Express ignores case and a trailing slash, Tomcat ignores
 * `;parameters`, and most decode percent-encoding. So `/ADMIN;x/users` could reach a protected `/admin/*` through
 * another route to the same service. This check routes the loose reading too.
 */

import type { GatewayRoute, RoutedRequest, RouteTable } from '../gateway-route.ts';
import type { IndexedRoute } from './path-tree.ts';
import { RouteIndex } from './route-index.ts';
import type { RouteMatch } from './route-match.ts';
import type { Slices } from './slices.ts';

/** The routes of one service. */
interface LooseRoutes {
  /** The protected routes, by the loose reading of their paths. */
  readonly index: RouteIndex;
  /** The conditions of each route as they were configured. */
  readonly matches: ReadonlyMap<GatewayRoute, RouteMatch>;
}

const HAS_OTHER_SPELLING = /[A-Z;%]|\/$/;

/** Compiles a table's `findBypassed`. Undefined if all routes of each service have the same access rules. */
export function* compileBypassCheck(routes: Iterable<IndexedRoute>): Slices<RouteTable['findBypassed']> {
  const byService = new Map<string, IndexedRoute[]>();
  for (const each of routes)
    for (const { service } of each.route.targets) byService.getOrInsertComputed(service, () => []).push(each);
  const checked = new Map<string, LooseRoutes>();
  for (const [service, group] of byService) {
    if (new Set(group.map(({ route }) => accessRulesOf(route))).size === 1) continue;
    const index = new RouteIndex();
    for (const { match, route } of group) {
      if (accessRulesOf(route) !== '') index.add({ match: { ...match, path: loosePath(match.path) }, route });
      yield;
    }
    yield* index.settle();
    checked.set(service, { index, matches: new Map(group.map(({ route, match }) => [route, match])) });
  }
  if (checked.size === 0) return undefined;
  return (route, request) => {
    for (const { service } of route.targets) {
      const loose = checked.get(service);
      const bypassed = loose && findBypassed(loose, route, request);
      if (bypassed !== undefined) return bypassed;
    }
    return undefined;
  };
}

function findBypassed(
  { index, matches }: LooseRoutes,
  route: GatewayRoute,
  request: RoutedRequest,
): GatewayRoute | undefined {
  const { method, host, path } = request;
  // The getters keep the request's headers and query unparsed until a route needs them.
  const other = index.find({
    method,
    host,
    path: loosePath(path),
    get headers() {
      return request.headers;
    },
    get query() {
      return request.query;
    },
  });
  if (other === undefined || other === route) return undefined;
  const own = matches.get(route);
  const theirs = matches.get(other);
  if (own === undefined || theirs === undefined) return undefined;
  // The other route matches this spelling too, and has lost by the usual priorities.
  if (path === theirs.path || (theirs.isPrefix && path.startsWith(`${theirs.path}/`))) return undefined;
  // A route that is at least as specific is a deliberate exception.
  const longer = loosePath(own.path).length - loosePath(theirs.path).length;
  if (longer > 0 || (longer === 0 && (theirs.isPrefix || !own.isPrefix))) return undefined;
  return accessRulesOf(other) === accessRulesOf(route) ? undefined : other;
}

/** Returns a text that is equal for routes which admit the same clients, and empty for a public route. */
export function accessRulesOf({ name, guards: { auth, roles, scopes }, filters }: GatewayRoute): string {
  const { forwardAuth, addresses } = filters ?? {};
  if (auth.length === 0 && forwardAuth === undefined && addresses === undefined) return '';
  // Address rules are not compared. A route that has any includes its name instead, so it differs from every other
  // route.
  return JSON.stringify([auth, roles, scopes, forwardAuth, addresses && name]);
}

/** Returns what all spellings of a normalized path have in common. The root becomes the empty string. */
export function loosePath(path: string): string {
  if (!HAS_OTHER_SPELLING.test(path)) return path;
  return path
    .replaceAll(/(?:;|%3B)[^/]*/g, '')
    .replaceAll(/%[2-7][\dA-F]/g, decodeURIComponent)
    .replaceAll(/[/\\]+/g, '/')
    .replace(/\/$/, '')
    .toLowerCase();
}
