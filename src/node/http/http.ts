import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import type { ErrorReason } from '../../lib/base/error-reason.ts';
import type { ErrorCode } from '../../lib/base/errors.ts';
import { isHttp1, OTHER_VERSION } from '../../lib/process/is-http-1.ts';

/** Who may use a route: callers with an RBAC permission for a part of the admin API, or everyone. */
export type RouteAccess =
  | { readonly kind: 'permission'; readonly may: 'read' | 'write'; readonly part: string }
  | { readonly kind: 'public'; readonly reason: string };

/** Handles HTTP requests to one path of a node's port. */
export interface HttpRoute {
  /** Matched exactly against the request's path, without its query. */
  readonly path: string;
  readonly methods: readonly string[];
  readonly access: RouteAccess;
  /** Whether even a POST only reads, and has no body, so that another node may relay it. */
  readonly isReadOnly?: boolean;
  /** Returns a reduced response for callers without the permission. If absent, such callers are rejected. */
  readonly brief?: () => NodeHttpResponse;
  /** Handles the request. If it throws, the response has status 400. */
  handle(request: IncomingMessage): NodeHttpResponse | Promise<NodeHttpResponse>;
}

export interface NodeHttpResponse {
  readonly status: number;
  /** Value that is sent as JSON. */
  readonly body: unknown;
  /** Text to send instead of `body`. `headers` should name its content type. */
  readonly text?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Bytes to stream instead of `body`. A slow receiver applies backpressure to the source. */
  readonly stream?: AsyncIterable<Uint8Array>;
}

/** Reason why a caller is refused. */
export interface HttpRefusal {
  readonly status: number;
  readonly code: ErrorCode;
  readonly message: string;
  readonly reason?: ErrorReason | undefined;
}

const UNKNOWN_PATH =
  'there is nothing at this path. A node serves clients, /status and /metrics. For data over HTTP, run `npx kvorum api`, and for a browser, `npx kvorum dashboard`';

/** Time in ms after which a receiver that reads nothing is disconnected, since an open stream costs memory. */
export const STREAM_STALL_MS = 300_000;
const REFUSAL_FLUSH_MS = 1_000;

/** Authorizes a request. Returns the error response, or undefined if the caller may use the route. */
export type HttpGuard = (request: IncomingMessage, route: HttpRoute) => Promise<NodeHttpResponse | undefined>;

/** Dispatches a request to the route for its path; never throws. */
export async function handleHttp(
  request: IncomingMessage,
  response: ServerResponse,
  routes: readonly HttpRoute[],
  guard: HttpGuard,
): Promise<void> {
  try {
    respond(response, await routeRequest(request, routes, guard));
  } catch (error) {
    respond(response, refusal(400, 'BAD_REQUEST', error instanceof Error ? error.message : 'a bad request'));
  }
}

/** Creates an error response. All error responses have the same JSON shape. */
export function refusal(status: number, code: ErrorCode, message: string): NodeHttpResponse {
  return { status, body: { error: { code, message } } };
}

/** Header for a 426 response that asks the caller to use TLS. RFC 9110, section 15.5.22 requires it. */
export const USE_TLS = { upgrade: 'TLS/1.2, HTTP/1.1' } as const;

/** Sends a response, unless the caller has disconnected. */
export function respond(
  response: ServerResponse,
  { status, body, text, headers, stream }: NodeHttpResponse,
): void {
  if (response.destroyed || response.headersSent) return;
  if (stream !== undefined) {
    response.writeHead(status, { 'content-type': 'application/octet-stream', 'cache-control': 'no-store' });
    response.setTimeout(STREAM_STALL_MS, () => response.destroy());
    // Errors need no handling here: the receiver sees a truncated stream.
    pipeline(stream, response, () => undefined);
    return;
  }
  const content = text ?? `${JSON.stringify(body)}\n`;
  response.writeHead(status, {
    'content-type': 'application/json',
    'content-length': Buffer.byteLength(content),
    'cache-control': 'no-store',
    ...headers,
  });
  response.end(response.req.method === 'HEAD' ? undefined : content);
}

/** Rejects a socket that the HTTP server no longer handles: writes the whole response, then closes the socket. */
export function refuseSocket(
  socket: Duplex,
  { status, code, message, reason }: HttpRefusal,
  headers: readonly string[] = [],
): void {
  const body = `${JSON.stringify({ error: { code, message, reason } })}\n`;
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    'connection: close',
    ...headers,
    ...(code === 'NOT_ENCRYPTED' ? [`upgrade: ${USE_TLS.upgrade}`] : []),
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
  ];
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`);
  (socket as Socket).setTimeout(REFUSAL_FLUSH_MS, () => socket.destroy());
}

export function findRoute(
  { url = '/' }: IncomingMessage,
  routes: readonly HttpRoute[],
): HttpRoute | undefined {
  const [path] = url.split('?', 1);
  return routes.find((route) => route.path === path);
}

async function routeRequest(
  request: IncomingMessage,
  routes: readonly HttpRoute[],
  guard: HttpGuard,
): Promise<NodeHttpResponse> {
  if (!isHttp1(request)) return refusal(400, 'BAD_REQUEST', OTHER_VERSION);
  const route = findRoute(request, routes);
  if (route === undefined) return refusal(404, 'BAD_REQUEST', UNKNOWN_PATH);
  if (!route.methods.includes(request.method ?? '')) {
    const response = refusal(405, 'BAD_REQUEST', `${route.path} accepts ${route.methods.join(', ')}`);
    return { ...response, headers: { allow: route.methods.join(', ') } };
  }
  const refused = await guard(request, route);
  return refused === undefined ? route.handle(request) : (route.brief?.() ?? refused);
}
