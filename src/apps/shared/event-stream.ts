import type { HttpResponse } from './http-exchange.ts';

/** One server-sent event. */
export interface StreamEvent {
  readonly event?: string;
  /** Id that the client sends in the `Last-Event-ID` header to resume after a disconnect. */
  readonly id?: string;
  readonly data?: unknown;
}

/** Time in ms after which a client that has stopped reading is disconnected. */
export const DRAIN_TIMEOUT_MS = 60_000;

/** Writes server-sent events (SSE) with backpressure. */
export class EventStream {
  readonly #response: HttpResponse;
  readonly #drainMs: number;

  constructor(response: HttpResponse, drainMs: number = DRAIN_TIMEOUT_MS) {
    this.#drainMs = drainMs;
    this.#response = response;
    response.writeHead(200, {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store',
      // Disables proxy buffering: some proxies would otherwise hold back the response until it is complete.
      'x-accel-buffering': 'no',
    });
    response.flushHeaders();
  }

  get isOver(): boolean {
    return this.#response.destroyed || this.#response.writableEnded;
  }

  /** Writes events. Resolves when the client can accept more data or has disconnected. */
  async send(events: readonly StreamEvent[]): Promise<void> {
    if (this.isOver || events.length === 0) return;
    if (!this.#response.write(events.map(textOf).join(''))) await this.#drained();
  }

  end(): void {
    this.#response.end();
  }

  #drained(): Promise<void> {
    const response = this.#response;
    return new Promise((resolve) => {
      const timer = setTimeout(() => response.destroy(), this.#drainMs);
      const done = (): void => {
        clearTimeout(timer);
        response.off('drain', done).off('close', done);
        resolve();
      };
      response.on('drain', done).on('close', done);
    });
  }
}

/** Serializes an event. The data fits on one line, because JSON escapes line breaks in strings. */
function textOf({ event, id, data }: StreamEvent): string {
  const lines = [
    ...(event === undefined ? [] : [`event: ${event}`]),
    ...(id === undefined ? [] : [`id: ${id}`]),
    ...(data === undefined ? [] : [`data: ${JSON.stringify(data)}`]),
  ];
  // An id without data advances the client's position without dispatching an event.
  return `${lines.length === 0 ? ':' : lines.join('\n')}\n\n`;
}
