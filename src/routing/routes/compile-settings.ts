import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { durationWithin } from '../../lib/text/duration.ts';
import { AddressList } from '../filters/address-list.ts';
import {
  canonicalName,
  compileHeaders,
  headerVariablesIn,
  isCredential,
  isListed,
} from '../filters/header-rules.ts';
import type { GatewayService, HttpsRules, RouteTable } from '../gateway-route.ts';
import type { GatewaySettings, HttpsSettings, RouteSettings, ServiceSettings } from '../gateway-settings.ts';
import { CACHE_DURATION_RANGE, parseOrThrow, readTimeout } from '../units.ts';
import { compileBypassCheck } from './bypass-check.ts';
import { compileRoute, nameOf } from './compile-route.ts';
import type { IndexedRoute } from './path-tree.ts';
import { RouteIndex } from './route-index.ts';
import { routeMatch } from './route-match.ts';
import { SHOP_ROUTES } from './shop-route-settings.ts';
import { atOnce, type Slices } from './slices.ts';

/** Headers with which IIS, Symfony and others let a client replace the path that forward authentication has checked. */
const PATH_OVERRIDES = ['x-original-url', 'x-rewrite-url'];

interface CompileOptions {
  /** Revision of the configuration in the store, or 0 for a file. */
  readonly revision: number;
  /** Whether this is `DEFAULT_DOCUMENT`, because no configuration was applied. */
  readonly isDefault?: boolean;
}

/**
 * Compiles a configuration into the table with which a gateway routes requests.
 *
 * @param settings - as validated by `readSettings`
 * @throws StoreError CONFIG_INVALID if the configuration was not validated and is invalid
 */
export function compileSettings(settings: GatewaySettings, options: CompileOptions): RouteTable {
  return atOnce(compileSteps(settings, options));
}

/**
 * A table's compiled routes, keyed by each route's settings, for reuse by the next configuration.
 * They are valid only while `context` (policies, services, error pages and maintenance mode) is unchanged.
 */
interface Compiled {
  readonly context: string;
  readonly routes: ReadonlyMap<string, IndexedRoute>;
}

const compiled = new WeakMap<RouteTable, Compiled>();

/**
 * Like `compileSettings`, but yields after each route.
 *
 * @param before - table of the previous configuration, whose unchanged routes are reused
 */
export function* compileSteps(
  settings: GatewaySettings,
  { revision, isDefault = false, before }: CompileOptions & { readonly before?: RouteTable },
): Slices<RouteTable> {
  const { policies, services: own, errorPages, maintenance } = settings;
  const context = JSON.stringify([policies, own, errorPages, maintenance]);
  const last = before && compiled.get(before);
  const cached = last?.context === context ? last.routes : new Map<string, IndexedRoute>();
  const services = new Map(
    Object.entries(own ?? {}).map(([name, service]) => [name, compileService(name, service)]),
  );
  const serviceOf = (name: string): GatewayService =>
    services.get(name) ?? { ...compileService(name, {}), ...(isDefault && { isShopOnly: true }) };
  const names = new Set<string>();
  const routes = new Map<string, IndexedRoute>();
  const index = new RouteIndex();
  for (const route of allRoutes(settings)) {
    const name = unusedName(nameOf(route), names);
    names.add(name);
    const text = JSON.stringify([name, route]);
    const indexed = cached.get(text) ?? compileOne(route, name, settings, serviceOf);
    routes.set(text, indexed);
    index.add(indexed);
    yield;
  }
  yield* index.settle();
  for (const [name, headers] of authHeadersByService(routes.values(), serviceOf))
    services.set(name, { ...serviceOf(name), authHeaders: [...headers].toSorted() });
  const findBypassed = yield* compileBypassCheck(routes.values());
  const table: RouteTable = {
    revision,
    find: (request) => index.find(request),
    ...(findBypassed !== undefined && { findBypassed }),
    routes: Array.from(routes.values(), ({ route }) => route),
    settings,
    versioned: index.versioned,
    serviceOf,
    trustedProxies: settings.trustedProxies ?? [],
    ...(settings.proxyProtocol !== undefined && { proxyProtocol: new AddressList(settings.proxyProtocol) }),
    ...withoutUndefined({ errorPages, transfersMax: settings.maxTransfers }),
    ...(settings.https !== undefined && { https: compileHttps(settings.https) }),
    issuers: settings.issuers ?? {},
    consumers: settings.consumers ?? {},
  };
  compiled.set(table, { context, routes });
  return table;
}

/**
 * Collects the headers that forward authentication sets for each service, and those that header rules derive from them.
 * A service trusts them on whichever route they arrive, so its other routes must remove them too.
 */
function authHeadersByService(
  routes: Iterable<IndexedRoute>,
  serviceOf: (name: string) => GatewayService,
): ReadonlyMap<string, ReadonlySet<string>> {
  const headersByService = new Map<string, Set<string>>();
  for (const { route } of routes) {
    const { forwardAuth, requestHeaders, mirrors = [] } = route.filters ?? {};
    if (forwardAuth === undefined) continue;
    for (const { service } of [...route.targets, ...mirrors]) {
      const derived = [requestHeaders, serviceOf(service).requestHeaders]
        .flatMap(headerVariablesIn)
        .filter(([read]) => isListed(forwardAuth.headers, canonicalName(read)))
        .map(([, written]) => canonicalName(written));
      for (const name of [...forwardAuth.headers, ...derived, ...PATH_OVERRIDES])
        if (!isCredential(name))
          headersByService.set(service, (headersByService.get(service) ?? new Set<string>()).add(name));
    }
  }
  return headersByService;
}

function compileOne(
  route: RouteSettings,
  name: string,
  settings: GatewaySettings,
  serviceOf: (name: string) => GatewayService,
): IndexedRoute {
  const match = routeMatch(route);
  return { match, route: compileRoute(route, match, name, settings, serviceOf) };
}

/** Returns the configured routes, and with `shop` those of the shop's routes that they do not override. */
export function allRoutes({ routes = [], shop = false }: GatewaySettings): readonly RouteSettings[] {
  if (!shop) return routes;
  const taken = new Set(routes.filter(matchesPathOnly).map(({ path }) => path));
  return [...routes, ...SHOP_ROUTES.filter(({ path }) => !taken.has(path))];
}

/** Whether a route has no condition but its path, like the shop's routes. */
function matchesPathOnly({ host, method, headers, cookies, query }: RouteSettings): boolean {
  const conditions = Object.keys({ ...headers, ...cookies, ...query });
  return host === undefined && method === undefined && conditions.length === 0;
}

function compileService(name: string, settings: ServiceSettings): GatewayService {
  const { urls = [], balance = 'adaptive', sticky = false, timeout, host, health, protocol, tls } = settings;
  const { maxRequests, maxStreams } = settings;
  const limits = withoutUndefined({ requestsInFlightMax: maxRequests, streamsMax: maxStreams });
  return {
    name,
    urls,
    balance,
    sticky: sticky === 'strict' ? 'strict' : sticky ? 'yes' : 'no',
    ...(timeout === undefined ? {} : { timeoutMs: parseOrThrow(timeout, readTimeout, 'time') }),
    ...((maxRequests ?? maxStreams) === undefined ? {} : { limits }),
    ...withoutUndefined({ health, protocol, tls }),
    ...(host === 'address' ? { hasOwnHost: true } : {}),
    ...(host === undefined || host === 'address' || host === 'client' ? {} : { hostHeader: host }),
    ...compileHeaders(settings),
  };
}

function compileHttps({
  certificates = [],
  acme,
  clientCa,
  redirect = true,
  hsts,
}: HttpsSettings): HttpsRules {
  return {
    certificates,
    ...(acme !== undefined && { acme: { ...acme, hosts: acme.hosts.map((host) => host.toLowerCase()) } }),
    ...(clientCa !== undefined && { clientCa }),
    redirects: redirect,
    ...(hsts !== undefined && { hsts: `max-age=${parseOrThrow(hsts, secondsIn, 'time')}` }),
  };
}

function secondsIn(text: string): number | undefined {
  const timeMs = durationWithin(text, CACHE_DURATION_RANGE);
  return timeMs === undefined ? undefined : Math.floor(timeMs / 1_000);
}

/** Makes a route name unique by appending a number, as in `name (2)`, if another route already has it. */
function unusedName(name: string, used: ReadonlySet<string>): string {
  let unused = name;
  for (let number = 2; used.has(unused); number += 1) unused = `${name} (${number})`;
  return unused;
}
