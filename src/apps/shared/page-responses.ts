import type { IncomingMessage } from 'node:http';
import type { HttpResponse } from './http-exchange.ts';
import type { PageFile } from './page-files.ts';
import { Refusal } from './refusal.ts';

/** Content Security Policy: the page may load only its own files, and may not be framed. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/** Headers of every response to a page. */
export const PAGE_HEADERS: Readonly<Record<string, string>> = {
  'cache-control': 'no-store',
  'content-security-policy': POLICY,
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

export function sendFile(
  { type, plain, zipped }: PageFile,
  request: IncomingMessage,
  response: HttpResponse,
): void {
  const isZipped = /\bgzip\b/.test(request.headers['accept-encoding'] ?? '');
  const content = isZipped ? zipped : plain;
  response.writeHead(200, {
    ...PAGE_HEADERS,
    'content-type': type,
    'content-length': content.length,
    vary: 'accept-encoding',
    ...(isZipped && { 'content-encoding': 'gzip' }),
  });
  response.end(request.method === 'HEAD' ? undefined : content);
}

/** Responds to a failed request. Any error other than a `Refusal` is a bug, and its message is not sent to the client. */
export function sendFailure(
  response: HttpResponse,
  error: unknown,
  { bug, onBug }: { readonly bug: string; readonly onBug: (error: unknown) => void },
): void {
  // The request's own error means that its caller has disconnected.
  if (!(error instanceof Refusal) && error !== response.req.errored) onBug(error);
  if (response.headersSent) return void response.destroy();
  const { status, message } = error instanceof Refusal ? error : { status: 500, message: bug };
  // A challenge would stall an open page's own request at the browser's login dialog, with the old data behind it.
  const { authorization, 'sec-fetch-dest': destination } = response.req.headers;
  const isFromOpenPage = authorization !== undefined && destination === 'empty';
  if (status === 401 && !isFromOpenPage)
    response.setHeader('www-authenticate', 'Basic realm="Kvorum", charset="UTF-8"');
  sendText(response, status, message);
}

export function sendText(response: HttpResponse, status: number, message: string): void {
  response
    .writeHead(status, { ...PAGE_HEADERS, 'content-type': 'text/plain; charset=utf-8' })
    .end(`${message}\n`);
}
