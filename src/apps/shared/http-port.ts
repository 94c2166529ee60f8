import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { type Http1Limits, HTTP2_LIMITS, type Http2Limits } from '../../http/http-limits.ts';
import { Http1Connection } from '../../http/http1/http1-connection.ts';
import type { Http1ErrorKind } from '../../http/http1/http1-error.ts';
import { Http2Connection } from '../../http/http2/http2-connection.ts';
import { UnconsumedBytes } from '../../http/http2/unconsumed-bytes.ts';
import type { ServerExchange, BodyHandler, RequestHead, ExchangeHandler } from '../../http/message.ts';
import { confirmIdle } from '../../http/sockets/confirm-idle.ts';
import { detectHttpVersion } from '../../http/sockets/detect-http-version.ts';
import { HttpLink } from '../../http/sockets/http-link.ts';
import { inheritClientAddress } from '../../http/sockets/proxy-protocol.ts';
import { withSharedReads } from '../../http/sockets/shared-reads.ts';
import { SECOND_MS } from '../../lib/base/time-units.ts';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import { connectionOf } from '../../lib/tls/tls-port.ts';
import { isOverflowConnection } from './limit-connections.ts';
import { LinkedMessage } from './linked-request.ts';
import { LinkedResponse } from './linked-response.ts';

/** ALPN protocol ids (RFC 7301), in order of preference. */
const PROTOCOLS: readonly string[] = ['h2', 'http/1.1'];
/** Error codes for `clientError` listeners. Where Node's HTTP server detects the same error, Node's code is used. */
const CLIENT_ERROR_CODES: Readonly<Record<Http1ErrorKind, string>> = {
  malformed: 'HPE_INVALID',
  tls: 'HPE_TLS',
  'unclear-host': 'HPE_HOST',
  'too-slow': 'ERR_HTTP_REQUEST_TIMEOUT',
  'too-large': 'HPE_HEADER_OVERFLOW',
};

/** Handles a request directly, bypassing the server's `request` listeners. Returns undefined to leave it to them. */
export type LinkedRequestHandler = (
  head: RequestHead,
  exchange: ServerExchange,
  link: HttpLink,
) => BodyHandler | undefined;

/** Idle timeouts of an HTTP/1 connection. */
interface IdleTimeouts {
  /** Time in ms without bytes in either direction, unless the client is waiting for a response to begin. */
  readonly silenceMs: number;
  /** Time in ms in which a client reads none of the output that is waiting for it. */
  readonly takingMs: number;
}

export interface HttpPortOptions {
  /** Limits of this package's HTTP/1 parser. Without them, Node's parser handles HTTP/1, and `take` sees only HTTP/2. */
  readonly http1?: Partial<Http1Limits> & IdleTimeouts;
  readonly http2?: Partial<Http2Limits>;
  /** Whether HTTP/2 requests may have any `:authority`. Handlers then see an empty host. */
  readonly ignoresAuthority?: boolean;
  /**
   * Fast path that is offered each request first. If it returns undefined, the request goes to the server's
   * listeners, which is several times as expensive.
   */
  readonly take?: LinkedRequestHandler;
  /** Called for an HTTP/2 request that is malformed or too long. The error has a code as for `clientError`. */
  readonly onRefused?: (error: Error, address: string | undefined) => void;
}

/**
 * Adds HTTP/2 support to an HTTP server's port. Clients select HTTP/2 through ALPN or by prior knowledge. Requests
 * of both protocols reach the server's listeners in the same way.
 *
 * Call this function before `acceptTls`, and pass the returned protocol ids to `acceptTls`, so that connections
 * arrive here after protocol negotiation.
 */
export function attachHttpProtocols(server: Server, options: HttpPortOptions): readonly string[] {
  // The first listener is Node's built-in HTTP/1 parser.
  const [serveHttp1] = server.listeners('connection') as [(this: Server, socket: Socket) => void];
  server.off('connection', serveHttp1);
  const links = new ServerLinks(server, options);
  /** Connections whose protocol has not been detected yet. */
  const opening = new Set<Socket>();
  const begin = (socket: Socket, isHttp2: boolean): void => {
    if (isHttp2) links.serveHttp2(socket);
    else if (options.http1 !== undefined) links.serveHttp1(socket, options.http1);
    else serveHttp1.call(server, socket);
  };
  server.prependListener('connection', (socket) => {
    const { encrypted = false, alpnProtocol } = socket as Partial<TLSSocket>;
    inheritClientAddress(socket, connectionOf(socket));
    if (encrypted) return begin(socket, alpnProtocol === 'h2');
    opening.add(socket);
    detectHttpVersion(socket, server.headersTimeout, (isHttp2) => {
      opening.delete(socket);
      if (socket.destroyed) return;
      begin(socket, isHttp2);
      socket.resume();
    });
  });
  const { closeIdleConnections, closeAllConnections } = server;
  server.closeIdleConnections = () => {
    closeIdleConnections.call(server);
    for (const socket of opening) socket.destroy();
    links.finish();
  };
  server.closeAllConnections = () => {
    closeAllConnections.call(server);
    for (const socket of opening) socket.destroy();
    links.destroy();
  };
  return PROTOCOLS;
}

/** Tracks the server connections that Kvorum's own HTTP parsers handle, rather than Node's. */
class ServerLinks {
  readonly #server: Server;
  readonly #options: HttpPortOptions;
  readonly #all = new Set<HttpLink>();
  readonly #untaken = new UnconsumedBytes(HTTP2_LIMITS.unconsumedBytesMax);
  readonly #onClosed = (link: HttpLink): void => void this.#all.delete(link);

  constructor(server: Server, options: HttpPortOptions) {
    this.#server = server;
    this.#options = options;
    const ticker = setInterval(() => {
      for (const link of this.#all) link.secondPassed();
    }, SECOND_MS).unref();
    server.once('close', () => clearInterval(ticker));
  }

  serveHttp2(socket: Socket): void {
    const { http2: limits = {}, ignoresAuthority } = this.#options;
    const onRequest: ExchangeHandler = (head, exchange) => this.#handle(link, head, exchange);
    const onRefused = (status: number, reason: string): void => {
      const code = CLIENT_ERROR_CODES[status === 431 ? 'too-large' : 'malformed'];
      this.#options.onRefused?.(Object.assign(new Error(reason), { code }), socket.remoteAddress);
    };
    const options = {
      scheme: schemeOf(socket),
      limits,
      onRequest,
      onRefused,
      ignoresAuthority,
      untaken: this.#untaken,
    };
    const connection = new Http2Connection({ role: 'server', ...options });
    const link = new HttpLink(socket, connection, this.#onClosed);
    this.#all.add(link);
  }

  serveHttp1(accepted: Socket, limits: Partial<Http1Limits> & IdleTimeouts): void {
    const canShare = !(accepted instanceof TLSSocket) && !isOverflowConnection(accepted);
    const socket = canShare ? withSharedReads(accepted, (bytes) => link.read(bytes)) : accepted;
    const connection: Http1Connection = new Http1Connection({
      scheme: schemeOf(socket),
      limits,
      onRequest: (head, exchange) => this.#handle(link, head, exchange),
      onBug: (error) => PROCESS_BOUNDARY.fail(socket, error),
      onFault: ({ message, kind }, _, isInBody) => {
        socket.off('timeout', onSilence);
        link.detach();
        const error = Object.assign(new Error(message), { code: CLIENT_ERROR_CODES[kind], isInBody });
        this.#server.emit('clientError', error, socket);
      },
    });
    const link = new HttpLink(socket, connection, this.#onClosed);
    this.#all.add(link);
    const onSilence = idleTimeoutHandler(socket, connection, limits);
    socket.setTimeout(limits.silenceMs).on('timeout', onSilence);
  }

  finish(): void {
    for (const link of this.#all) link.connection.finish();
  }

  destroy(): void {
    for (const { socket } of this.#all) socket.destroy();
  }

  /** Passes a request to its handler, and returns the handler for the request body. */
  #handle(link: HttpLink, head: RequestHead, exchange: ServerExchange): BodyHandler {
    const taken = this.#options.take?.(head, exchange, link);
    if (taken !== undefined) return taken;
    const response = new LinkedResponse(new LinkedMessage(link, head, exchange));
    this.#server.emit(head.isAwaitingContinue ? 'checkContinue' : 'request', response.req, response);
    return response;
  }
}

/** Returns a timeout handler that closes an idle connection. */
function idleTimeoutHandler(socket: Socket, connection: Http1Connection, limits: IdleTimeouts): () => void {
  const { silenceMs, takingMs } = limits;
  let taken = 0;
  let silentMs = 0;
  return () => {
    const before = taken;
    taken = socket.bytesWritten - socket.writableLength;
    silentMs = taken === before ? silentMs + silenceMs : silenceMs;
    // A paused socket is silent because of backpressure, not because of its client.
    const isWaiting = connection.isResponsePending || socket.isPaused();
    if (socket.writableLength > 0 ? silentMs < takingMs : isWaiting) socket.setTimeout(silenceMs);
    else if (socket.writableLength > 0) socket.destroy();
    else confirmIdle(socket, () => socket.destroy());
  };
}

function schemeOf(socket: Socket): RequestHead['scheme'] {
  return (socket as Partial<TLSSocket>).encrypted === true ? 'https' : 'http';
}
