import type { IncomingMessage } from 'node:http';
import { BlockList, isIP } from 'node:net';
import { isForwarded } from './is-forwarded.ts';

/** Loopback and private addresses (RFC 1918, RFC 4193), and link-local IPv6 addresses. */
const PRIVATE = new BlockList();
for (const [network, bits] of [
  ['127.0.0.0', 8],
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
] as const)
  PRIVATE.addSubnet(network, bits, 'ipv4');
PRIVATE.addAddress('::1', 'ipv6');
PRIVATE.addSubnet('fc00::', 7, 'ipv6');
PRIVATE.addSubnet('fe80::', 10, 'ipv6');
/**
 * The shared address space (RFC 6598). Pod networks use it, but so do load balancers and internet providers, so it
 * counts as internal only on a private port.
 */
const SHARED = new BlockList();
SHARED.addSubnet('100.64.0.0', 10, 'ipv4');

/**
 * Whether a request comes from a private network address and not through a proxy. Only such internal callers may
 * read a process's reports, because the reports reveal routes, paths and services.
 *
 * @param options - `isPrivatePort` is true if the request arrived on a port that serves no public traffic, such as a
 *   gateway's separate metrics port
 */
export function isInternalRequest(
  request: Pick<IncomingMessage, 'headers' | 'socket'>,
  { isPrivatePort = false }: { readonly isPrivatePort?: boolean } = {},
): boolean {
  const { remoteAddress: address = '' } = request.socket;
  const version = isIP(address);
  if (version === 0 || isForwarded(request)) return false;
  const family = version === 6 ? 'ipv6' : 'ipv4';
  return PRIVATE.check(address, family) || (isPrivatePort && SHARED.check(address, family));
}
