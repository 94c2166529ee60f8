/** Why no instance is chosen for a request. */
export type RefusalReason =
  /** No instance of the service is registered and passing. */
  | 'no-instance'
  /** Too many requests to the service are in flight or waiting. */
  | 'too-busy'
  /** The service has as many long-lived streams as it may have. */
  | 'too-many-streams'
  /** A retry could execute the request twice, or would not help. */
  | 'not-repeatable'
  /** The response timeout would expire before the retry is sent. */
  | 'no-time-left'
  /** The request has already been retried. */
  | 'retried-before'
  /** The retry budget is exhausted. */
  | 'too-many-retries'
  /** A retry needs another instance, and there is none. */
  | 'no-other-instance';

export interface BalancerRefusal {
  readonly kind: 'refused';
  readonly reason: RefusalReason;
  /** Time in ms after which a new request may succeed, for `Retry-After`. */
  readonly retryAfterMs: number;
}
