import { IncomingMessage } from 'node:http';
import type { ServerExchange, Fields, RequestHead } from '../../http/message.ts';
import type { HttpLink } from '../../http/sockets/http-link.ts';

/** The private method of `node:http` that parses a message's header fields. */
interface FieldReader {
  _addHeaderLines(fields: Fields, length: number): void;
}

/** A request in any protocol, compatible with `node:http` handlers. */
export class LinkedMessage extends IncomingMessage {
  readonly link: HttpLink;
  readonly exchange: ServerExchange;
  /** Whether the response has ended. If so, destroying an incomplete request does not reset the exchange. */
  hasResponded = false;
  /** Bytes received but not yet acknowledged to the peer for flow control. */
  #unconsumedBytes = 0;

  constructor(link: HttpLink, head: RequestHead, exchange: ServerExchange) {
    super(link.socket);
    this.link = link;
    this.exchange = exchange;
    this.method = head.method;
    this.url = head.path;
    // Handlers understand only HTTP/1, so the fields below express the request head in HTTP/1 terms.
    this.httpVersion = versionOf(head);
    this.httpVersionMajor = 1;
    this.httpVersionMinor = head.version === '1.0' ? 0 : 1;
    const fields = fieldsOf(head);
    (this as unknown as FieldReader)._addHeaderLines(fields, fields.length);
    if (!head.isEnd) return;
    this.complete = true;
    this.push(null);
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    if (this.destroyed) return this.#consume(bytes.length);
    this.#unconsumedBytes += bytes.length;
    // Copies the bytes, since the next read reuses their buffer.
    if (bytes.length > 0 && this.push(Buffer.from(bytes))) this.#consume(this.#unconsumedBytes);
    if (!isEnd) return;
    this.complete = true;
    this.push(null);
  }

  onTrailers(fields: Fields): void {
    this.complete = true;
    (this as unknown as FieldReader)._addHeaderLines(fields, fields.length);
    this.push(null);
  }

  override _read(): void {
    this.#consume(this.#unconsumedBytes);
  }

  /** Destroys the request but leaves the connection open, since other requests may be using it. */
  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (!this.complete) {
      this.aborted = true;
      this.emit('aborted');
      if (!this.hasResponded) this.exchange.reset('cancelled');
    }
    process.nextTick(done, this.listenerCount('error') > 0 ? error : null);
  }

  #consume(bytes: number): void {
    if (bytes === 0) return;
    this.#unconsumedBytes = Math.max(0, this.#unconsumedBytes - bytes);
    this.exchange.consume(bytes);
  }
}

function versionOf({ version }: RequestHead): string {
  return version === '1.0' ? '1.0' : '1.1';
}

/** Returns a request's headers in HTTP/1 form, including those such as `Host` that `head` stores as properties. */
function fieldsOf(head: RequestHead): string[] {
  const { version, authority, fields, length, isEnd, isAwaitingContinue, upgrade } = head;
  const all = version === '1.0' && authority === '' ? [...fields] : ['host', authority, ...fields];
  if (length !== undefined) all.push('content-length', String(length));
  else if (!isEnd) all.push('transfer-encoding', 'chunked');
  if (isAwaitingContinue) all.push('expect', '100-continue');
  if (upgrade !== undefined) all.push('connection', 'upgrade', 'upgrade', upgrade);
  return all;
}
