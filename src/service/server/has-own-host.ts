import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { isAllowedHost } from '../../lib/process/is-allowed-host.ts';
import type { TrustOptions } from '../../lib/process/is-trusted-caller.ts';
import { isForwarded } from './is-forwarded.ts';

/**
 * DNS rebinding protection for pages that need no login while authentication is off: whether the browser has addressed
 * this server, and not a foreign name. A certificate verifies the name, and a proxy may have replaced it.
 */
export function hasOwnHost(
  request: Pick<IncomingMessage, 'headers' | 'socket'>,
  {
    trustedNetwork,
    names = [],
  }: Pick<TrustOptions, 'trustedNetwork'> & { readonly names?: readonly string[] | undefined },
): boolean {
  const isOwnName = request.socket instanceof TLSSocket || isAllowedHost(request.headers.host ?? '', names);
  return isOwnName && (trustedNetwork === true || !isForwarded(request));
}
