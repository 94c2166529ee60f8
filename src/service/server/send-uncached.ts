import type { OutgoingHttpHeaders } from 'node:http';

/** The part of a response that sends a text. */
export interface TextResponse {
  writeHead(status: number, headers: OutgoingHttpHeaders): unknown;
  end(text: string): unknown;
}

/** Sends a text response that must not be cached. */
export function sendUncached(
  response: TextResponse,
  status: number,
  text: string,
  type = 'text/plain',
): void {
  response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
  response.end(text);
}
