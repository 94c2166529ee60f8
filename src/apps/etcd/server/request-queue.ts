import { EtcdError } from '../calls/etcd-error.ts';
import type { MessageFrames } from './message-frames.ts';

type Next<Request> = IteratorResult<Request, undefined>;

interface Waiting<Request> {
  readonly resolve: (next: Next<Request>) => void;
  readonly reject: (error: unknown) => void;
}

/** Queue of a stream's requests that the handler has not consumed yet. HTTP/2 flow control bounds its size. */
export class RequestQueue<Request> implements AsyncIterableIterator<Request, undefined> {
  readonly #frames: MessageFrames;
  readonly #decode: (message: Uint8Array) => Request;
  readonly #took: (bytes: number) => void;
  /** Received bytes that have not been returned to the flow-control window yet. */
  #unacknowledgedBytes = 0;
  #isEnded = false;
  #isCancelled = false;
  /** The handler's pending `next` call; undefined unless the handler is waiting for a request. */
  #waiting: Waiting<Request> | undefined;

  /** @param took - returns this many bytes to the caller's flow-control window */
  constructor(
    frames: MessageFrames,
    decode: (message: Uint8Array) => Request,
    took: (bytes: number) => void,
  ) {
    this.#frames = frames;
    this.#decode = decode;
    this.#took = took;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  add(bytes: Uint8Array, isEnd: boolean): void {
    this.#frames.add(bytes);
    this.#unacknowledgedBytes += bytes.length;
    this.#isEnded = isEnd;
    this.#serve();
  }

  /** Cancels the stream because the caller has disconnected. */
  cancel(): void {
    this.#isCancelled = true;
    this.#serve();
  }

  next(): Promise<Next<Request>> {
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#serve();
    });
  }

  /** Called when the handler stops iterating. */
  return(): Promise<Next<Request>> {
    this.cancel();
    return Promise.resolve({ done: true, value: undefined });
  }

  #serve(): void {
    const waiting = this.#waiting;
    if (waiting !== undefined) {
      try {
        const next = this.#take();
        if (next !== undefined) {
          this.#waiting = undefined;
          waiting.resolve(next);
        }
      } catch (error) {
        this.#waiting = undefined;
        waiting.reject(error);
      }
    }
    // Reopen the flow-control window unless a complete message is waiting for the handler.
    // Otherwise a message larger than the window could never arrive.
    if (this.#unacknowledgedBytes === 0 || (this.#frames.isReady && !this.#isCancelled)) return;
    const bytes = this.#unacknowledgedBytes;
    this.#unacknowledgedBytes = 0;
    this.#took(bytes);
  }

  #take(): Next<Request> | undefined {
    if (this.#isCancelled) return { done: true, value: undefined };
    const message = this.#frames.next();
    if (message !== undefined) return { done: false, value: this.#decode(message) };
    if (!this.#isEnded) return undefined;
    if (!this.#frames.isEmpty) throw unexpectedEofError();
    return { done: true, value: undefined };
  }
}

export function unexpectedEofError(): EtcdError {
  return new EtcdError('internal', 'unexpected EOF', { prefix: '' });
}
