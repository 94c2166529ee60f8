import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type {
  Http2SecureServer,
  Http2Server,
  Http2ServerRequest,
  ServerHttp2Session,
  ServerHttp2Stream,
} from 'node:http2';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import { CONFIRMATION_PATH } from '../registry/confirmation.ts';
import { withContext } from '../request-context.ts';
import type { Workload } from '../service.ts';
import type { BuiltInPathServer } from './built-in-path-server.ts';
import { drainAcceptBacklog } from './drain-accept-backlog.ts';
import type { EventStreams } from './event-streams.ts';
import type { StreamRecorder } from './stream-recorder.ts';

/** Built-in reporting for a service that uses HTTP/2 without TLS. */
export interface Http2Reporting {
  readonly paths: BuiltInPathServer;
  readonly recorder: StreamRecorder;
}

/**
 * Intercepts the requests of a `node:http2` server before its handlers, so that their outgoing calls propagate the
 * request context. Drains connections during graceful shutdown without failing a request.
 */
export class Http2Interceptor implements Workload {
  readonly #server: Http2Server | Http2SecureServer;
  readonly #emit: Http2Server['emit'];
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #builtInPaths: BuiltInPathServer | undefined;
  readonly #eventStreams: EventStreams;
  #isLeaving = false;

  /**
   * @param onArrival - called with each request, before any other handler
   * @param reporting - serves the kit's built-in paths and records the requests. Undefined for a server with TLS
   * @param confirm - returns the response at `CONFIRMATION_PATH`
   */
  constructor(
    server: Http2Server | Http2SecureServer,
    onArrival: (request: IncomingMessage) => void,
    eventStreams: EventStreams,
    reporting?: Http2Reporting,
    confirm?: () => string,
  ) {
    this.#server = server;
    this.#eventStreams = eventStreams;
    this.#emit = server.emit;
    this.#builtInPaths = reporting?.paths;
    reporting?.paths.guard(server);
    const emit = server.emit.bind(server) as (event: string | symbol, ...args: unknown[]) => boolean;
    server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
      const handle = (): boolean => emit(event, ...args);
      if (event === 'session') this.#opened(args[0] as ServerHttp2Session);
      if (event === 'stream') {
        const [stream, headers] = args as [ServerHttp2Stream, IncomingHttpHeaders];
        return PROCESS_BOUNDARY.intercept(stream, handle, (pass) => {
          // The stream's connection may have been opened before this interceptor was installed.
          this.#opened(stream.session as ServerHttp2Session);
          if (confirm !== undefined && headers[':path'] === CONFIRMATION_PATH) {
            sendText(stream, confirm());
            return true;
          }
          eventStreams.track(headers[':method'], headers, stream);
          return pass();
        });
      }
      if (event !== 'request') return handle();
      // The cast is safe: Node's HTTP/2 compatibility objects have all the fields that the request context needs.
      const [request, response] = args as [IncomingMessage, ServerResponse];
      return PROCESS_BOUNDARY.intercept(request.socket, handle, (pass) => {
        onArrival(request);
        const { stream } = request as unknown as Http2ServerRequest;
        return withContext(
          request,
          response,
          pass,
          reporting && ((id) => reporting.recorder.begin(request, stream, id)),
        );
      });
    };
  }

  remove(): void {
    this.#server.emit = this.#emit;
  }

  get isFinished(): boolean {
    return !this.#server.listening;
  }

  /** Sends GOAWAY to all callers, so that they know which requests will still be handled and can send the rest elsewhere. */
  async finish(): Promise<void> {
    this.#eventStreams.drain();
    await drainAcceptBacklog(this.#server);
    this.#isLeaving = true;
    this.#builtInPaths?.leave();
    this.#server.close();
    await Promise.all(
      Array.from(this.#sessions, (session) => new Promise<void>((end) => session.close(end))),
    );
  }

  end(): Promise<void> {
    this.#server.close();
    this.#builtInPaths?.close();
    for (const session of this.#sessions) session.destroy();
    return Promise.resolve();
  }

  /** @param session - undefined once its connection has closed */
  #opened(session: ServerHttp2Session | undefined): void {
    if (session === undefined || this.#sessions.has(session)) return;
    this.#sessions.add(session);
    session.once('close', () => this.#sessions.delete(session));
    if (this.#isLeaving) session.close();
  }
}

function sendText(stream: ServerHttp2Stream, text: string): void {
  stream.on('error', () => undefined).resume();
  if (stream.closed || stream.destroyed) return;
  stream.respond({ ':status': 200, 'content-type': 'text/plain', 'cache-control': 'no-store' });
  stream.end(text);
}
