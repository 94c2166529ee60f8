import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { NODE_HEADERS_MAX } from '../../http/field-names.ts';

interface ReceivedRequest extends Pick<IncomingMessage, 'headers'> {
  readonly rawHeaders?: readonly string[];
  readonly socket: Socket;
}

/** Whether a request may have come through a proxy, in which case its sender may be external. */
export function isForwarded({ headers, rawHeaders = [], socket }: ReceivedRequest): boolean {
  if (headers['x-forwarded-for'] !== undefined || headers.forwarded !== undefined) return true;
  // If a request reaches the server's limit on headers, the proxy's headers may have been dropped, so assume a proxy.
  const headersMax = (socket.server as Server | null)?.maxHeadersCount ?? NODE_HEADERS_MAX;
  return headersMax > 0 && rawHeaders.length >= 2 * headersMax;
}
