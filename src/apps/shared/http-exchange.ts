import type { EventEmitter } from 'node:events';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';

/** What a request offers to code that does not read its body. */
export interface HttpRequest {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  readonly headers: IncomingMessage['headers'];
  readonly socket: Socket;
}

/** The subset of `ServerResponse` that handlers use. It emits `close` and `drain`. */
export interface HttpResponse extends EventEmitter {
  readonly req: IncomingMessage;
  readonly socket: Socket | null;
  statusCode: number;
  shouldKeepAlive: boolean;
  readonly headersSent: boolean;
  readonly writableEnded: boolean;
  readonly writableFinished: boolean;
  readonly writableLength: number;
  readonly destroyed: boolean;
  setHeader(name: string, value: string): unknown;
  writeHead(status: number, headers?: OutgoingHttpHeaders): HttpResponse;
  /** @param fields - alternating header names and values */
  writeHead(status: number, reason: string, fields: string[]): HttpResponse;
  flushHeaders(): void;
  /** Returns false if the caller should wait for `drain`. */
  write(chunk: string | Uint8Array): boolean;
  end(chunk?: string | Uint8Array): unknown;
  destroy(): unknown;
}
