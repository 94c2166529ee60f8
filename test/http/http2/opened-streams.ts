import type { Http2Stream } from '../../../src/http/http2/http2-stream.ts';
import { Http2Streams } from '../../../src/http/http2/http2-streams.ts';

const prototype: { open: (this: Http2Streams, ...args: Parameters<Http2Streams['open']>) => Http2Stream } =
  Http2Streams.prototype;
const { open } = prototype;

/** Collects the streams that any connection opens, including refused ones that no handler sees. Declare it with `using`. */
export class OpenedStreams implements Disposable {
  readonly #streams: Http2Stream[] = [];

  constructor() {
    const streams = this.#streams;
    prototype.open = function (...args) {
      const stream = open.apply(this, args);
      streams.push(stream);
      return stream;
    };
  }

  /** Checks the invariants of all streams so far, whether open or finished. */
  check(): void {
    for (const stream of this.#streams) stream.checkInvariants();
  }

  [Symbol.dispose](): void {
    prototype.open = open;
  }
}
