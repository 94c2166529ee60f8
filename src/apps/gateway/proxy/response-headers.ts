import { fieldNameOf, fieldValue } from '../../../http/field-names.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import { changeHeaders } from '../../../routing/filters/header-rules.ts';
import type { GatewayInstance } from '../../../routing/gateway-route.ts';
import type { ProxyContext } from './proxy-context.ts';

type Headers = Readonly<Record<string, string>>;

const EXPOSED = 'access-control-expose-headers';

/** Headers that may occur several times, so the gateway's are added to the service's. */
const REPEATABLE_HEADERS: ReadonlySet<string> = new Set(['set-cookie', 'vary']);

/** Returns the headers for the client, of a service's response or of the gateway's own. */
export function clientHeaders(context: ProxyContext, headers: readonly string[]): string[] {
  const { rules, hasCors, added } = context;
  const changed = rules === undefined ? headers : changeHeaders(headers, rules);
  const all = hasCors ? addHeadersWithCors(changed, added) : addHeaders(changed, added);
  // Browsers keep the last cookie of a name, so a renewed session must not undo the application's logout.
  if (context.auth !== undefined) all.unshift(...context.auth.responseFields);
  if (fieldValue(all, 'date') === undefined) all.push('Date', new Date().toUTCString());
  return all;
}

/**
 * Adds the gateway's headers to an instance's, given as alternating names and values. On a conflict the gateway's header
 * replaces the instance's, because browsers reject a response with two `Access-Control-Allow-Origin` headers.
 *
 * @param ours - the gateway's headers, with lower-case names
 */
function addHeaders(headers: readonly string[], ours: Headers): string[] {
  const all: string[] = [];
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] ?? '';
    const value = headers[at + 1] ?? '';
    const lower = fieldNameOf(name)?.lower ?? name.toLowerCase();
    if (!Object.hasOwn(ours, lower) || REPEATABLE_HEADERS.has(lower)) all.push(name, value);
  }
  for (const name of Object.keys(ours)) all.push(name, ours[name] ?? '');
  return all;
}

/**
 * Like `addHeaders`, for a route with CORS. The service's `Access-Control-*` headers are dropped, so that it cannot allow
 * more origins; only its `Access-Control-Expose-Headers` is merged with the gateway's.
 */
export function addHeadersWithCors(headers: readonly string[], ours: Headers): string[] {
  const others: string[] = [];
  let exposed = ours[EXPOSED];
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] ?? '';
    const value = headers[at + 1] ?? '';
    const lower = name.toLowerCase();
    if (!lower.startsWith('access-control-')) others.push(name, value);
    else if (lower === EXPOSED && exposed !== undefined && value !== '') exposed += `, ${value}`;
  }
  return addHeaders(others, exposed === undefined ? ours : { ...ours, [EXPOSED]: exposed });
}

/** Returns the host and port of an instance, as a `Host` header has them. */
export function hostIn({ host, address, port }: GatewayInstance): string {
  return host ?? formatHostPort(address, port);
}
