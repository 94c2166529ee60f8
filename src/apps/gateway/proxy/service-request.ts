import { fieldValue } from '../../../http/field-names.ts';
import type { OutgoingRequest } from '../../../http/forwarding/forwarder.ts';
import { canonicalName, isListed, joinRules } from '../../../routing/filters/header-rules.ts';
import type {
  GatewayInstance,
  GatewayRoute,
  GatewayService,
  HeaderRules,
  TokenLocation,
} from '../../../routing/gateway-route.ts';
import { type ServiceTarget, urlAt } from '../../../routing/routes/path-rewrite.ts';
import { authHeadersOf, expandRules } from '../filters/header-variables.ts';
import type { Admitted } from '../guard.ts';
import { cookiesWithoutTokens, searchWithoutTokens } from '../token-locations.ts';
import type { ProxyContext } from './proxy-context.ts';
import { type HeaderChanges, serviceHeaders } from './request-headers.ts';
import type { RequestRecord } from './request-record.ts';
import { hostIn } from './response-headers.ts';

/** Connection-based authentication schemes (RFC 4559), used by Windows and its services. */
const CONNECTION_LOGIN = /^(?:ntlm|negotiate)\b/i;

/** Builds the request for an instance of a service. */
export function requestFor(
  service: GatewayService,
  instance: GatewayInstance,
  target: ServiceTarget,
  context: ProxyContext,
  route: GatewayRoute,
  { callerHeaders, hidden }: Pick<Admitted, 'callerHeaders' | 'hidden'>,
): OutgoingRequest {
  const { call, record, clientInfo } = context;
  const { tokenLocations, filters } = route;
  const { method, authority } = call.head;
  const rules = requestRulesOf(service, context, route);
  const url = urlAt(instance.basePath, target.url);
  const fields = serviceHeaders(call.head.fields, clientInfo, {
    // Services prepend the stripped prefix to their own paths. If the route has replaced the prefix with another one,
    // the result would be wrong, so report none.
    strip: target.inner === '' ? target.outer : '',
    more: callerHeaders?.(method, url),
    revise: hideCredentials(tokenLocations, hiddenFrom(record, hidden, rules)),
    hasWeakTags: filters?.compresses === true,
    added: rules?.added,
  });
  return {
    authority: route.hostHeader ?? authorityFor(service, instance, authority),
    path: url,
    fields,
    client: { socket: call.socket, address: clientInfo.address },
    isLogin: isLogin(fields),
  };
}

/** Returns the changes to a request's headers: those of forward authentication, then the service's, then the route's. */
export function requestRulesOf(
  service: GatewayService,
  context: ProxyContext,
  route: GatewayRoute,
): HeaderRules | undefined {
  const configured = joinRules(
    expandRules(service.requestHeaders, context, route, service),
    expandRules(route.filters?.requestHeaders, context, route, service),
  );
  const dropped = authHeadersOf(route, service);
  return dropped === undefined
    ? configured
    : joinRules({ dropped, added: context.auth?.fields ?? [] }, configured);
}

/** Returns the `Host` header that a service's configuration chooses, given the one of the client. */
export function authorityFor(service: GatewayService, instance: GatewayInstance, requested: string): string {
  if (service.hasOwnHost === true) return hostIn(instance);
  return service.hostHeader ?? (requested === '' ? service.name : requested);
}

/** Whether a request may authenticate its whole connection. */
export function isLogin(fields: readonly string[]): boolean {
  if (fieldValue(fields, 'authorization') === undefined) return false;
  return fields.some(
    (value, at) => CONNECTION_LOGIN.test(value) && /^authorization$/i.test(fields[at - 1] ?? ''),
  );
}

/**
 * Returns the names of the headers that are not forwarded. If the gateway exports spans, they include `traceparent`,
 * which the gateway replaces with its own, and `tracestate` if the trace starts at the gateway.
 */
function hiddenFrom(
  { context }: RequestRecord,
  keys: readonly string[] = [],
  rules: HeaderRules | undefined,
): readonly string[] {
  const hidden = rules === undefined ? keys : [...keys, ...rules.dropped];
  if (context === undefined) return hidden;
  return [...hidden, 'traceparent', ...(context.parentId === undefined ? ['tracestate'] : [])];
}

/**
 * Returns a function that strips credentials from the headers sent to a service. Undefined if there is nothing to strip.
 *
 * @param hidden - lower-case names of the headers to drop, such as those that hold an API key
 */
export function hideCredentials(
  locations: readonly TokenLocation[] = [],
  hidden: readonly string[] = [],
): HeaderChanges['revise'] {
  if (locations.length + hidden.length === 0) return undefined;
  return (name, value) => {
    if (isListed(hidden, canonicalName(name))) return undefined;
    if (name === 'cookie') return cookiesWithoutTokens(value, locations) || undefined;
    if (name !== 'referer') return value;
    // Remove tokens from `Referer` too, because the referring page may have been opened with a token in its URL.
    const queryStart = value.indexOf('?');
    if (queryStart < 0) return value;
    return `${value.slice(0, queryStart)}${searchWithoutTokens(value.slice(queryStart), locations)}`;
  };
}
