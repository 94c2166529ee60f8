import { Http1Connection, type Http1ConnectionOptions } from '../../../src/http/http1/http1-connection.ts';
import type { ServerExchange, BodyHandler, RequestHead } from '../../../src/http/message.ts';

/** A received request, with the exchange for its response. */
export interface RecordedRequest {
  readonly head: RequestHead;
  readonly exchange: ServerExchange;
  /** Body as text, in which each character is one byte. */
  body: string;
  /** Number of calls that delivered a chunk of the body. */
  chunkCount: number;
  /** How the request ended: with its last byte, with its trailers, or with a reset. */
  end: string | undefined;
  /** Number of calls to `onWritable`. */
  rooms: number;
}

/** A connection without a socket, which records everything that it reports. */
export class RecordedConnection {
  readonly requests: RecordedRequest[] = [];
  readonly connection: Http1Connection;
  #written = '';

  /** @param onEnd - called when a request has been fully received */
  constructor(
    onEnd: (request: RecordedRequest) => void = () => undefined,
    options: Partial<Http1ConnectionOptions> = {},
  ) {
    const onRequest = (head: RequestHead, exchange: ServerExchange): BodyHandler => {
      const end = head.isEnd ? 'end' : undefined;
      const request: RecordedRequest = { head, exchange, body: '', chunkCount: 0, end, rooms: 0 };
      this.requests.push(request);
      if (head.isEnd) onEnd(request);
      const ends = (how: string): void => {
        request.end = how;
        onEnd(request);
      };
      return {
        onBody: (bytes, isEnd) => {
          request.body += Buffer.from(bytes).toString('latin1');
          request.chunkCount++;
          if (isEnd) ends('end');
        },
        onTrailers: (fields) => ends(`trailers ${fields.join(',')}`),
        onWritable: () => request.rooms++,
        onReset: (reason) => (request.end = reason),
      };
    };
    this.connection = new Http1Connection({ scheme: 'http', onRequest, ...options });
  }

  /**
   * Feeds this text to the connection, split at the given offsets. Each chunk's buffer is overwritten afterwards, as if
   * it were reused.
   */
  read(text: string, cuts: readonly number[] = []): this {
    let from = 0;
    for (const to of [...cuts, text.length]) {
      const chunk = Buffer.from(text.slice(from, to), 'latin1');
      if (chunk.length > 0) this.connection.read(chunk);
      chunk.fill('?');
      from = to;
    }
    return this;
  }

  /** Everything that the connection has written so far. */
  get written(): string {
    for (const chunk of this.connection.output.take())
      this.#written += typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString('latin1');
    return this.#written;
  }

  /** Statuses of all responses so far. */
  get statuses(): readonly number[] {
    return Array.from(this.written.matchAll(/HTTP\/1\.1 (\d{3}) /g), ([, status]) => Number(status));
  }
}

/** Responds with the method and the path of the request. */
export function echo({ head, exchange }: RecordedRequest): void {
  exchange.head(200, [], false);
  exchange.body(Buffer.from(`${head.method} ${head.path}`, 'latin1'), true);
}
