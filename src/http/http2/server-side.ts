import type { BodyHandler, RequestHead, ExchangeHandler } from '../message.ts';
import type { HeaderBlock } from './head-reader.ts';
import { Http2Error, HTTP2_ERROR_CODE } from './http2-error.ts';
import type { Http2Stream } from './http2-stream.ts';
import type { Http2Streams } from './http2-streams.ts';
import { NO_CONNECT, readRequestHead } from './message-fields.ts';

export interface ServerSideOptions {
  readonly scheme: RequestHead['scheme'];
  readonly onRequest: ExchangeHandler;
  /** Called for a request that the connection refuses itself, with the status of its response. */
  readonly onRefused?: (status: 400 | 431, reason: string) => void;
  /** Accepts any `:authority`, and reports it as empty. Only for servers that neither route by host nor forward requests. */
  readonly ignoresAuthority?: boolean | undefined;
}

/** Discards the rest of a refused request. */
export const DISCARDING_HANDLER: BodyHandler = {
  onBody: () => {},
  onTrailers: () => {},
  onWritable: () => {},
  onReset: () => {},
};
const TOO_LONG = 'its headers are too long';

/** The server side of an HTTP/2 connection: accepts a client's requests. */
export class ServerSide {
  readonly #streams: Http2Streams;
  readonly #options: ServerSideOptions;
  #lastId = 0;
  /** Highest id that the client has used. It exceeds `#lastId` if requests crossed the GOAWAY. */
  #usedId = 0;
  #isClosed = false;

  constructor(streams: Http2Streams, options: ServerSideOptions) {
    this.#streams = streams;
    this.#options = options;
  }

  /** Id of the last accepted stream. */
  get lastId(): number {
    return this.#lastId;
  }

  /** Whether the stream has not been opened yet. */
  isIdle(id: number): boolean {
    return id % 2 === 0 || id > this.#usedId;
  }

  /** Stops accepting requests. The client learns from `lastId` that it can retry requests with a higher stream id. */
  close(): void {
    this.#isClosed = true;
  }

  onHead({ stream: id, fields, isEnd }: HeaderBlock): void {
    const present = this.#streams.get(id);
    if (present !== undefined) return present.onTrailers(fields, isEnd);
    // A request's trailers may still arrive after this side has closed the stream.
    const isRequest = fields === undefined || fields[0]?.startsWith(':') === true;
    if (!this.isIdle(id) && !isRequest) return this.#streams.onClosedStream(id);
    if (id === this.#usedId) throw new Http2Error(HTTP2_ERROR_CODE.streamClosed, 'a stream id is used twice');
    if (!this.isIdle(id) || id % 2 === 0)
      throw new Http2Error(
        HTTP2_ERROR_CODE.protocol,
        'a stream id must be odd, and greater than all previous ones',
      );
    this.#usedId = id;
    if (this.#isClosed) return this.#streams.discard(id);
    this.#lastId = id;
    if (this.#streams.isFull) return this.#streams.refuse(id);
    const stream = this.#streams.open(id);
    const head =
      fields === undefined ? TOO_LONG : readRequestHead(fields, this.#options.scheme, isEnd, this.#options);
    stream.isMalformed = typeof head === 'string' && head !== TOO_LONG && head !== NO_CONNECT;
    if (typeof head === 'string') stream.onHead(undefined, isEnd, () => refuse(stream, head, this.#options));
    else {
      stream.isHead = head.method === 'HEAD';
      stream.onHead(head.length, isEnd, () => this.#options.onRequest(head, stream));
    }
  }
}

function refuse(stream: Http2Stream, problem: string, { onRefused }: ServerSideOptions): BodyHandler {
  const status = problem === TOO_LONG ? 431 : 400;
  onRefused?.(status, problem);
  stream.head(status, ['content-type', 'text/plain; charset=utf-8'], false);
  stream.body(Buffer.from(`This request cannot be processed: ${problem}.\n`), true);
  return DISCARDING_HANDLER;
}
