import type { SettingsIssue } from '../../lib/config/settings-error.ts';
import { parseTimestamp } from '../../lib/text/timestamp.ts';
import type { GatewaySettings, RouteSettings } from '../gateway-settings.ts';
import { compileRewrite, PLACEHOLDER } from '../routes/path-rewrite.ts';
import { compareMatches, matchKey, type RouteMatch, routeMatch } from '../routes/route-match.ts';
import type { Slices } from '../routes/slices.ts';
import { listOf } from '../units.ts';
import type { Ambiguities } from './ambiguities.ts';

/**
 * Returns the errors within routes, and an error for each route that matches the same requests as an earlier one.
 *
 * @param ambiguities - identifies the routes to skip because schema errors make them ambiguous
 */
export function* routeErrors(
  settings: GatewaySettings,
  ambiguities: Ambiguities,
): Slices<readonly SettingsIssue[]> {
  const { routes = [] } = settings;
  const issues: SettingsIssue[] = [];
  for (const [position, route] of routes.entries()) {
    const findings = [
      ...(ambiguities.affectsRoute(position) ? [] : [...contradictions(route), ...rewriteErrors(route)]),
      ...(ambiguities.affectsRules(position, route) ? [] : missingAuth(route, settings)),
    ];
    for (const [field, detail] of findings)
      issues.push({ path: ['routes', position, ...(field === '' ? [] : [field])], detail });
    yield;
  }
  issues.push(...repeatedNames(routes));
  yield;
  return [...issues, ...(yield* conflictingRoutes(routes, ambiguities))];
}

type Finding = readonly [field: keyof RouteSettings | '', detail: string];

function contradictions(route: RouteSettings): readonly Finding[] {
  const { to, redirect, status, strip, path = '/*', deprecated, sunset } = route;
  const findings: Finding[] = [];
  if (to === undefined && redirect === undefined) findings.push(['', 'needs `to` or `redirect`']);
  if (to !== undefined && redirect !== undefined) findings.push(['redirect', 'cannot be combined with `to`']);
  if (status !== undefined && redirect === undefined)
    findings.push(['status', 'is valid only with `redirect`']);
  if (typeof to === 'object' && !Object.values(to).some((share) => share > 0))
    findings.push(['to', 'needs a service with a share above 0']);
  if (route.mapPaths === true && redirect !== undefined)
    findings.push(['mapPaths', 'cannot be combined with `redirect`']);
  if (route.mapLocation !== undefined && redirect !== undefined)
    findings.push(['mapLocation', 'cannot be combined with `redirect`']);
  if (strip === true && !path.endsWith('/*'))
    findings.push(['strip', 'needs a path that ends with `/*`: the prefix before it is stripped']);
  if (
    deprecated !== undefined &&
    sunset !== undefined &&
    (parseTimestamp(sunset) ?? 0) < (parseTimestamp(deprecated) ?? 0)
  )
    findings.push(['sunset', 'must not be before `deprecated`']);
  return findings;
}

function rewriteErrors(route: RouteSettings): readonly Finding[] {
  const { rewrite, hostHeader, redirect, strip } = route;
  if (redirect !== undefined && (rewrite ?? hostHeader) !== undefined)
    return [[rewrite === undefined ? 'hostHeader' : 'rewrite', 'cannot be combined with `redirect`']];
  if (rewrite === undefined) return [];
  if (strip === true) return [['rewrite', 'cannot be combined with `strip`: it replaces the prefix itself']];
  const { path, isPrefix } = routeMatch(route);
  return compileRewrite(route).flatMap(({ from, to, query }): readonly Finding[] => {
    const names: readonly string[] = from.match(PLACEHOLDER) ?? [];
    const unknown = `${to}?${query}`.match(PLACEHOLDER)?.find((name) => !names.includes(name));
    const repeated = names.find((name, at) => names.indexOf(name) !== at);
    if (unknown !== undefined) return [['rewrite', `\`${unknown}\` is not captured by \`${from}\``]];
    if (repeated !== undefined) return [['rewrite', `\`${from}\` captures \`${repeated}\` twice`]];
    if (to.endsWith('/*') && !from.endsWith('/*'))
      return [['rewrite', `\`${to}\` needs a \`*\`, but \`${from}\` does not end with \`/*\``]];
    return canOverlap(from, isPrefix ? `${path}/*` : path)
      ? []
      : [['rewrite', `\`${from}\` never matches: it must cover the whole path, including \`${path}\``]];
  });
}

/** Whether no fixed segment of a pattern contradicts a route's path. */
function canOverlap(pattern: string, path: string): boolean {
  const wanted = pattern.split('/');
  const segments = path.split('/');
  for (const [at, segment] of segments.entries()) {
    const each = wanted[at];
    if (segment === '*' || each === '*') return true;
    if (each !== segment && each?.includes('{') !== true) return false;
  }
  return (wanted[segments.length] ?? '*') === '*';
}

/** Finds rules that depend on the caller's identity but lack `auth`, and would therefore let everyone through. */
function missingAuth(route: RouteSettings, { policies = {} }: GatewaySettings): readonly Finding[] {
  const used = listOf(route.use).map((name) => (Object.hasOwn(policies, name) ? policies[name] : {}));
  const {
    auth,
    roles = [],
    scopes = [],
    rateLimit,
    tokenIn,
  } = Object.assign({}, ...used) as (typeof policies)[string];
  const authMethods = listOf(auth).filter((way) => way !== 'none');
  const rule = [
    roles.length > 0 ? '`roles`' : undefined,
    scopes.length > 0 ? '`scopes`' : undefined,
    tokenIn === undefined ? undefined : '`tokenIn`',
    ...listOf(rateLimit)
      .filter((limit) => / per (user|key)$/.test(limit))
      .map((limit) => `\`rateLimit: ${limit}\``),
  ].find((each) => each !== undefined);
  if (rule === undefined || authMethods.length > 0) return [];
  return [['use', `${rule} needs \`auth\`, because it depends on the caller's identity`]];
}

function repeatedNames(routes: readonly RouteSettings[]): readonly SettingsIssue[] {
  const first = new Map<string, number>();
  return routes.flatMap(({ name }, position) => {
    const other = name === undefined ? undefined : first.get(name);
    if (name !== undefined && other === undefined) first.set(name, position);
    return other === undefined
      ? []
      : [{ path: ['routes', position, 'name'], detail: `routes[${other}] already has this name` }];
  });
}

/** Returns errors for routes that match the same requests as an earlier one, which makes the winner ambiguous. */
function* conflictingRoutes(
  routes: readonly RouteSettings[],
  ambiguities: Ambiguities,
): Slices<readonly SettingsIssue[]> {
  const known = new Map<string, PositionedMatch[]>();
  const issues: SettingsIssue[] = [];
  for (const [index, route] of routes.entries()) {
    if (ambiguities.affectsRoute(index)) continue;
    const indexed = { index, match: routeMatch(route), version: route.version };
    const key = matchKey(indexed.match);
    const others = known.get(key) ?? [];
    known.set(key, others);
    const equal = others.find((other) => isEqual(indexed, other));
    others.push(indexed);
    if (equal !== undefined)
      issues.push({ path: ['routes', index], detail: `matches the same requests as routes[${equal.index}]` });
    yield;
  }
  return issues;
}

interface PositionedMatch {
  readonly index: number;
  readonly match: RouteMatch;
  readonly version: string | undefined;
}

/** Whether two routes with the same path, headers and query parameters match some request equally well. */
function isEqual(one: PositionedMatch, other: PositionedMatch): boolean {
  const { hosts, methods } = other.match;
  return (
    one.version === other.version &&
    compareMatches(one.match, other.match) === 0 &&
    one.match.hosts.some((host) => hosts.includes(host)) &&
    (methods.length === 0 || one.match.methods.some((method) => methods.includes(method)))
  );
}
