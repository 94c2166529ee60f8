import type { GatewayRoute, RouteTable } from '../../../routing/gateway-route.ts';
import { Upstream, type UpstreamDependencies } from './upstream.ts';

/**
 * The upstream services of all routes. A service keeps its instances' state across configuration changes that do not
 * affect it.
 */
export class Upstreams {
  readonly #dependencies: UpstreamDependencies;
  #all = new Map<string, Upstream>();

  constructor(dependencies: UpstreamDependencies) {
    this.#dependencies = dependencies;
  }

  get all(): readonly Upstream[] {
    return [...this.#all.values()];
  }

  /** Problems with the TLS files for upstream services. */
  get problems(): readonly string[] {
    return this.all.flatMap(({ problem }) => problem ?? []);
  }

  /** Starts watching the services of a route table, before their first request arrives. */
  applyTable(table: RouteTable): void {
    const before = this.#all;
    const names = new Set(table.routes.flatMap(servicesOf));
    this.#all = new Map();
    for (const name of names) {
      const service = table.serviceOf(name);
      const known = before.get(name);
      this.#all.set(
        name,
        known?.adopt(service) === true ? known : new Upstream(service, this.#dependencies, known),
      );
    }
    for (const [name, upstream] of before) {
      if (this.#all.get(name) !== upstream) upstream.close();
      if (!this.#all.has(name)) this.#dependencies.cache?.evict(name);
    }
  }

  /** Returns a service's upstream. A removed one is recreated, since a request from an earlier configuration may need it. */
  of(name: string, table: RouteTable): Upstream {
    return this.#all.getOrInsertComputed(name, () => new Upstream(table.serviceOf(name), this.#dependencies));
  }

  close(): void {
    for (const upstream of this.#all.values()) upstream.close();
  }
}

/** Returns the names of the services that receive a route's requests or mirrored copies, or authenticate them. */
export function servicesOf({ targets, filters }: GatewayRoute): readonly string[] {
  const auth = filters?.forwardAuth === undefined ? [] : [filters.forwardAuth];
  return [...targets, ...(filters?.mirrors ?? []), ...auth].map(({ service }) => service);
}
