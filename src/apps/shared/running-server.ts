/** An application's server that is listening. */
export interface RunningServer {
  /** Address for clients, such as `http://127.0.0.1:7460`. */
  readonly url: string;
  /** Resolves when the server has closed. */
  readonly closed: Promise<void>;
  /** Shuts the server down gracefully. A server that has registered deregisters first. */
  close(): Promise<void>;
}
