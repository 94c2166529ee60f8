import { errorStack } from '../base/errors.ts';

/** Minimum interval between two reports, in ms. It is the same for all errors and senders, since a sender can vary both. */
const REPORT_INTERVAL_MS = 10_000;

/** A socket, or an HTTP/2 stream. */
interface Connection {
  readonly remoteAddress?: string | undefined;
  destroy(): unknown;
}

export interface ConnectionBoundaryOptions {
  readonly onError: (error: unknown, remoteAddress: string) => void;
  /** Whether an error concerns the whole process, and is thrown again. */
  readonly isFatal?: (error: unknown) => boolean;
}

/** Error boundary of a listener: an exception while it reads what a connection sent closes only that connection. */
export class ConnectionBoundary {
  readonly #options: ConnectionBoundaryOptions;
  #reportedMs = -Infinity;

  constructor(options: ConnectionBoundaryOptions) {
    this.#options = options;
  }

  /** Calls `read`, and closes the connection if it throws or rejects. */
  run(connection: Connection, read: () => unknown): void {
    try {
      const result = read();
      if (result instanceof Promise) result.catch((error: unknown) => this.fail(connection, error));
    } catch (error) {
      this.fail(connection, error);
    }
  }

  /** Like `run`, for code that goes on to call an application's listeners. Their exceptions remain the application's. */
  intercept(connection: Connection, emit: () => boolean, read: (emit: () => boolean) => boolean): boolean {
    let hasEmitted = false;
    try {
      return read(() => {
        hasEmitted = true;
        return emit();
      });
    } catch (error) {
      if (hasEmitted) throw error;
      this.fail(connection, error);
      return true;
    }
  }

  /** Reports an error, and closes its connection. */
  fail(connection: Connection, error: unknown): void {
    this.report(error, connection.remoteAddress);
    connection.destroy();
  }

  /** Passes an error to `onError`, within the rate limit. */
  report(error: unknown, remoteAddress = 'an unknown address'): void {
    const { onError, isFatal } = this.#options;
    if (isFatal?.(error) === true) throw error;
    if (performance.now() - this.#reportedMs < REPORT_INTERVAL_MS) return;
    this.#reportedMs = performance.now();
    onError(error, remoteAddress);
  }
}

/** The boundary of all listeners without a log of their own. It emits process warnings. */
export const PROCESS_BOUNDARY: ConnectionBoundary = new ConnectionBoundary({
  onError: (error, remoteAddress) =>
    process.emitWarning(`A connection with ${remoteAddress} was closed after an error`, {
      code: 'KVORUM_CONNECTION',
      detail: errorStack(error),
    }),
});
