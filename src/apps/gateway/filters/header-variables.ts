import { headersOf, isFieldValue, trimmedValue } from '../../../http/field-names.ts';
import {
  canonicalName,
  isListed,
  VARIABLE,
  type VariableName,
} from '../../../routing/filters/header-rules.ts';
import type { GatewayRoute, GatewayService, HeaderRules } from '../../../routing/gateway-route.ts';
import { escapedSearch, readTarget } from '../../../routing/request-target.ts';
import type { ProxyContext } from '../proxy/proxy-context.ts';
import { isReserved } from '../proxy/request-headers.ts';
import { searchWithoutTokens } from '../token-locations.ts';

const VALUES: Readonly<Record<VariableName, (context: ProxyContext, route: GatewayRoute) => string>> = {
  clientAddress: ({ clientInfo }) => clientInfo.address,
  scheme: ({ clientInfo }) => clientInfo.proto,
  host: ({ clientInfo }) => clientInfo.forwardedHost,
  method: ({ call }) => call.method,
  path: (context, route) => clientUri(context, route).split('?', 1)[0] ?? '',
  uri: clientUri,
  requestId: ({ clientInfo }) => clientInfo.requestId,
  route: (_, { name }) => Buffer.from(name).toString('latin1'),
};

/** Replaces the variables in header rules. A header whose variables leave it empty or invalid is not added. */
export function expandRules(
  rules: HeaderRules | undefined,
  context: ProxyContext,
  route: GatewayRoute,
  service?: GatewayService,
): HeaderRules | undefined {
  if (rules?.hasVariables !== true) return rules;
  const added: string[] = [];
  for (let at = 0; at < rules.added.length; at += 2) {
    const name = rules.added[at] ?? '';
    const template = rules.added[at + 1] ?? '';
    // One pass only: what a client has sent is never searched for variables.
    const text = template.replaceAll(VARIABLE, (_, variable: VariableName, header: string | undefined) =>
      header === undefined
        ? VALUES[variable](context, route)
        : headerValue(header, context, headerSource(header, name, route, service)),
    );
    const value = trimmedValue(text, 0, text.length);
    if (template === '' || (value !== '' && isFieldValue(value))) added.push(name, value);
  }
  return { dropped: rules.dropped, added };
}

/** Returns the normalized path by which a request was routed, and its query without tokens. */
export function clientUri({ call }: ProxyContext, { tokenLocations }: GatewayRoute): string {
  const target = readTarget(call.url);
  if (target.kind === 'bad') return '';
  const { path, search } = target;
  const kept = tokenLocations === undefined ? search : searchWithoutTokens(search, tokenLocations);
  return `${path}${escapedSearch(kept)}`;
}

/** Returns the canonical names of the request headers that only forward authentication may set; undefined if none. */
export function authHeadersOf(
  { filters }: GatewayRoute,
  service: GatewayService | undefined,
): readonly string[] | undefined {
  const own = filters?.forwardAuth?.headers;
  return own === undefined ? service?.authHeaders : [...own, ...(service?.authHeaders ?? [])];
}

/**
 * Returns where `{{header.NAME}}` gets its value. The client is never the source of a header that it may not set, neither
 * of the one that is read nor of the one that is written.
 */
export function headerSource(
  read: string,
  written: string,
  { filters }: GatewayRoute,
  { authHeaders = [] }: Pick<GatewayService, 'authHeaders'> = {},
): 'auth' | 'client' | undefined {
  const name = canonicalName(read);
  if (isListed(filters?.forwardAuth?.headers ?? [], name)) return 'auth';
  const isProtected = isListed(authHeaders, name) || isListed(authHeaders, canonicalName(written));
  return isProtected || isReserved(name) ? undefined : 'client';
}

function headerValue(
  name: string,
  { call, auth }: ProxyContext,
  source: ReturnType<typeof headerSource>,
): string {
  if (source === undefined) return '';
  const headers = source === 'auth' ? headersOf('', auth?.fields ?? []) : call.headers;
  return headers[name.toLowerCase()] ?? '';
}
