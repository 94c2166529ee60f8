import type { IncomingHttpHeaders } from 'node:http';
import type { Writable } from 'node:stream';

/**
 * The open responses to `EventSource`, which never finish, but whose clients reconnect. They are recognized by their
 * request, because finite streams, such as the response to a POST, have the same content type.
 */
export class EventStreams {
  readonly #open = new Set<Writable>();
  readonly #drainMs: number;
  #isFinished = false;

  constructor(drainMs: number) {
    this.#drainMs = drainMs;
  }

  track(method: unknown, { accept }: IncomingHttpHeaders, response: Writable): void {
    if (accept !== 'text/event-stream' || method !== 'GET') return;
    this.#open.add(response);
    response.once('close', () => this.#open.delete(response));
    // Close the stream only after the application's handler has run, since the handler expects an open response.
    if (this.#isFinished) setImmediate(() => response.destroy());
  }

  /** Closes the streams once their time has passed. After `end`, the application's next write would throw. */
  drain(): void {
    const close = (): void => {
      this.#isFinished = true;
      for (const response of this.#open) response.destroy();
    };
    setTimeout(close, this.#drainMs).unref();
  }
}
