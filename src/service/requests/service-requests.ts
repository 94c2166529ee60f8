import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';
import { STORE_CALL_CHANNEL, type StoreCallEvent } from '../../client/calls/trace-store-call.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';
import { currentRequest } from '../request-context.ts';
import { Tracer } from '../tracing/tracer.ts';
import { type ResponseInfo, OpenRequest, type HandlingInstance } from './open-request.ts';
import { RecentRequests } from './recent-requests.ts';
import { SpanIds } from './span-ids.ts';

/** Records the latest requests of one service instance, with the calls made on their behalf. */
export class ServiceRequests {
  readonly #owner: HandlingInstance;
  readonly #recent = new RecentRequests<OpenRequest>((request) => request.describe());
  readonly #onStoreCall = (call: unknown): void => this.#recordStoreCall(call as StoreCallEvent);

  constructor(handler: Pick<HandlingInstance, 'service' | 'instance'>) {
    const spans = new SpanIds();
    const tracer = Tracer.ofEnvironment((message) =>
      process.emitWarning(message, { code: 'KVORUM_NO_SPANS' }),
    );
    this.#owner = { ...handler, nextSpan: () => spans.next(), tracer };
    subscribe(STORE_CALL_CHANNEL, this.#onStoreCall);
  }

  /** Starts recording a request. The record is retained once the response has finished. */
  begin(request: IncomingMessage, response: ResponseInfo, id: string): OpenRequest {
    const open = new OpenRequest(request, id, this.#owner);
    response.once('close', () => {
      open.end(request, response);
      this.#recent.note(open, open.state);
    });
    return open;
  }

  /** Returns the JSON response for a query. Undefined if the path is not at or below `REQUESTS_PATH`. */
  respond(url: string): string | undefined {
    return this.#recent.respond(url);
  }

  /** Counters of the span exporter. Empty if no collector is configured. */
  get metrics(): readonly Metric[] {
    const { tracer } = this.#owner;
    return tracer === undefined ? [] : [tracer.metric];
  }

  async close(): Promise<void> {
    unsubscribe(STORE_CALL_CHANNEL, this.#onStoreCall);
    await this.#owner.tracer?.close();
  }

  /** Records a call to the store, if it is made for a request of this instance. */
  #recordStoreCall(call: StoreCallEvent): void {
    const request = currentRequest();
    // Other instances in the same process record their own requests.
    if (request?.owner === this.#owner) call.onEnd = request.beginStoreCall(call.machine) ?? call.onEnd;
  }
}
