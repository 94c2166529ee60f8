import { EventEmitter } from 'node:events';
import { type OutgoingHttpHeaders, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { fieldValue } from '../../http/field-names.ts';
import type { ServerExchange, BodyHandler, Fields } from '../../http/message.ts';
import type { HttpLink } from '../../http/sockets/http-link.ts';
import type { HttpResponse } from './http-exchange.ts';
import type { LinkedMessage } from './linked-request.ts';

const NOTHING = Buffer.alloc(0);

/** The response to a request, in any protocol. It behaves like the `node:http` response, but is not a stream. */
export class LinkedResponse extends EventEmitter implements HttpResponse, BodyHandler {
  readonly req: LinkedMessage;
  readonly socket: Socket;
  readonly #link: HttpLink;
  readonly #exchange: ServerExchange;
  /** Headers set before `writeHead` was called. */
  #presetHeaders: OutgoingHttpHeaders | undefined;
  /** Headers held back until the first body chunk, so that both are sent together. */
  #head: Fields | undefined;
  #reason = '';
  statusCode = 200;
  /** Set to false to close the connection after this response. Otherwise the connection decides itself when to close. */
  shouldKeepAlive = true;
  headersSent = false;
  writableEnded = false;
  writableFinished = false;
  writableLength = 0;
  destroyed = false;
  #needsDrain = false;

  constructor(request: LinkedMessage) {
    super();
    this.req = request;
    this.#link = request.link;
    this.#exchange = request.exchange;
    this.socket = request.link.socket;
  }

  setHeader(name: string, value: string): void {
    this.#presetHeaders = { ...this.#presetHeaders, [name.toLowerCase()]: value };
  }

  writeHead(status: number, reasonOrHeaders: string | OutgoingHttpHeaders = {}, fields: string[] = []): this {
    if (this.headersSent) throw new Error('the response headers were already written');
    const hasReason = typeof reasonOrHeaders === 'string';
    this.statusCode = status;
    this.#reason = hasReason ? reasonOrHeaders : (STATUS_CODES[status] ?? '');
    this.#head = withDate(
      withPresetHeaders(hasReason ? fields : fieldsOf(reasonOrHeaders), this.#presetHeaders),
    );
    this.headersSent = true;
    return this;
  }

  flushHeaders(): void {
    this.#sendHead(false);
  }

  write(chunk: string | Uint8Array): boolean {
    if (this.writableEnded || this.destroyed) return true;
    this.#sendHead(false);
    const bytes = bytesOf(chunk);
    if (bytes.length > 0 && !this.#exchange.body(bytes, false)) {
      this.#needsDrain = true;
      this.writableLength = this.#link.waitingBytes;
    }
    return !this.#needsDrain;
  }

  end(chunk: string | Uint8Array = NOTHING): this {
    if (this.writableEnded || this.destroyed) return this;
    this.writableEnded = true;
    this.req.hasResponded = true;
    const bytes = bytesOf(chunk);
    const isAlone = bytes.length === 0 && (this.#head !== undefined || !this.headersSent);
    this.#sendHead(isAlone);
    if (isAlone || this.#exchange.body(bytes, true)) this.#awaitWrite();
    this.#link.flush();
    return this;
  }

  destroy(): this {
    if (this.destroyed) return this;
    this.destroyed = true;
    if (!this.writableFinished) this.#exchange.reset('closed');
    process.nextTick(() => this.emit('close'));
    return this;
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    this.req.onBody(bytes, isEnd);
  }

  onTrailers(fields: Fields): void {
    this.req.onTrailers(fields);
  }

  onWritable(): void {
    if (!this.#needsDrain) return;
    this.#needsDrain = false;
    this.writableLength = 0;
    this.emit('drain');
  }

  /** Called when the whole response has been handed to the connection. */
  onSent(): void {
    this.#awaitWrite();
  }

  #awaitWrite(): void {
    this.#link.afterWrite(() => {
      if (this.destroyed) return;
      if (!this.socket.destroyed) {
        this.writableFinished = true;
        // Discards the rest of the request.
        if (!this.req.complete) this.req.destroy();
      }
      this.#close();
    });
  }

  onReset(): void {
    this.#close();
    this.req.destroy();
  }

  #close(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.emit('close');
  }

  #sendHead(isEnd: boolean): void {
    if (!this.headersSent) this.writeHead(this.statusCode);
    const head = this.#head;
    if (head === undefined) return;
    this.#head = undefined;
    if (!this.shouldKeepAlive) this.#link.connection.finish();
    this.#exchange.head(this.statusCode, head, isEnd, this.#reason);
  }
}

function fieldsOf(headers: OutgoingHttpHeaders): Fields {
  const fields: string[] = [];
  for (const [name, value] of Object.entries(headers))
    for (const each of Array.isArray(value) ? value : [value])
      if (each !== undefined) fields.push(name, String(each));
  return fields;
}

function withPresetHeaders(fields: Fields, early: OutgoingHttpHeaders | undefined): Fields {
  if (early === undefined) return fields;
  const others = Object.entries(early).filter(([name]) => fieldValue(fields, name) === undefined);
  return [...fields, ...fieldsOf(Object.fromEntries(others))];
}

function withDate(fields: Fields): Fields {
  return fieldValue(fields, 'date') === undefined ? [...fields, 'Date', new Date().toUTCString()] : fields;
}

function bytesOf(chunk: string | Uint8Array): Uint8Array {
  return typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
}
