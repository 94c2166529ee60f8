/**
 * The one check with which nodes and all other servers decide whom they serve while authentication is off. While it is
 * on, roles alone decide.
 */

import type { IncomingHttpHeaders } from 'node:http';
import { isLoopback } from '../text/is-loopback.ts';
import { splitList } from '../text/split-list.ts';
import { hostNameOf } from './is-allowed-host.ts';

/** Where a request comes from. */
export interface CallerOrigin {
  readonly socket: {
    readonly remoteAddress?: string | undefined;
    readonly localAddress?: string | undefined;
  };
  /** Only those of `PROXY_HEADERS` are read. */
  readonly headers: IncomingHttpHeaders;
}

export interface TrustOptions {
  /** Whether the server runs with `--trusted-network`. */
  readonly trustedNetwork?: boolean | undefined;
  /** Whether the caller has presented a valid certificate of a CA that the server is configured to trust. */
  readonly hasCertificate?: boolean;
}

/** Headers in which a proxy names its client. */
export const PROXY_HEADERS: readonly string[] = ['x-forwarded-for', 'x-real-ip', 'forwarded'];

/** Whether a caller is served while authentication is off. */
export function isTrustedCaller(origin: CallerOrigin, options: TrustOptions): boolean {
  return options.trustedNetwork === true || options.hasCertificate === true || isLocalCaller(origin);
}

/**
 * Whether the sender and every client that a proxy names are on this host. A proxy appends to `X-Forwarded-For`, so a
 * caller cannot hide its own address there.
 */
function isLocalCaller({ socket: { remoteAddress, localAddress }, headers }: CallerOrigin): boolean {
  const isLocal = (address: string): boolean => isLoopback(address) || address === localAddress;
  if (remoteAddress === undefined || !isLocal(remoteAddress)) return false;
  return PROXY_HEADERS.every(
    (name) =>
      headers[name] === undefined ||
      splitList(String(headers[name]))
        .flatMap((item) => (name === 'forwarded' ? clientsIn(item) : item))
        .every(isLocal),
  );
}

/** Returns the addresses in an element of `Forwarded` (RFC 7239). One that names none stands for an unknown client. */
function clientsIn(element: string): readonly string[] {
  const nodes = Array.from(element.matchAll(/(?:^|;)\s*for="?([^";]*)/gi), ([, node = '']) =>
    hostNameOf(node),
  );
  return nodes.length === 0 ? ['unknown'] : nodes;
}
