import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { DEFAULT_DOCUMENT } from '../../shared/default-document.ts';
import { DASHBOARD_LIMITS } from '../dashboard-limits.ts';
import type { UnservedRow } from '../dashboard-update.ts';
import type { GatewayGuide } from '../sources/gateway-guide.ts';
import type { RouteRow } from '../sources/routes-data.ts';
import type { ServiceTable } from './service-table.ts';

/** The services to which the live gateway configuration routes requests. */
export class RouteTargets {
  readonly #guide: GatewayGuide;
  #revision: number | undefined;
  #routes: readonly RouteRow[] = [];

  constructor(guide: GatewayGuide) {
    this.#guide = guide;
  }

  /** Reads the configuration if it has changed, and forgets it if the viewer may no longer read it. */
  async refresh(client: Client, call: ReadOptions): Promise<void> {
    const history = await ifAllowed(client.gateway.history(call));
    if (history === undefined) {
      this.#revision = undefined;
      this.#routes = [];
      return;
    }
    const [{ revision } = { revision: 0 }] = history;
    if (revision === this.#revision) return;
    const live = await client.gateway.read(call);
    this.#revision = live?.revision ?? 0;
    this.#routes = this.#guide.routes(live?.document ?? DEFAULT_DOCUMENT);
  }

  /** Lists the services that have a route, but no instance that accepts requests. */
  unserved(table: ServiceTable): readonly UnservedRow[] {
    const isDown = (name: string): boolean => (table.row(name)?.passing ?? 0) === 0;
    const found = new Map<string, RouteRow[]>();
    for (const route of this.#routes)
      for (const name of route.services.filter(isDown)) {
        if (route.isDefault && table.row(name) === undefined) continue;
        found.getOrInsertComputed(name, () => []).push(route);
      }
    return Array.from(found, ([service, routes]) => ({
      service,
      health: routes.some(({ services }) => services.every(isDown)) ? 'sick' : 'warning',
      routes: routes.slice(0, DASHBOARD_LIMITS.notesMax).map(({ fits }) => fits),
      routeCount: routes.length,
    }));
  }
}
