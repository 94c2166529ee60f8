import { fieldNameOf, PROXY_CONTROLLED_FIELDS } from '../../../http/field-names.ts';
import { DEADLINE_FIELDS } from '../../../http/forwarding/call-deadline.ts';
import type { ServerCall } from '../../../http/forwarding/server-call.ts';
import type { Fields } from '../../../http/message.ts';
import { UNKNOWN_ADDRESS } from '../../../http/sockets/proxy-protocol.ts';
import { canonicalName, isListed } from '../../../routing/filters/header-rules.ts';
import { withStrongTags } from '../filters/compressed-head.ts';
import type { RequestIds } from './request-ids.ts';
import { type ClientAddress, plainAddress, type TrustedProxies } from './trusted-proxies.ts';

/** Information about the client, for services and the log. */
export interface ClientInfo extends ClientAddress {
  readonly requestId: string;
  readonly forwardedFor: string;
  readonly proto: string;
  readonly forwardedHost: string;
  /** Path prefix that a trusted proxy has stripped; empty if none. */
  readonly forwardedPrefix: string;
  /** Whether the request came from a trusted proxy. */
  readonly isFromProxy: boolean;
}

/** Headers that the gateway writes itself, including those that frame the body. */
const RESERVED_HEADERS: ReadonlySet<string> = new Set([
  ...PROXY_CONTROLLED_FIELDS,
  ...DEADLINE_FIELDS,
  'forwarded',
  'x-real-ip',
  'x-request-id',
]);

/** Headers that only the gateway may write. */
const RESERVED_PREFIX = /^x-(?:forwarded|kvorum)-/;
/** Additional headers that a trusted proxy may send, such as `X-Forwarded-Port`. */
const FROM_PROXY = /^x-forwarded-(?!(?:for|proto|host|prefix)$)/;
/**
 * Matches an `X-Forwarded-Proto` value that means TLS. Some proxies report a WebSocket as `wss`.
 * Only the first protocol of a list counts, because it is the client's.
 */
const SECURE = /^(?:https|wss)\b/i;
const REQUEST_ID = /^[\w.:/+=-]{1,128}$/;

/** Identifies the client. Forwarding headers are ignored unless the sender is a trusted proxy. */
export function clientInfoOf(call: ServerCall, trusted: TrustedProxies, ids: RequestIds): ClientInfo {
  const { authority: host, scheme: ownProto } = call.head;
  const peer = plainAddress(call.socket.remoteAddress ?? '');
  if (!trusted.has(peer)) {
    return {
      address: peer,
      isKnown: peer !== UNKNOWN_ADDRESS,
      requestId: ids.next(),
      forwardedFor: peer,
      proto: ownProto,
      forwardedHost: host,
      forwardedPrefix: '',
      isFromProxy: false,
    };
  }
  const { headers } = call;
  const before = headers['x-forwarded-for'];
  const requestId = headers['x-request-id'] ?? '';
  const { address, isKnown } = trusted.clientOf(peer, before);
  return {
    address,
    isKnown,
    requestId: REQUEST_ID.test(requestId) ? requestId : ids.next(),
    forwardedFor: before === undefined ? peer : `${before}, ${peer}`,
    proto: SECURE.test(headers['x-forwarded-proto'] ?? '') ? 'https' : ownProto,
    forwardedHost: headers['x-forwarded-host'] ?? host,
    forwardedPrefix: headers['x-forwarded-prefix'] ?? '',
    isFromProxy: true,
  };
}

const NOTHING: readonly string[] = [];

/** Changes to a request's headers before it is forwarded. */
export interface HeaderChanges {
  /** Path prefix that the gateway strips. */
  readonly strip: string;
  readonly more: Readonly<Record<string, string>> | undefined;
  /** Whether the route compresses responses, which makes ETags weak. Conditional headers then also get the strong forms. */
  readonly hasWeakTags?: boolean;
  /** Headers added by the configuration, as alternating names and values. */
  readonly added?: readonly string[] | undefined;
  /** Returns the value to forward for a header, or undefined to drop it. Names are in lower case. */
  readonly revise?: ((name: string, value: string) => string | undefined) | undefined;
}

/** Returns the request headers for a service. */
export function serviceHeaders(
  raw: Fields,
  clientInfo: ClientInfo,
  { strip, more, added = NOTHING, hasWeakTags = false, revise }: HeaderChanges,
): string[] {
  const fields: string[] = [];
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at] ?? '';
    const lower = fieldNameOf(name)?.lower ?? name.toLowerCase();
    const read = canonicalName(lower);
    if (isReserved(read) && !(clientInfo.isFromProxy && FROM_PROXY.test(lower))) continue;
    const value = raw[at + 1] ?? '';
    const revised = revise === undefined ? value : revise(read, value);
    if (revised === undefined) continue;
    const isCondition = hasWeakTags && (lower === 'if-none-match' || lower === 'if-match');
    fields.push(name, isCondition ? withStrongTags(revised) : revised);
  }
  fields.push('X-Forwarded-For', clientInfo.forwardedFor, 'X-Forwarded-Proto', clientInfo.proto);
  if (clientInfo.forwardedHost !== '') fields.push('X-Forwarded-Host', clientInfo.forwardedHost);
  const prefix =
    strip === '' ? clientInfo.forwardedPrefix : `${clientInfo.forwardedPrefix.replace(/\/$/, '')}${strip}`;
  if (prefix !== '') fields.push('X-Forwarded-Prefix', prefix);
  fields.push('X-Request-Id', clientInfo.requestId, ...added);
  if (more !== undefined) for (const [name, value] of Object.entries(more)) fields.push(name, value);
  return fields;
}

/**
 * Returns the request trailers to forward. They are filtered, because some services treat them like headers.
 *
 * @param dropped - names of the headers that the configuration removes or replaces
 */
export function serviceTrailers(rawTrailers: Fields, dropped: readonly string[] = NOTHING): Fields {
  return rawTrailers.filter((_, at) => {
    const name = canonicalName(rawTrailers[at - (at % 2)] ?? '');
    return !isReserved(name) && !isListed(dropped, name);
  });
}

/** Whether only the gateway may write a request header, given its name in lower case and with dashes. */
export function isReserved(name: string): boolean {
  return RESERVED_HEADERS.has(name) || (name.startsWith('x') && RESERVED_PREFIX.test(name));
}
