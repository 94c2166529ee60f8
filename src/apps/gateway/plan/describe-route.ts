import { stringify } from 'yaml';
import { durationText } from '../../../lib/text/duration.ts';
import { destinationOf } from '../../../routing/destination-of.ts';
import type { GatewayRoute } from '../../../routing/gateway-route.ts';
import type { GatewaySettings } from '../../../routing/gateway-settings.ts';
import { formatTokenLocation } from '../../../routing/parse-token-location.ts';
import { rateLimitText } from '../../../routing/units.ts';
import { describeFilters } from '../filters/describe-filters.ts';

/**
 * Describes a route's behavior as text, keyed by the field names of the configuration file.
 *
 * @param defaultsMs - the `--response-timeout` of each gateway
 */
export function describeRoute(
  route: GatewayRoute,
  defaultsMs: readonly (number | undefined)[] = [],
): Readonly<Record<string, string>> {
  const { strip, allowsEncodedSlashes, bodyBytesMax, guards, api } = route;
  const { tokenLocations = [], keepsSlashes = false, rewrites = [], hostHeader = '' } = route;
  const { auth, roles, scopes, limits, origins } = guards;
  const lines = {
    to: destinationOf(route),
    auth: auth.length === 0 && route.filters?.forwardAuth === undefined ? 'none' : auth.join(' or '),
    tokenIn: tokenLocations.map(formatTokenLocation).join(', '),
    roles: roles.join(', '),
    scopes: scopes.join(', '),
    rateLimit: limits.map(rateLimitText).join(', '),
    cors: origins.join(', '),
    timeout: route.redirect === undefined ? timeoutText(route, defaultsMs) : '',
    maxBody: bodyBytesMax === Infinity ? '' : `${bodyBytesMax} bytes`,
    strip: route.redirect === undefined ? strip : '',
    rewrite: rewrites.map(({ from, to, query }) => `${from} to ${to}${query && `?${query}`}`).join(', '),
    mapPaths: route.mapsPaths === true ? 'yes' : '',
    mapLocation: route.mapsLocation === undefined ? '' : route.mapsLocation ? 'always' : 'never',
    hostHeader,
    allowEncodedSlashes: allowsEncodedSlashes ? 'yes' : '',
    keepSlashes: keepsSlashes ? 'yes' : '',
    ...describeFilters(route.filters ?? {}),
    api: api === undefined ? '' : [api.name, api.version].filter((each) => each !== undefined).join(' '),
    deprecated: dateText(api?.deprecatedMs),
    sunset: dateText(api?.sunsetMs),
  };
  return Object.fromEntries(Object.entries(lines).filter(([, text]) => text !== ''));
}

function timeoutText(
  { timeoutMs, grpcTimeoutMs }: GatewayRoute,
  defaultsMs: readonly (number | undefined)[],
): string {
  // Only a route without a configured timeout has a separate one for gRPC.
  if (grpcTimeoutMs === undefined || defaultsMs.length === 0) return durationText(timeoutMs);
  const timesMs = [...new Set(defaultsMs.map((each) => each ?? timeoutMs))].toSorted(
    (one, other) => one - other,
  );
  return timesMs.map((each) => durationText(each)).join(' or ');
}

/** Formats midnight UTC as `2027-01-31`, and any other time in full. */
function dateText(timeMs: number | undefined): string {
  return timeMs === undefined ? '' : new Date(timeMs).toISOString().replace('T00:00:00.000Z', '');
}

/** Formats a configuration as YAML. */
export function settingsText(settings: GatewaySettings): string {
  return stringify(settings, { lineWidth: 0, aliasDuplicateObjects: false });
}
