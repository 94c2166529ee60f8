import type { GatewayRoute, RouteTable } from '../../../routing/gateway-route.ts';
import type { GatewaySettings } from '../../../routing/gateway-settings.ts';
import { readTarget } from '../../../routing/request-target.ts';
import { isRefused } from '../../../routing/request-target.ts';
import { compileSettings } from '../../../routing/routes/compile-settings.ts';
import { serviceTargetOf, urlAt } from '../../../routing/routes/path-rewrite.ts';
import { sampleRequest } from '../../../routing/sample-request.ts';
import { matchingRoutes, isForGateway, nearMiss } from './explain-request.ts';
import { isRedirectLoop } from './is-redirect-loop.ts';

export interface RequestToExplain {
  readonly method: string;
  /** A path, or a URL with a host. */
  readonly address: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** How a gateway would handle a request. */
export type RoutingOutcome =
  | {
      readonly kind: 'route';
      readonly route: GatewayRoute;
      readonly table: RouteTable;
      /** Less specific routes that also match. */
      readonly others: readonly GatewayRoute[];
      /** Whether the route causes a redirect loop. */
      readonly isEndless: boolean;
      /** Path and query after the route's `rewrite`. Absent if the route has none. */
      readonly rewritten?: string;
    }
  /** The gateway serves the path itself (health checks, documentation or metrics). */
  | { readonly kind: 'own' }
  /** The gateway responds with 400. */
  | { readonly kind: 'refused'; readonly reason: string; readonly advice: string }
  /**
   * The gateway responds with 404. `near` suggests a method, version, path or host that would match; empty if none would.
   */
  | { readonly kind: 'unknown'; readonly near: string };

/** Explains how a request would be routed under a validated configuration. */
export function explainAddress(
  settings: GatewaySettings,
  { method, address, headers }: RequestToExplain,
): RoutingOutcome {
  const request = sampleRequest(method, address, headers);
  if (typeof request === 'string') return { kind: 'refused', reason: request, advice: '' };
  const table = compileSettings(settings, { revision: 0 });
  const [route, ...others] = matchingRoutes(settings, request);
  if (isForGateway(request, route)) return { kind: 'own' };
  if (route === undefined) return { kind: 'unknown', near: nearMiss(settings, table, request) ?? '' };
  if (isRefused(route, request)) {
    const reason = `${route.name} does not allow escaped slashes`;
    return { kind: 'refused', reason, advice: 'Set `allowEncodedSlashes` if it should.' };
  }
  const bypassed = table.findBypassed?.(route, request);
  if (bypassed !== undefined) {
    const reason = `the path is another spelling of the protected route ${bypassed.name}`;
    return { kind: 'refused', reason, advice: 'Spell it as that route does.' };
  }
  const explanation = {
    kind: 'route',
    route,
    table,
    others,
    isEndless: isRedirectLoop(table, route, request),
  } as const;
  const target = readTarget(Buffer.from(address).toString('latin1'));
  if (route.rewrites === undefined || target.kind === 'bad') return explanation;
  const forwarded = serviceTargetOf(route, target);
  if (typeof forwarded === 'string') return { kind: 'refused', reason: forwarded, advice: '' };
  return { ...explanation, rewritten: Buffer.from(urlAt(undefined, forwarded.url), 'latin1').toString() };
}
