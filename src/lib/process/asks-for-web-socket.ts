import type { IncomingMessage } from 'node:http';
import { isHttp1 } from './is-http-1.ts';

/**
 * Whether a request asks for a WebSocket upgrade. False if it has a body, whose end could be misread as a frame.
 * Servers ignore every other `Upgrade` header (RFC 9110, section 7.8): Java's HTTP client and `curl --http2` send
 * `Upgrade: h2c` to offer HTTP/2, and get their response in HTTP/1.1.
 */
export function asksForWebSocket(request: IncomingMessage): boolean {
  const { method, headers } = request;
  const { upgrade, 'content-length': length = '0', 'transfer-encoding': coding } = headers;
  const asks = method === 'GET' && upgrade?.toLowerCase() === 'websocket';
  return asks && length === '0' && coding === undefined && isHttp1(request);
}
