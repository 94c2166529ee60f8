import { createServer, type ServerResponse } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { detectHttpVersion } from '../../http/sockets/detect-http-version.ts';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import type { BuiltInRoutes } from './built-in-routes.ts';
import type { StreamRecorder } from './stream-recorder.ts';
import type { TargetGuard } from './target-guard.ts';

/** Time in ms after which a connection that has sent nothing is closed. */
const SILENCE_MS = 60_000;

/**
 * Serves the kit's built-in paths over HTTP/1.1 on a port that otherwise uses HTTP/2 without TLS. Health checks,
 * Prometheus and `kvorum top` use only HTTP/1.1.
 */
export class BuiltInPathServer {
  readonly #recorder: StreamRecorder;
  /** The HTTP/1.1 server. It does not listen on a port itself. */
  readonly #server: ReturnType<typeof createServer>;
  /** Connections whose protocol is not known yet, each with a callback that sets the protocol. */
  readonly #opening = new Map<Socket, (isHttp2: boolean) => void>();
  #isLeaving = false;

  /** @param recorder - records all HTTP/2 requests */
  constructor(routes: BuiltInRoutes, recorder: StreamRecorder, targets: TargetGuard) {
    this.#recorder = recorder;
    this.#server = createServer((request, response) => {
      // A keep-alive connection would delay the service's shutdown.
      response.shouldKeepAlive = false;
      PROCESS_BOUNDARY.run(request.socket, () => (routes.find(request) ?? refuseHttp1)(response));
    });
    targets.guard(this.#server);
  }

  /** Intercepts the connections of an HTTP/2 server before the server's own handlers see them. */
  guard(port: Server): void {
    const emit = port.emit.bind(port) as (event: string | symbol, ...args: unknown[]) => boolean;
    port.emit = (event: string | symbol, ...args: unknown[]): boolean => {
      if (event === 'connection') {
        const [socket] = args as [Socket];
        this.#accept(socket, () => emit(event, socket));
        return true;
      }
      const isHandled = emit(event, ...args);
      const [stream, headers] = args as [ServerHttp2Stream, IncomingHttpHeaders];
      if (event === 'stream')
        PROCESS_BOUNDARY.run(stream, () => this.#recorder.beginIfUnrecorded(stream, headers));
      return isHandled;
    };
  }

  /** Detects the protocol of a new connection. Serves HTTP/1.1 here, and passes HTTP/2 on to the HTTP/2 server. */
  #accept(socket: Socket, speakHttp2: () => void): void {
    if (this.#isLeaving) return speakHttp2();
    const decide = detectHttpVersion(socket, SILENCE_MS, (isHttp2) => {
      this.#opening.delete(socket);
      if (socket.destroyed) return;
      if (isHttp2) return speakHttp2();
      this.#server.emit('connection', socket);
      socket.resume();
    });
    this.#opening.set(socket, decide);
  }

  /** Passes all connections whose protocol is still unknown to the HTTP/2 server, which announces the shutdown to them. */
  leave(): void {
    this.#isLeaving = true;
    for (const decide of this.#opening.values()) decide(true);
  }

  close(): void {
    this.leave();
    this.#server.closeAllConnections();
  }
}

function refuseHttp1(response: ServerResponse): void {
  response.writeHead(505, { 'content-type': 'text/plain' }).end('this service speaks HTTP/2\n');
}
