import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createPlainServer, type Server as PlainServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import { isHttp1, OTHER_VERSION } from '../../lib/process/is-http-1.ts';
import { listen, type ListenOptions } from '../../lib/process/listen.ts';
import { limitConnections } from './limit-connections.ts';
import { Problem, type ProblemDetails } from './problem.ts';
import { sendProblem } from './send-response.ts';
import type { ServerLimits } from './server-limits.ts';

/** Options common to all applications that serve HTTP. */
export interface ServeOptions {
  readonly host?: string;
  /** Port to listen on; 0, the default, picks a free port. */
  readonly port?: number;
  /**
   * If set, the server waits until the address `host` becomes available, and passes the reason for the wait to this
   * callback. If unset, an unavailable address is an error.
   */
  readonly onWait?: (message: string) => void;
  /** Whether a signal shuts down the server and then exits the process, as with `join`. True by default. */
  readonly signals?: boolean;
}

export interface ServerOptions extends Omit<ListenOptions, 'signal'> {
  readonly limits: ServerLimits;
  /** Added to the problems with which the server itself refuses requests. */
  readonly refusal?: ProblemDetails;
}

/** If it throws or rejects, the request's connection is closed. */
type RequestHandler = (...exchange: Parameters<RequestListener>) => void | Promise<void>;

const TIMEOUT_CHECK_INTERVAL_MS = 1_000;

/**
 * Opens an HTTP port. The server itself responds to requests that exceed a limit or are not valid HTTP.
 *
 * @param handler - undefined if the caller adds its own listeners, which must then also reject unsupported HTTP versions
 * @throws StoreError PORT_IN_USE, CONFIG_INVALID
 */
export async function openServer(
  handler: RequestHandler | undefined,
  { host, port, onWait, limits, refusal = {} }: ServerOptions,
): Promise<Server> {
  const { headerBytesMax: maxHeaderSize, headersMs: headersTimeout, requestMs: requestTimeout } = limits;
  const server = createServer(
    {
      maxHeaderSize,
      headersTimeout,
      requestTimeout,
      connectionsCheckingInterval: TIMEOUT_CHECK_INTERVAL_MS,
    },
    handler && onlyHttp1(handler, refusal),
  );
  limitConnections(server, limits.connectionsMax);
  // Lifts Node's limit on the number of headers. `maxHeaderSize` still applies.
  server.maxHeadersCount = 0;
  server.on('clientError', (error: NodeJS.ErrnoException, socket) =>
    refuse(socket, error, problemOfClient(error, limits).with(refusal)),
  );
  await listen(server, { host, port, onWait });
  return server;
}

function onlyHttp1(handler: RequestHandler, refusal: ProblemDetails): RequestListener {
  return (request, response) => {
    if (isHttp1(request)) return PROCESS_BOUNDARY.run(request.socket, () => handler(request, response));
    response.shouldKeepAlive = false;
    sendProblem(response, new Problem('malformed-request', OTHER_VERSION, refusal), undefined);
  };
}

/**
 * Opens an additional port for a server. The caller must close this port too.
 *
 * @throws StoreError PORT_IN_USE, CONFIG_INVALID
 */
export async function openAnotherPort(server: Server, options: ListenOptions): Promise<PlainServer> {
  // The same socket options that an HTTP server uses.
  const port = createPlainServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
    server.emit('connection', socket),
  );
  port.maxConnections = server.maxConnections;
  await listen(port, options);
  return port;
}

/** Responds to a request that the server could not parse, and closes the connection. */
function refuse(socket: Duplex, error: NodeJS.ErrnoException, problem: Problem): void {
  // Sends no error if a response has already started: the client would read the error as part of that response.
  // Node's own handler does the same.
  const { _httpMessage: begun } = socket as { readonly _httpMessage?: ServerResponse | null };
  if (error.code === 'ECONNRESET' || !socket.writable || begun?.headersSent === true)
    return void socket.destroy();
  const body = `${JSON.stringify(problem.body(undefined))}\n`;
  const head = [
    `HTTP/1.1 ${problem.status} ${problem.code}`,
    'connection: close',
    'content-type: application/problem+json',
    `content-length: ${Buffer.byteLength(body)}`,
  ];
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`);
  (socket as Socket).setTimeout(TIMEOUT_CHECK_INTERVAL_MS, () => socket.destroy());
}

function problemOfClient({ code, message }: NodeJS.ErrnoException, limits: ServerLimits): Problem {
  const { headerBytesMax, headersMs, requestMs } = limits;
  switch (code) {
    case 'HPE_HEADER_OVERFLOW':
      return new Problem('headers-too-large', `headers must not exceed ${headerBytesMax} bytes`);
    case 'HPE_HOST':
      return new Problem('unclear-host', message);
    case 'HPE_INVALID_URL':
      return new Problem(
        'malformed-request',
        'the URL contains a character that must be percent-encoded, such as %C3%A4 for ä',
      );
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return new Problem(
        'too-slow',
        `the headers must arrive within ${headersMs} ms, and the whole request within ${requestMs} ms`,
      );
    default:
      return new Problem('malformed-request', message);
  }
}
