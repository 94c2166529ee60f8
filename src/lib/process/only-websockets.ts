import { IncomingMessage, Server, type ServerOptions } from 'node:http';
import { isHttp1 } from './is-http-1.ts';

/** Whether a request asks for a WebSocket upgrade. False if it has a body, whose end could be misread as a frame. */
export function asksForWebSocket(request: IncomingMessage): boolean {
  const { method, headers } = request;
  const { upgrade, 'content-length': length = '0', 'transfer-encoding': coding } = headers;
  const asks = method === 'GET' && upgrade?.toLowerCase() === 'websocket';
  return asks && length === '0' && coding === undefined && isHttp1(request);
}

/** A request that allows an upgrade only to a WebSocket. Node reads the `upgrade` property to decide whether to upgrade. */
class PlainMessage extends IncomingMessage {
  declare wantsUpgrade: boolean | null | undefined;

  get upgrade(): boolean | null {
    const { wantsUpgrade = null } = this;
    return wantsUpgrade === true && this.method !== 'CONNECT' ? asksForWebSocket(this) : wantsUpgrade;
  }

  set upgrade(isRequested: boolean | null) {
    this.wantsUpgrade = isRequested;
  }
}

/**
 * Server options that ignore every `Upgrade` header except for WebSockets (RFC 9110, section 7.8). Java's HTTP client
 * and `curl --http2` send `Upgrade: h2c` to offer HTTP/2, and get their response in HTTP/1.1.
 *
 * Node before 22.21, and Node 24 before 24.9, lack the `shouldUpgradeCallback` option, so they use `PlainMessage`.
 */
export const ONLY_WEBSOCKETS: ServerOptions =
  'shouldUpgradeCallback' in new Server()
    ? ({ shouldUpgradeCallback: asksForWebSocket } as ServerOptions)
    : { IncomingMessage: PlainMessage };
