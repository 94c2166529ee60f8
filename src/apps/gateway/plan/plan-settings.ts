import { type FailedSample, failedSamples } from '../../../routing/checking/failed-samples.ts';
import { destinationOf } from '../../../routing/destination-of.ts';
import type { GatewayRoute, RoutedRequest, RouteTable } from '../../../routing/gateway-route.ts';
import type { GatewaySettings, RouteSettings } from '../../../routing/gateway-settings.ts';
import { SUBDOMAINS } from '../../../routing/lists-origin.ts';
import { allRoutes, compileSettings } from '../../../routing/routes/compile-settings.ts';
import { routeMatch } from '../../../routing/routes/route-match.ts';
import { listOf } from '../../../routing/units.ts';
import { describePage } from '../filters/describe-filters.ts';
import { servicesOf } from '../instances/upstreams.ts';
import { literalVariables, settingsWarnings } from '../settings/settings-warnings.ts';
import { describeRoute } from './describe-route.ts';
import { isRedirectLoop } from './is-redirect-loop.ts';

/** A route that a new configuration would add, change or remove. */
export interface RouteChange {
  readonly change: 'added' | 'changed' | 'removed';
  readonly route: string;
  /** The route's destination, or what changes about it. */
  readonly detail: string;
}

/** The effects of a new configuration, computed before it goes live. */
export interface SettingsPlan {
  readonly changes: readonly RouteChange[];
  /** Changes to services, issuers, consumers, trusted proxies and HTTPS. */
  readonly fields: readonly FieldChange[];
  /** Shadowed routes: their requests go to the more specific route `by` instead. */
  readonly shadowed: readonly { readonly route: string; readonly by: string }[];
  /** Routes that cause a redirect loop. */
  readonly endless: readonly string[];
  /** Routes without authentication at the gateway. */
  readonly open: readonly string[];
  /** The shop's built-in routes, which are among the open ones. */
  readonly builtIn: readonly string[];
  /** Routes past their `sunset` date, which respond with 410. */
  readonly ended: readonly string[];
  /** Origins in `cors` with a misplaced `*`. They never match, because a wildcard is valid only at the start of a host. */
  readonly starredOrigins: readonly string[];
  /**
   * Placeholders such as `$host` in redirects and headers. Other proxies substitute them, but Kvorum sends them literally.
   */
  readonly variables: readonly string[];
  /** Variables and wildcards that cannot do what they say, each with the right spelling. */
  readonly warnings: readonly string[];
  /** Services without a healthy instance. */
  readonly withoutInstances: readonly string[];
  /** Entries of `samples` whose request would not reach the expected service. */
  readonly failedSamples: readonly FailedSample[];
}

/**
 * Computes what a new configuration would change.
 *
 * @param live - the configuration that is live now
 * @param passing - registered services that have a healthy instance
 */
export function planSettings(
  live: GatewaySettings,
  draft: GatewaySettings,
  passing: readonly string[],
): SettingsPlan {
  const table = compileSettings(draft, { revision: 0 });
  const configured = table.routes.slice(0, (draft.routes ?? []).length);
  const builtIn = table.routes.slice(configured.length);
  const services = new Set(table.routes.flatMap(servicesOf));
  return {
    changes: changesOf(live, draft),
    fields: fieldChanges(live, draft),
    shadowed: configured.flatMap((route, position) => shadowOf(route, draft.routes?.[position] ?? {}, table)),
    endless: configured
      .filter((route, position) => isRedirectLoop(table, route, requestOf(draft.routes?.[position] ?? {})))
      .map(({ name }) => name),
    builtIn: builtIn.map(({ name }) => name),
    open: table.routes
      .filter(({ redirect, guards }) => redirect === undefined && guards.auth.length === 0)
      .filter(({ filters }) => filters?.addresses?.allow === undefined && filters?.forwardAuth === undefined)
      .map(({ name }) => name),
    ended: configured.filter(({ api }) => (api?.sunsetMs ?? Infinity) <= Date.now()).map(({ name }) => name),
    starredOrigins: Object.values(draft.policies ?? {})
      .flatMap(({ cors }) => listOf(cors))
      .filter((origin) => origin !== '*' && origin.includes('*') && !SUBDOMAINS.test(origin)),
    variables: [...new Set(literalVariables(draft).map(({ variable }) => variable))],
    warnings: settingsWarnings(table),
    withoutInstances: [...services].filter(
      (name) => !passing.includes(name) && table.serviceOf(name).urls.length === 0,
    ),
    failedSamples: failedSamples(draft, table),
  };
}

function changesOf(live: GatewaySettings, draft: GatewaySettings): readonly RouteChange[] {
  const before = byMatch(live);
  const after = byMatch(draft);
  const changes: RouteChange[] = [];
  for (const [match, route] of after) {
    const old = before.get(match);
    const detail = old === undefined ? destinationOf(route) : differencesOf(old, route);
    if (detail === '') continue;
    changes.push({ change: old === undefined ? 'added' : 'changed', route: route.name, detail });
  }
  for (const [match, route] of before)
    if (!after.has(match))
      changes.push({ change: 'removed', route: route.name, detail: destinationOf(route) });
  return changes;
}

/** Indexes the routes by their match conditions (host, path, method and so on) and API version. */
function byMatch(settings: GatewaySettings): ReadonlyMap<string, GatewayRoute> {
  const { routes } = compileSettings(settings, { revision: 0 });
  return new Map(
    allRoutes(settings).flatMap((route, position) => {
      const compiled = routes[position];
      return compiled === undefined
        ? []
        : [[JSON.stringify([routeMatch(route), route.version]), compiled] as const];
    }),
  );
}

function differencesOf(before: GatewayRoute, after: GatewayRoute): string {
  const old = describeRoute(before);
  const current = describeRoute(after);
  return [...new Set([...Object.keys(old), ...Object.keys(current)])]
    .filter((field) => old[field] !== current[field])
    .map((field) => `${field}: ${old[field] ?? '-'} → ${current[field] ?? '-'}`)
    .join('; ');
}

/** Checks with a sample request whether a more specific route shadows this one. */
function shadowOf(route: GatewayRoute, settings: RouteSettings, table: RouteTable): SettingsPlan['shadowed'] {
  const matched = table.find(requestOf(settings));
  return matched === undefined || matched === route ? [] : [{ route: route.name, by: matched.name }];
}

/** Returns a sample request that matches a route's conditions. */
function requestOf(settings: RouteSettings): RoutedRequest {
  const { hosts, path, isPrefix, methods, headers, cookies, query } = routeMatch(settings);
  return {
    method: methods[0] ?? 'GET',
    host: (hosts[0] ?? '').replace('*', 'any'),
    path: isPrefix ? `${path}/` : path,
    query: new URLSearchParams(Object.fromEntries(query)),
    headers: {
      ...(cookies.length > 0 && { cookie: cookies.map((cookie) => cookie.join('=')).join('; ') }),
      ...Object.fromEntries(headers),
      ...(settings.version === undefined ? {} : { 'api-version': settings.version }),
    },
  };
}

/** A change outside the routes, such as a new address of a service. */
export interface FieldChange {
  readonly change: 'added' | 'changed' | 'removed';
  /** Name of the field, such as `services.reports.urls`. */
  readonly field: string;
  readonly detail: string;
}

/** A field's name, such as `https.hsts`, and its value as text. */
type Field = readonly [name: string, text: string];
type Flatten = (name: string, value: never) => readonly Field[];

/**
 * How a plan shows the change of each setting: as fields, in this order, or in another part of the plan. The compiler
 * requires a row for each new setting, which would otherwise go live without appearing in the plan.
 */
const SETTINGS_IN_PLAN = {
  routes: 'shown as routes',
  policies: 'shown as routes',
  maintenance: 'shown as routes',
  samples: 'shown as failed samples',
  services: flattenGroup,
  issuers: flattenGroup,
  consumers: flattenGroup,
  errorPages: flattenPages,
  https: flattenObject,
  trustedProxies: flattenValue,
  proxyProtocol: flattenValue,
  maxTransfers: flattenValue,
  shop: 'shown as routes',
} satisfies Record<keyof GatewaySettings, Flatten | 'shown as routes' | 'shown as failed samples'>;

/** Diffs two configurations for services, issuers, consumers, trusted proxies and HTTPS. */
export function fieldChanges(live: GatewaySettings, draft: GatewaySettings): readonly FieldChange[] {
  const before = fieldsOf(live);
  const after = fieldsOf(draft);
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((field) => {
    const old = before.get(field);
    const current = after.get(field);
    if (old === current) return [];
    if (old === undefined) return { change: 'added', field, detail: current ?? '' };
    if (current === undefined) return { change: 'removed', field, detail: old };
    return { change: 'changed', field, detail: `${old} → ${current}` };
  });
}

/** Flattens the settings outside the routes into a map from field name, such as `https.hsts`, to its value as text. */
function fieldsOf(settings: GatewaySettings): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(SETTINGS_IN_PLAN).flatMap(([name, flatten]) => {
      const value = settings[name as keyof GatewaySettings];
      return typeof flatten === 'string' || value === undefined ? [] : flatten(name, value as never);
    }),
  );
}

function flattenGroup(name: string, group: Readonly<Record<string, object>>): readonly Field[] {
  return Object.entries(group).flatMap(([member, object]) => flattenObject(`${name}.${member}`, object));
}

function flattenObject(name: string, object: object): readonly Field[] {
  return Object.entries(object).flatMap(([field, value]) => flattenValue(`${name}.${field}`, value));
}

function flattenPages(name: string, pages: Readonly<Record<string, string>>): readonly Field[] {
  return Object.entries(pages).map(([status, page]) => [`${name}.${status}`, describePage(page)]);
}

function flattenValue(name: string, value: unknown): readonly Field[] {
  return [[name, textOf(value)]];
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOf).join(', ');
  return typeof value === 'string' ? value : JSON.stringify(value);
}
