import type { IncomingMessage } from 'node:http';
import { hostname } from 'node:os';
import { TLSSocket } from 'node:tls';
import { isAllowedHost } from '../../lib/process/is-allowed-host.ts';
import type { NodeConfig } from '../config.ts';

/**
 * DNS rebinding protection: whether a request may come from a web page whose own name now resolves to this node.
 * A certificate verifies the name, and the listener checks the `Origin` of a WebSocket.
 */
export function hasForeignHost(
  { headers, socket }: Pick<IncomingMessage, 'headers' | 'socket'>,
  { address, members, originsAllowed }: Pick<NodeConfig, 'address' | 'members' | 'originsAllowed'>,
): boolean {
  if (socket instanceof TLSSocket || headers.upgrade !== undefined) return false;
  // Kvorum's clients may use any name. Browsers send no length with GET and HEAD, and an origin with other methods.
  if (headers['content-length'] !== undefined && headers.origin === undefined) return false;
  const names = [
    '*.localhost',
    hostname(),
    address,
    ...members.map((member) => member.address),
    ...originsAllowed.flatMap((origin) => URL.parse(origin)?.host ?? []),
  ];
  return !isAllowedHost(headers.host ?? '', names);
}
