import { readSize } from '../../lib/text/size.ts';
import type { ErrorPages, ForwardAuthRules, RouteFilters, RouteTarget } from '../gateway-route.ts';
import type { FilterSettings, ForwardAuthSettings, GatewaySettings } from '../gateway-settings.ts';
import { listOf, parseOrThrow, readTimeout } from '../units.ts';
import { AddressRules } from './address-rules.ts';
import { canonicalPattern, compileHeaders } from './header-rules.ts';

/** Default timeout of forward authentication. */
const AUTH_TIMEOUT = '5s';

/**
 * Compiles the filters of a route; undefined if it has none.
 *
 * @param filters - the route's filter settings, already merged with those of its policies
 * @param timeoutMs - the route's timeout
 */
export function compileFilters(
  filters: FilterSettings,
  { errorPages: pages, maintenance: isClosed = false }: GatewaySettings,
  timeoutMs: number,
): RouteFilters | undefined {
  const { allow, deny, compress = false, mirror, errorPages, interceptErrors = false } = filters;
  const { maintenance = isClosed, mirrorMaxBody, forwardAuth } = filters;
  const mirrors = mirrorsOf(mirror);
  const compiled: RouteFilters = {
    ...((allow !== undefined || listOf(deny).length > 0) && {
      addresses: new AddressRules(allow === undefined ? undefined : listOf(allow), listOf(deny)),
    }),
    ...(forwardAuth !== undefined && { forwardAuth: forwardAuthOf(forwardAuth, timeoutMs) }),
    ...compileHeaders(filters),
    ...(compress && { compresses: true }),
    ...(mirrors.length > 0 && { mirrors }),
    ...(mirrorMaxBody !== undefined && { mirrorBytesMax: parseOrThrow(mirrorMaxBody, readSize, 'size') }),
    ...(errorPages !== undefined && { errorPages: joinPages(pages, errorPages) }),
    ...(interceptErrors && { replacesErrors: true }),
    ...(maintenance && { isInMaintenance: true }),
  };
  return Object.keys(compiled).length === 0 ? undefined : compiled;
}

function forwardAuthOf(
  { to, path = '/', headers, timeout = AUTH_TIMEOUT }: ForwardAuthSettings,
  routeTimeoutMs: number,
): ForwardAuthRules {
  const timeoutMs = Math.min(routeTimeoutMs, parseOrThrow(timeout, readTimeout, 'time'));
  return { service: to, path, headers: listOf(headers).map(canonicalPattern), timeoutMs };
}

/** Merges the global error pages with a route's. The route's `5xx` also overrides a global page for 503. */
function joinPages(globalPages: ErrorPages = {}, routePages: ErrorPages): ErrorPages {
  const others = Object.entries(globalPages).filter(
    ([status]) => routePages[`${status.charAt(0)}xx`] === undefined,
  );
  return { ...Object.fromEntries(others), ...routePages };
}

function mirrorsOf(mirror: FilterSettings['mirror'] = {}): readonly RouteTarget[] {
  if (typeof mirror === 'string') return [{ service: mirror, share: 1 }];
  return Object.entries(mirror)
    .filter(([, percent]) => percent > 0)
    .map(([service, percent]) => ({ service, share: percent / 100 }));
}
