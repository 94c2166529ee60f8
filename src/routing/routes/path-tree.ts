import type { GatewayRoute, RoutedRequest } from '../gateway-route.ts';
import type { Preflight } from './preflight.ts';
import { compareMatches, matchesRequest, matchKey, type RouteMatch } from './route-match.ts';
import type { Slices } from './slices.ts';

/** A route with its conditions. */
export interface IndexedRoute {
  readonly match: RouteMatch;
  readonly route: GatewayRoute;
}

/** A node of the path trie: the routes of one path, and its child nodes. Most nodes have only one of the fields. */
export interface PathNode {
  below?: Map<string, PathNode>;
  exact?: IndexedRoute[];
  prefix?: IndexedRoute[];
  /** For each route that has other API versions: all of its versions, including itself. */
  versions?: Map<IndexedRoute, readonly IndexedRoute[]>;
}

/** Header with which callers select among API versions that share a path. */
export const VERSION_HEADER = 'api-version';

/** Adds a route to the trie whose root is the path `/`. */
export function addRoute(root: PathNode, indexed: IndexedRoute): void {
  const { path, isPrefix } = indexed.match;
  let node = root;
  for (const part of path.split('/').slice(1)) {
    node.below ??= new Map();
    node = node.below.getOrInsertComputed(part, () => ({}));
  }
  if (isPrefix) (node.prefix ??= []).push(indexed);
  else (node.exact ??= []).push(indexed);
}

/**
 * Sorts the routes into matching order. Call it once all have been added.
 *
 * @param versioned - receives the routes that differ from another route only in API version
 */
export function* settle(node: PathNode, versioned: Set<GatewayRoute>): Slices<void> {
  for (const routes of [node.exact ?? [], node.prefix ?? []]) {
    routes.sort((one, other) => compareMatches(one.match, other.match));
    if (routes.length > 1 && routes.some((each) => versionOf(each) !== undefined))
      noteVersions(node, routes, versioned);
  }
  yield;
  for (const each of node.below?.values() ?? []) yield* settle(each, versioned);
}

function noteVersions(node: PathNode, routes: readonly IndexedRoute[], versioned: Set<GatewayRoute>): void {
  for (const group of Map.groupBy(routes, ({ match }) => matchKey(match)).values()) {
    if (new Set(group.map(versionOf)).size === 1) continue;
    for (const each of group) {
      const versions = group.filter((other) => areVersions(each, other));
      if (new Set(versions.map(versionOf)).size === 1) continue;
      (node.versions ??= new Map()).set(each, versions);
      versioned.add(each.route);
    }
  }
}

/**
 * Whether the `api-version` header may select between two routes. If either is unversioned, both must be equally
 * specific; otherwise callers could use the header to bypass the guards of the more specific route.
 */
function areVersions(one: IndexedRoute, other: IndexedRoute): boolean {
  const haveBoth = versionOf(one) !== undefined && versionOf(other) !== undefined;
  return haveBoth || compareMatches(one.match, other.match) === 0;
}

function versionOf({ route }: IndexedRoute): string | undefined {
  return route.api?.version;
}

/**
 * Finds the route for a request: an exact path match, or else the longest prefix match.
 *
 * @param preflight - for a CORS preflight, collects the routes that the announced request might take
 */
export function findRoute(
  root: PathNode,
  request: RoutedRequest,
  preflight?: Preflight,
): GatewayRoute | undefined {
  const { path } = request;
  const passed: PathNode[] = [root];
  let node: PathNode | undefined = root;
  for (let start = 1; node !== undefined && start <= path.length;) {
    const slash = path.indexOf('/', start);
    const end = slash === -1 ? path.length : slash;
    node = node.below?.get(path.slice(start, end));
    if (node !== undefined) passed.push(node);
    start = end + 1;
  }
  const exact = node === undefined ? undefined : firstMatching(node, node.exact, request, preflight);
  if (exact !== undefined) return exact;
  for (const each of passed.toReversed()) {
    const found = firstMatching(each, each.prefix, request, preflight);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Finds the first matching route. Among equally specific routes, one that lists the request's method explicitly beats
 * one that matches a `HEAD` or a preflight only through `GET`.
 */
function firstMatching(
  { versions }: PathNode,
  routes: readonly IndexedRoute[] = [],
  request: RoutedRequest,
  preflight: Preflight | undefined,
): GatewayRoute | undefined {
  let first: IndexedRoute | undefined;
  for (const each of routes) {
    if (first !== undefined && compareMatches(first.match, each.match) !== 0) break;
    const others = versions?.get(each);
    if (preflight !== undefined) notePossible(preflight, each, others, request);
    if (!matchesRequest(each.match, request) || !isRequestedVersion(each, others, request)) continue;
    first ??= each;
    const { methods } = each.match;
    const isNamed = methods.length === 0 || methods.includes(request.method);
    if (isNamed && versionOf(each) === versionOf(first)) return each.route;
  }
  return first?.route;
}

/**
 * Adds a route to `possible` if the request announced by a CORS preflight might match it. If that request may carry
 * `api-version`, the route's other versions are considered too.
 */
function notePossible(
  { headers, possible }: Preflight,
  indexed: IndexedRoute,
  versions: readonly IndexedRoute[] | undefined,
  request: RoutedRequest,
): void {
  const mayChoose = headers.has(VERSION_HEADER);
  if (!mayChoose && !isRequestedVersion(indexed, versions, request)) return;
  for (const each of (mayChoose ? versions : undefined) ?? [indexed])
    if (matchesRequest(each.match, request, headers)) possible.add(each.route);
}

/**
 * Whether a route serves the API version that the caller requests. Among routes that differ only in version,
 * the unversioned route is the fallback for requests that match none of the versions.
 */
function isRequestedVersion(
  indexed: IndexedRoute,
  versions: readonly IndexedRoute[] | undefined,
  request: RoutedRequest,
): boolean {
  if (versions === undefined) return true;
  const requestedVersion = request.headers[VERSION_HEADER];
  const version = versionOf(indexed);
  if (version === requestedVersion) return true;
  if (version !== undefined && requestedVersion !== undefined) return false;
  return !versions.some(
    (other) => versionOf(other) === requestedVersion && matchesRequest(other.match, request),
  );
}
