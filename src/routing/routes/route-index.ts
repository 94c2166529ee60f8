import type { GatewayRoute, RoutedRequest } from '../gateway-route.ts';
import { addRoute, findRoute, type IndexedRoute, type PathNode, settle } from './path-tree.ts';
import { type Preflight, preflightOf, routeForPreflight } from './preflight.ts';
import type { Slices } from './slices.ts';

/** Maximum length of a host name (RFC 1035, section 2.3.4). */
const HOST_LENGTH_MAX = 255;

/**
 * Finds the most specific route: by host, then path, then the other conditions. Routes are indexed by host and
 * path segment, so a lookup among a thousand routes costs no more than among ten.
 */
export class RouteIndex {
  readonly #hosts = new Map<string, PathNode>();
  readonly #versioned = new Set<GatewayRoute>();

  /** Routes that differ from another route only in API version. The `api-version` header selects between them. */
  get versioned(): ReadonlySet<GatewayRoute> {
    return this.#versioned;
  }

  /** Adds a route. Among equally specific routes, the first one added wins. */
  add(indexed: IndexedRoute): void {
    for (const host of indexed.match.hosts) {
      const root = this.#hosts.get(host) ?? {};
      this.#hosts.set(host, root);
      addRoute(root, indexed);
    }
  }

  /** Sorts the routes into matching order. Call it once all have been added. */
  *settle(): Slices<void> {
    for (const root of this.#hosts.values()) yield* settle(root, this.#versioned);
  }

  find(request: RoutedRequest): GatewayRoute | undefined {
    const preflight = preflightOf(request);
    const sure = this.#find(request, preflight);
    return preflight === undefined ? sure : routeForPreflight(preflight, sure);
  }

  #find(request: RoutedRequest, preflight: Preflight | undefined): GatewayRoute | undefined {
    const { host } = request;
    const hasNamedHosts = this.#hosts.size > (this.#hosts.has('') ? 1 : 0);
    if (!hasNamedHosts || host.length > HOST_LENGTH_MAX) return this.#findFor('', request, preflight);
    const exact = host === '' ? undefined : this.#findFor(host, request, preflight);
    if (exact !== undefined) return exact;
    for (let dot = host.indexOf('.'); dot !== -1; dot = host.indexOf('.', dot + 1)) {
      const found = this.#findFor(`*${host.slice(dot)}`, request, preflight);
      if (found !== undefined) return found;
    }
    return this.#findFor('', request, preflight);
  }

  #findFor(host: string, request: RoutedRequest, preflight: Preflight | undefined): GatewayRoute | undefined {
    const root = this.#hosts.get(host);
    return root === undefined ? undefined : findRoute(root, request, preflight);
  }
}
