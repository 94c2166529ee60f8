import type { HttpLink } from '../../../http/sockets/http-link.ts';

/** Bytes buffered on one connection, and the number of responses that they belong to. */
interface Waiting {
  bytes: number;
  responses: number;
}

/** Tracks, per connection, the responses that callers have requested but not read. */
export class UnreadResponses {
  readonly #bytesMax: number;
  readonly #byLink = new WeakMap<HttpLink, Waiting>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Adds buffered response bytes to a connection's total. Returns false if the total exceeds the limit,
   * unless only one response is buffered.
   */
  add(link: HttpLink, bytes: number, { isFirst }: { readonly isFirst: boolean }): boolean {
    const waiting = this.#byLink.get(link) ?? { bytes: 0, responses: 0 };
    this.#byLink.set(link, waiting);
    waiting.bytes += bytes;
    if (isFirst) waiting.responses += 1;
    return waiting.responses === 1 || waiting.bytes <= this.#bytesMax;
  }

  /** @param bytes - total bytes recorded for the response */
  remove(link: HttpLink, bytes: number): void {
    const waiting = this.#byLink.get(link);
    if (waiting === undefined) return;
    waiting.bytes -= bytes;
    waiting.responses -= 1;
  }
}
