import type { ServerCall } from '../../../http/forwarding/server-call.ts';
import type { GatewayRoute, RouteTable } from '../../../routing/gateway-route.ts';
import type { CookieScope, StickyCookies } from '../instances/sticky-cookies.ts';
import type { Upstream } from '../instances/upstream.ts';
import type { Upstreams } from '../instances/upstreams.ts';

/** The service that gets a request, and the client's sticky session state. */
export interface Destination {
  readonly upstream: Upstream;
  /** Id of the instance that served this client before. */
  readonly stickTo: string | undefined;
  /** Returns the `Set-Cookie` values that pin the client to this instance and service, omitting those it already has. */
  readonly cookiesFor: (instanceId: string) => readonly string[];
}

export interface DestinationDependencies {
  readonly table: RouteTable;
  readonly upstreams: Upstreams;
  /** Sticky session cookies. Without them, callers are not pinned to an instance. */
  readonly stickyCookies: StickyCookies | undefined;
}

/** Chooses the service for a request. If any of the route's services is sticky, a client keeps its first-chosen service. */
export function destinationOf(
  call: ServerCall,
  route: GatewayRoute,
  proto: string,
  { table, upstreams, stickyCookies }: DestinationDependencies,
): Destination {
  const { socket } = call;
  const all = route.targets.map(({ service }) => upstreams.of(service, table));
  const cookie = all.some(isSticky) ? (call.headers['cookie'] ?? '') : '';
  // Name the sticky cookie after the set of services. All routes to that set then use the same service,
  // so a page and its scripts come from the same version.
  const group = all.length > 1 && all.some(isSticky) ? all.map(nameOf).toSorted().join(',') : undefined;
  const chosen = group === undefined ? undefined : stickyCookies?.read(group, cookie);
  const known = all.length === 1 ? all[0] : all.find((each) => each.loginOf(socket) !== undefined);
  const upstream =
    known ?? all.find((each) => nameOf(each) === chosen) ?? upstreams.of(pickWeightedService(route), table);
  const name = nameOf(upstream);
  const instance = isSticky(upstream) ? stickyCookies?.read(name, cookie) : undefined;
  return {
    upstream,
    stickTo: upstream.loginOf(socket) ?? instance,
    cookiesFor: (id) => {
      const isNew = isSticky(upstream) && id !== instance;
      if (stickyCookies === undefined || (!isNew && group === undefined)) return [];
      const scope = scopeOf(route, proto, call.header('sec-fetch-site'));
      return [
        ...(isNew ? [stickyCookies.write(name, id, scope)] : []),
        ...(group !== undefined && name !== chosen ? [stickyCookies.write(group, name, scope)] : []),
      ];
    },
  };
}

function nameOf({ service }: Upstream): string {
  return service.name;
}

function isSticky({ service }: Upstream): boolean {
  return service.sticky !== 'no';
}

/** Returns the sticky cookie's attributes. Cross-site pages need `SameSite=None`, or the browser does not send it back. */
function scopeOf({ guards }: GatewayRoute, proto: string, site: string | undefined): CookieScope {
  const isForOtherSites = site === 'cross-site' || guards.origins.some((origin) => origin !== '*');
  return { isSecure: proto === 'https', isForOtherSites };
}

/** Picks one of the services at random, weighted by their shares. */
function pickWeightedService({ targets }: GatewayRoute): string {
  const [first] = targets;
  let point = Math.random() * targets.reduce((sum, { share }) => sum + share, 0);
  if (targets.length > 1) for (const { service, share } of targets) if ((point -= share) < 0) return service;
  return first?.service ?? '';
}
