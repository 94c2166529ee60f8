/** An error with the same HTTP status and message as in Consul, because some clients match on both. */
export class ConsulError extends Error {
  override readonly name: string = 'ConsulError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Creates the error for a request that an agent cannot serve from its copy on disk. */
export function needsClusterError(): ConsulError {
  return new ConsulError(500, 'No cluster leader: this agent has not read the catalog since it started');
}
