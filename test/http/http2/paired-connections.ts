import type { Http2Limits } from '../../../src/http/http-limits.ts';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import type { ResponseHandler, Exchange, RequestHead, ExchangeHandler } from '../../../src/http/message.ts';
import { written } from './http2-bytes.ts';

/** A client and a server connection of this HTTP/2 implementation, without a network between them. */
export class PairedConnections {
  readonly client: Http2Connection;
  readonly server: Http2Connection;

  constructor(onRequest: ExchangeHandler, limits: Partial<Http2Limits> = {}) {
    this.client = new Http2Connection({ role: 'client', limits });
    this.server = new Http2Connection({ role: 'server', scheme: 'http', limits, onRequest });
  }

  /** Delivers each side's output to the other, until neither has any. Returns the number of bytes. */
  settle(): number {
    let total = 0;
    for (;;) {
      const [fromClient, fromServer] = [written(this.client.output), written(this.server.output)];
      if (fromClient.length + fromServer.length === 0) return total;
      total += fromClient.length + fromServer.length;
      this.client.drained();
      this.server.drained();
      if (fromClient.length > 0) this.server.read(fromClient);
      if (fromServer.length > 0) this.client.read(fromServer);
    }
  }
}

/** Returns a minimal request. */
export function requestFor(path: string, changes: Partial<RequestHead> = {}): RequestHead {
  return {
    version: '2.0',
    method: 'GET',
    scheme: 'http',
    authority: 'a',
    path,
    fields: [],
    length: undefined,
    isEnd: true,
    upgrade: undefined,
    isAwaitingContinue: false,
    ...changes,
  };
}

/** Records all callbacks of one exchange as strings. Consecutive body chunks are merged. */
export class RecordedCalls implements ResponseHandler {
  readonly calls: string[] = [];
  /** If set, all received bytes are consumed immediately. */
  exchange: Exchange | undefined;
  #body = '';

  note(call: string): void {
    if (this.#body !== '') this.calls.push(`body ${this.#body}`);
    this.#body = '';
    this.calls.push(call);
  }

  onHints(head: { readonly status: number }): void {
    this.note(`hints ${head.status}`);
  }

  onHead(head: object): void {
    this.note(`head ${JSON.stringify(head)}`);
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    this.#body += Buffer.from(bytes).toString('latin1');
    this.exchange?.consume(bytes.length);
    if (isEnd) this.note('end');
  }

  onTrailers(fields: readonly string[]): void {
    this.note(`trailers ${JSON.stringify(fields)}`);
  }

  onWritable(): void {}

  onReset(reason: string): void {
    this.note(`reset ${reason}`);
  }
}
