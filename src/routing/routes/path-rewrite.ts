/**
 * Path rewriting. Patterns are compared segment by segment with the normalized path, which stays percent-encoded.
 * They are no regular expressions, so the time that a match takes is linear in the length of the path.
 */

import type { GatewayRoute, RewriteRule } from '../gateway-route.ts';
import type { RouteSettings } from '../gateway-settings.ts';
import {
  pathWithSlashes,
  readTarget,
  type RequestTarget,
  segmentCount,
  withoutSegments,
  withPlainSegments,
} from '../request-target.ts';
import { normalPath } from './route-match.ts';

/** A placeholder such as `{id}`. */
export const PLACEHOLDER: RegExp = /\{(\w+)\}/g;

/** The path and query for a service, and how its paths correspond to the client's. */
export interface ServiceTarget {
  /** Path and query. The path is empty if all of it was stripped. */
  readonly url: string;
  /** Prefix of the client's path that was replaced; empty if none. */
  readonly outer: string;
  /** What replaced that prefix; empty if it was only stripped. */
  readonly inner: string;
}

/** The parts of a path that a pattern has matched. */
interface PathMatch {
  readonly captures: ReadonlyMap<string, string>;
  /** The captures as the client spelled them. */
  readonly spelled: ReadonlyMap<string, string>;
  /** The path up to the pattern's `/*`. */
  readonly prefix: string;
}

/** Compiles a route's `rewrite`. A string is a rule whose pattern is the route's path. */
export function compileRewrite({ path = '/*', rewrite = [] }: RouteSettings): readonly RewriteRule[] {
  const rules = typeof rewrite === 'string' ? [{ from: path, to: rewrite }] : rewrite;
  return rules.map(({ from, to }) => {
    const queryStart = to.includes('?') ? to.indexOf('?') : to.length;
    return {
      from: normalPattern(from),
      to: normalPattern(to.slice(0, queryStart)),
      query: to.slice(queryStart + 1),
    };
  });
}

/** Returns what a route's service gets for a request, or the reason why the request is ambiguous. */
export function serviceTargetOf(route: GatewayRoute, request: RequestTarget): ServiceTarget | string {
  const target = withPlainSegments(request, route);
  if (route.rewrites !== undefined)
    for (const rule of route.rewrites) {
      const match = matchPath(rule.from, target.path, target.spelled);
      if (match !== undefined) return rewrite(rule, match, route, target);
    }
  const rest = restOf(route, target, route.strip);
  return rest === undefined ? MIXED : { url: `${rest}${target.search}`, outer: route.strip, inner: '' };
}

/** Returns the request target for an instance, below the path of its URL. */
export function urlAt(basePath: string | undefined, url: string): string {
  if (basePath !== undefined) return `${basePath}${url}`;
  return url.startsWith('/') ? url : `/${url}`;
}

/** Returns the clients' paths that a route turns into this path of its service, which may have OpenAPI's `{parameters}`. */
export function clientPathsOf({ strip, rewrites = [] }: GatewayRoute, path: string): readonly string[] {
  const ruleFor = (outer: string): RewriteRule | undefined =>
    rewrites.find(({ from }) => matchPath(from, outer) !== undefined);
  const rewritten = rewrites.flatMap((rule) => {
    const match = rule.query === '' ? matchPath(rule.to, path) : undefined;
    if (match === undefined) return [];
    const outer = `${fill(rule.from, match)}${path.slice(match.prefix.length)}` || '/';
    // An empty segment stands for a placeholder that the service's path does not determine.
    return ruleFor(outer) === rule && !outer.includes('//') ? [outer] : [];
  });
  return ruleFor(path) === undefined ? [`${strip}${path}`, ...rewritten] : rewritten;
}

const MIXED = 'the path contains both consecutive slashes and dot segments';

function rewrite(
  { to, query }: RewriteRule,
  match: PathMatch,
  route: GatewayRoute,
  target: RequestTarget,
): ServiceTarget | string {
  const inner = fill(to, match);
  // Part of a segment can be a dot segment: `{name}.json` captures `..` from `...json`.
  const read = readTarget(inner || '/');
  if (read.kind === 'bad' || read.path !== (inner || '/')) return 'the rewritten path would be ambiguous';
  const search = query === '' ? target.search : joinQueries(fillQuery(query, match), target.search);
  const spelled = fill(to, { captures: match.spelled });
  if (!to.endsWith('/*')) return { url: `${spelled}${search}`, outer: '', inner: '' };
  const rest = restOf(route, target, match.prefix);
  return rest === undefined ? MIXED : { url: `${spelled}${rest}${search}`, outer: match.prefix, inner };
}

function restOf({ keepsSlashes }: GatewayRoute, target: RequestTarget, prefix: string): string | undefined {
  if (keepsSlashes === true) return pathWithSlashes(target, prefix);
  return target.spelled === undefined
    ? target.path.slice(prefix.length)
    : withoutSegments(target.spelled, segmentCount(prefix));
}

function matchPath(pattern: string, path: string, spelledPath: string = path): PathMatch | undefined {
  const isPrefix = pattern.endsWith('/*');
  const patternSegments = withoutWildcard(pattern).split('/');
  const segments = path.split('/', patternSegments.length + 1);
  if (segments.length < patternSegments.length || (!isPrefix && segments.length > patternSegments.length))
    return undefined;
  const captures = new Map<string, string>();
  const spelled = new Map<string, string>();
  for (const [at, each] of patternSegments.entries()) {
    const segment = segments[at] ?? '';
    const [before = '', name, after = ''] = each.split(PLACEHOLDER);
    if (name === undefined) {
      if (segment !== each) return undefined;
      continue;
    }
    const captured = segment.slice(before.length, Math.max(0, segment.length - after.length));
    // A capture is never empty, and never ends within a percent-encoded byte.
    if (captured === '' || captured.slice(-2).includes('%')) return undefined;
    if (!segment.startsWith(before) || !segment.endsWith(after)) return undefined;
    captures.set(name, captured);
    const bytes = bytesOf(spelledPath.split('/', at + 1)[at] ?? '');
    spelled.set(name, bytes.slice(bytesOf(before).length, bytes.length - bytesOf(after).length).join(''));
  }
  return { captures, spelled, prefix: segments.slice(0, patternSegments.length).join('/') };
}

/** Splits a segment into its characters and percent-escapes, which correspond in all spellings of it. */
function bytesOf(segment: string): readonly string[] {
  return segment.match(/%..|./g) ?? [];
}

/** Returns a pattern without its `/*`, and with the captured text for its placeholders. */
function fill(pattern: string, { captures }: Pick<PathMatch, 'captures'>): string {
  return withoutWildcard(pattern).replaceAll(PLACEHOLDER, (_, name: string) => captures.get(name) ?? '');
}

/** Escapes the captures' characters that have a meaning in a query, so that a client cannot add parameters with them. */
function fillQuery(query: string, { captures }: PathMatch): string {
  return query.replaceAll(PLACEHOLDER, (_, name: string) =>
    (captures.get(name) ?? '').replaceAll(/[&+;=]/g, encodeURIComponent),
  );
}

/** Appends the client's parameters, except those that would override the rule's. */
function joinQueries(ruleQuery: string, search: string): string {
  const names = new URLSearchParams(ruleQuery);
  // Some services split parameters at `;` too, and PHP and Express read `user[]` as `user`.
  const overrides = (pair: string): boolean =>
    [...new URLSearchParams(pair.replaceAll(';', '&')).keys()].some(
      (name) => names.has(name) || names.has(/[^[\]]+/.exec(name)?.[0] ?? ''),
    );
  const kept = search
    .slice(1)
    .split('&')
    .filter((pair) => pair !== '' && !overrides(pair));
  return `?${[ruleQuery, ...kept].join('&')}`;
}

function withoutWildcard(pattern: string): string {
  return pattern.endsWith('/*') ? pattern.slice(0, -2) : pattern;
}

/** Percent-encodes the text between the placeholders, as it appears in requests. */
function normalPattern(pattern: string): string {
  return pattern
    .split(PLACEHOLDER)
    .map((part, at) => (at % 2 === 0 ? normalPath(part) : `{${part}}`))
    .join('');
}
