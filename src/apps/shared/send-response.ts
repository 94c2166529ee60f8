import type { IncomingMessage } from 'node:http';
import type { HttpResponse } from './http-exchange.ts';
import type { Problem } from './problem.ts';
import type { RouteResponse } from './route.ts';

/** Headers of every API response. They forbid caching, since responses are per caller, and content type sniffing. */
const COMMON_HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };

/** Sends a successful response: as JSON, or as plain text if the client prefers that and a text form exists. */
export function sendRouteResponse(
  { headers: { accept = '' } }: IncomingMessage,
  response: HttpResponse,
  { status, headers = {}, body, text }: RouteResponse,
): void {
  if (text !== undefined && /text\/plain/.test(accept) && !/json/.test(accept))
    return send(response, status, { ...headers, 'content-type': 'text/plain; charset=utf-8' }, `${text}\n`);
  if (body === undefined) {
    response.writeHead(status, { ...COMMON_HEADERS, ...headers }).end();
    return;
  }
  const json = typeof body === 'string' ? body : JSON.stringify(body);
  send(response, status, { 'content-type': 'application/json', ...headers }, `${json}\n`);
}

/** Sends an error response (RFC 9457). */
export function sendProblem(response: HttpResponse, problem: Problem, requestId: string | undefined): void {
  const headers = { ...problem.headers, 'content-type': 'application/problem+json' };
  send(response, problem.status, headers, `${JSON.stringify(problem.body(requestId))}\n`);
}

function send(
  response: HttpResponse,
  status: number,
  headers: Readonly<Record<string, string>>,
  text: string,
): void {
  response.writeHead(status, { ...COMMON_HEADERS, ...headers, 'content-length': Buffer.byteLength(text) });
  response.end(text);
}
