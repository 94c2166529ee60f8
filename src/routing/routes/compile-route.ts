import { GRPC_TIMEOUT_MS } from '../../http/grpc.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { readSize } from '../../lib/text/size.ts';
import { parseTimestamp } from '../../lib/text/timestamp.ts';
import { compileFilters } from '../filters/compile-filters.ts';
import type { ApiVersion, GatewayRoute, GatewayService, RouteGuards, RouteTarget } from '../gateway-route.ts';
import type { GatewaySettings, PolicySettings, RouteSettings } from '../gateway-settings.ts';
import { parseTokenLocation } from '../parse-token-location.ts';
import { segmentCount } from '../request-target.ts';
import { listOf, parseOrThrow, readRateLimit, readTimeout } from '../units.ts';
import { compileRewrite } from './path-rewrite.ts';
import type { RouteMatch } from './route-match.ts';

/** Default timeout for the response headers, across all attempts. */
const DEFAULT_TIMEOUT_MS = 15_000;

/** Compiles a route: applies its defaults, and parses its string values. */
export function compileRoute(
  route: RouteSettings,
  { path, isPrefix }: RouteMatch,
  name: string,
  settings: GatewaySettings,
  serviceOf: (name: string) => GatewayService,
): GatewayRoute {
  const policy = mergePolicies(route, settings);
  const targets = targetsOf(route.to);
  const timeout = route.timeout ?? policy.timeout;
  const serviceTimes = targets.flatMap(({ service }) => serviceOf(service).timeoutMs ?? []);
  const maxBody = route.maxBody ?? policy.maxBody;
  const api = apiOf(route, targets[0]?.service ?? name);
  const timeoutMs =
    timeout === undefined
      ? Math.max(...(serviceTimes.length === 0 ? [DEFAULT_TIMEOUT_MS] : serviceTimes))
      : parseOrThrow(timeout, readTimeout, 'time');
  const filters = compileFilters({ ...policy, ...route }, settings, timeoutMs);
  return {
    name,
    targets,
    ...withoutUndefined({ redirect: route.redirect, redirectStatus: route.status }),
    // Drop the query when a route that matches on it redirects; otherwise a redirect to the same path would loop.
    ...(route.redirect === undefined || route.query === undefined ? {} : { keepsQuery: false }),
    strip: (route.strip === true && isPrefix) || route.redirect?.endsWith('/*') === true ? path : '',
    ...(route.rewrite === undefined ? {} : { rewrites: compileRewrite(route) }),
    ...(route.hostHeader === undefined ? {} : { hostHeader: route.hostHeader }),
    ...(route.mapPaths === true ? { mapsPaths: true } : {}),
    ...withoutUndefined({ mapsLocation: route.mapLocation }),
    ...(isPrefix && path === '' ? { isCatchAll: true } : {}),
    authorizedSegments: isPrefix && filters?.forwardAuth === undefined ? segmentCount(path) : Infinity,
    ...(path.includes('~') ? { hasTilde: true } : {}),
    allowsEncodedSlashes: route.allowEncodedSlashes ?? false,
    ...(route.keepSlashes === true ? { keepsSlashes: true } : {}),
    ...(timeout === undefined && serviceTimes.length === 0 ? { grpcTimeoutMs: GRPC_TIMEOUT_MS } : {}),
    timeoutMs,
    bodyBytesMax: maxBody === undefined ? Infinity : parseOrThrow(maxBody, readSize, 'size'),
    guards: guardsOf(policy),
    ...(policy.tokenIn === undefined
      ? {}
      : {
          tokenLocations: listOf(policy.tokenIn).map((text) =>
            parseOrThrow(text, parseTokenLocation, 'token location'),
          ),
        }),
    ...withoutUndefined({ api, filters }),
  };
}

/** Returns the name of a route for logs and metrics: the configured one, or one derived from method, host and path. */
export function nameOf({ name, method, host, path = '/*' }: RouteSettings): string {
  if (name !== undefined) return name;
  const methods = listOf(method).map((each) => each.toUpperCase());
  const hostsAndPath = `${listOf(host).join(',')}${path}`;
  return methods.length === 0 ? hostsAndPath : `${methods.join(',')} ${hostsAndPath}`;
}

/** Normalizes the shares so that they add up to 1. Services with a share of 0 are omitted. */
function targetsOf(to: RouteSettings['to'] = {}): readonly RouteTarget[] {
  if (typeof to === 'string') return [{ service: to, share: 1 }];
  const shares = Object.entries(to).filter(([, share]) => share > 0);
  const total = shares.reduce((sum, [, share]) => sum + share, 0);
  return shares.map(([service, share]) => ({ service, share: share / total }));
}

function apiOf(route: RouteSettings, service: string): ApiVersion | undefined {
  const { api, version, deprecated, sunset } = route;
  if ((api ?? version ?? deprecated ?? sunset) === undefined) return undefined;
  return {
    name: api ?? service,
    ...(version === undefined ? {} : { version }),
    ...(deprecated === undefined ? {} : { deprecatedMs: parseOrThrow(deprecated, parseTimestamp, 'date') }),
    ...(sunset === undefined ? {} : { sunsetMs: parseOrThrow(sunset, parseTimestamp, 'date') }),
  };
}

const NO_POLICY: PolicySettings = {};
/** Empty guard rules. All routes without a policy share this one object, to save memory. */
const NO_GUARDS: RouteGuards = { auth: [], roles: [], scopes: [], limits: [], origins: [] };

/** Merges the policies of a route. A field of a later policy overrides that of an earlier one. */
export function mergePolicies(route: RouteSettings, { policies = {} }: GatewaySettings): PolicySettings {
  if (route.use === undefined) return NO_POLICY;
  const used = listOf(route.use).map((name) =>
    parseOrThrow(name, (known) => (Object.hasOwn(policies, known) ? policies[known] : undefined), 'policy'),
  );
  return Object.assign({}, ...used) as PolicySettings;
}

/** Compiles a policy's authentication, authorization, rate limiting and CORS rules. */
export function guardsOf(policy: PolicySettings): RouteGuards {
  if (policy === NO_POLICY) return NO_GUARDS;
  const { auth, roles = [], scopes = [], rateLimit, cors } = policy;
  return {
    auth: listOf(auth).filter((way) => way !== 'none'),
    roles,
    scopes,
    limits: listOf(rateLimit).map((text) => parseOrThrow(text, readRateLimit, 'rate limit')),
    // Normalize origins as browsers send them: lower case, without a trailing slash or the default port.
    origins: listOf(cors).map((origin) => (origin === '*' ? origin : new URL(origin).origin)),
  };
}
