/** The gRPC status codes that etcd uses. */
export const GRPC_CODES = {
  canceled: 1,
  unknown: 2,
  'invalid-argument': 3,
  'deadline-exceeded': 4,
  'not-found': 5,
  'already-exists': 6,
  'permission-denied': 7,
  'resource-exhausted': 8,
  'failed-precondition': 9,
  'out-of-range': 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

export type EtcdCode = keyof typeof GRPC_CODES;

export interface EtcdErrorOptions extends ErrorOptions {
  /** Prefix of the message. Defaults to `etcdserver: `. */
  readonly prefix?: string;
}

/**
 * An error that fails an RPC. etcd clients match on the text, so use etcd's exact wording where it exists
 * (`rpctypes/error.go`). Clients resume a stream only after the codes `unavailable` and `internal`.
 */
export class EtcdError extends Error {
  readonly code: EtcdCode;

  /** @param text - the message without the `etcdserver: ` prefix, which is added here */
  constructor(code: EtcdCode, text: string, { prefix = 'etcdserver: ', ...options }: EtcdErrorOptions = {}) {
    super(`${prefix}${text}`, options);
    this.code = code;
  }
}

/** A request that exceeds a limit of the store, and may succeed if it is split. */
export class TooLargeError extends EtcdError {
  constructor(detail?: string, options?: ErrorOptions) {
    super('invalid-argument', `request is too large${detail === undefined ? '' : `: ${detail}`}`, options);
  }
}
