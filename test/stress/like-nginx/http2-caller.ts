import { once } from 'node:events';
import { connect } from 'node:net';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import type { ResponseHead, ResponseHandler, Exchange, Fields } from '../../../src/http/message.ts';
import { HttpLink } from '../../../src/http/sockets/http-link.ts';
import type { OrdinaryRequest } from './ordinary-request.ts';
import type { RawResponse } from './raw-connection.ts';

const NO_RESPONSE: RawResponse = { status: 'none', headers: [], body: '' };
const SECOND_MS = 1_000;

/** Sends HTTP/2 requests over one connection, which is reopened if the server closes it. */
export class Http2Caller {
  readonly #port: number;
  #link: Promise<HttpLink> | undefined;

  constructor(port: number) {
    this.#port = port;
  }

  async ask(request: OrdinaryRequest): Promise<RawResponse> {
    const link = await (this.#link ??= this.#open());
    const connection = link.connection as Http2Connection;
    if (!connection.canSendRequest) return NO_RESPONSE;
    const response = await new Promise<RawResponse>((resolve) => {
      const collector = new ResponseCollector(resolve);
      const { method, path, query, body, chunkBytes } = request;
      const { authority, fields } = readLines(request.headers);
      collector.exchange = connection.sendRequest(
        {
          version: '2.0',
          method,
          scheme: 'http',
          authority,
          path: path.join('') + query,
          fields,
          length: chunkBytes === 0 ? body.length : undefined,
          isEnd: chunkBytes === undefined,
          upgrade: undefined,
          isAwaitingContinue: false,
        },
        collector,
      );
      if (chunkBytes !== undefined) collector.exchange.body(Buffer.from(body, 'latin1'), true);
    });
    return response;
  }

  close(): void {
    void this.#link?.then((link) => link.socket.destroy());
    this.#link = undefined;
  }

  async #open(): Promise<HttpLink> {
    const socket = connect({ host: '127.0.0.1', port: this.#port });
    await once(socket, 'connect');
    const ticker = setInterval(() => link.secondPassed(), SECOND_MS);
    const link = new HttpLink(socket, new Http2Connection({ role: 'client' }), () => {
      clearInterval(ticker);
      this.#link = undefined;
    });
    return link;
  }
}

/** Collects a complete response. */
class ResponseCollector implements ResponseHandler {
  exchange: Exchange | undefined;
  readonly #onEnd: (response: RawResponse) => void;
  #status = '';
  #headers: string[] = [];
  #body = '';

  constructor(onEnd: (response: RawResponse) => void) {
    this.#onEnd = onEnd;
  }

  onHints(): void {}
  onWritable(): void {}

  onHead({ status, fields, length, isEnd }: ResponseHead): void {
    this.#status = `HTTP/2 ${status}`;
    this.#headers = linesOf(fields);
    if (length !== undefined) this.#headers.push(`content-length: ${length}`);
    if (isEnd) this.#end();
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    this.#body += Buffer.from(bytes).toString('latin1');
    this.exchange?.consume(bytes.length);
    if (isEnd) this.#end();
  }

  onTrailers(fields: Fields): void {
    this.#headers.push(...linesOf(fields).map((line) => `trailer ${line}`));
    this.#end();
  }

  onReset(): void {
    this.#onEnd(NO_RESPONSE);
  }

  #end(): void {
    this.#onEnd({ status: this.#status, headers: this.#headers, body: this.#body });
  }
}

/** Converts HTTP/1 header lines for HTTP/2, which sends the host separately and allows no whitespace around a value. */
function readLines(lines: readonly string[]): { readonly authority: string; readonly fields: Fields } {
  let authority = '';
  const fields: string[] = [];
  for (const line of lines) {
    const [name, value] = [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()];
    if (/^host$/i.test(name)) authority = value;
    else if (!/^expect$/i.test(name)) fields.push(name, value);
  }
  return { authority, fields };
}

function linesOf(fields: Fields): string[] {
  return fields.flatMap((name, at) => (at % 2 === 0 ? [`${name}: ${fields[at + 1]}`] : []));
}
