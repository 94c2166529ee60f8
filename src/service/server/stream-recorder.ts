import { randomUUID } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { httpStatusOf, isGrpc } from '../../http/grpc.ts';
import type { ServiceMetrics } from '../metrics/service-metrics.ts';
import { nameRoute } from '../name-route.ts';
import { REQUEST_ID } from '../request-context.ts';
import type { ResponseInfo, OpenRequest } from '../requests/open-request.ts';
import type { ServiceRequests } from '../requests/service-requests.ts';

/** Counts the requests of an HTTP/2 server, and records the latest ones. */
export class StreamRecorder {
  readonly #metrics: ServiceMetrics | undefined;
  readonly #requests: ServiceRequests;
  readonly #recorded = new WeakSet<ServerHttp2Stream>();

  constructor(metrics: ServiceMetrics | undefined, requests: ServiceRequests) {
    this.#metrics = metrics;
    this.#requests = requests;
  }

  /** Records a request that is delivered to a `request` handler. */
  begin(request: IncomingMessage, stream: ServerHttp2Stream, id: string): OpenRequest {
    this.#recorded.add(stream);
    if (isGrpc(request.headers)) nameRoute(request, request.url ?? '');
    const response = new StreamResponse(stream);
    this.#metrics?.requests.begin(request, response);
    return this.#requests.begin(request, response, id);
  }

  /**
   * Records a request unless it is recorded already. This covers requests that reach only `stream` handlers, as in
   * `@grpc/grpc-js`.
   */
  beginIfUnrecorded(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    if (this.#recorded.has(stream)) return;
    const { ':method': method, ':path': url, [REQUEST_ID]: id } = headers;
    const request = { method, url, headers } as unknown as IncomingMessage;
    this.begin(request, stream, typeof id === 'string' ? id : randomUUID());
  }
}

/** Presents an HTTP/2 stream as a response. gRPC calls carry their status in trailers. */
class StreamResponse implements ResponseInfo {
  readonly #stream: ServerHttp2Stream;

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream;
  }

  get headersSent(): boolean {
    return this.#stream.headersSent;
  }

  get statusCode(): number {
    const { sentHeaders, sentTrailers } = this.#stream;
    const code = sentTrailers?.['grpc-status'] ?? sentHeaders?.['grpc-status'];
    return code === undefined ? Number(sentHeaders?.[':status']) : httpStatusOf(Number(code));
  }

  get writableFinished(): boolean {
    return this.headersSent && this.#stream.rstCode === 0;
  }

  getHeader(name: string): unknown {
    return this.#stream.sentHeaders?.[name];
  }

  once(event: 'close', listener: () => void): void {
    this.#stream.once(event, listener);
  }
}
