/**
 * Request tracing. Each gateway and each instance that uses the service kit records what it did for its latest requests, and
 * retains failed and slow requests for longer. `kvorum trace` combines the records of all processes for one request.
 */

/** Path at which a process serves its recorded requests. A request id or trace id may follow after a slash. */
export const REQUESTS_PATH = '/_kvorum/requests';

/** Header of a request for `REQUESTS_PATH`: a proof for the instance, a space, and the service that the proof names. */
export const PROOF_HEADER = 'x-kvorum-proof';

/** Header that tells the called service which call sent the request. Its value is the call's `RequestPart.span`. */
export const SPAN_HEADER = 'x-kvorum-span';

/** `slow` means that the response was late. `refused` means a status from 400 to 499. */
export type RequestState = 'good' | 'slow' | 'refused' | 'failed';

/** A request as shown in lists: without the calls and waits that were recorded for it. */
export interface RequestSummary {
  /** Id of the request, returned in the `x-request-id` response header. */
  readonly id: string;
  /** Trace id from the `traceparent` header. Absent if there is none. */
  readonly trace?: string;
  /** Service that handled the request; `kvorum-gateway` for a gateway. */
  readonly service: string;
  /** Id of the instance in the registry. Empty if it has none. */
  readonly instance: string;
  /** Arrival time of the request by the instance's wall clock, in ms since 1970. */
  readonly startMs: number;
  /** Time in ms until the response finished. */
  readonly tookMs: number;
  readonly method: string;
  /** Path without the query string, truncated if long. */
  readonly path: string;
  readonly route: string;
  /** Response status; 499 if the client disconnected before the response finished. */
  readonly status: number;
  readonly state: RequestState;
  /** Human-readable reason for a failure. */
  readonly error?: string;
  /** Service to which a gateway forwarded the request, or that has listed it. Absent in the records of services. */
  readonly to?: string;
}

/** One step that a process performed for a request: a call to a service instance, a call to the store, or a wait. */
export interface RequestPart {
  readonly kind: 'call' | 'store' | 'wait';
  /** Name of the step: the called service, the kind of store call (such as `kv put`), or the reason for a wait. */
  readonly name: string;
  /** Id of the instance that was called. Missing if there was none. */
  readonly instance?: string;
  /** Span id of this step, which is sent to the called instance. Only calls to services have a span id. */
  readonly span?: string;
  /** Offset in ms from the start of the request to the start of this step. */
  readonly startMs: number;
  /** Time in ms until the response headers arrived. */
  readonly tookMs: number;
  /** Response status or error code. `ok` for a finished wait; `open` for a step still running when the request ended. */
  readonly outcome: string;
}

export interface HandledRequest extends RequestSummary {
  /** Span id of the call that sent this request (the caller's `RequestPart.span`). Absent in the first process. */
  readonly parent?: string;
  readonly parts: readonly RequestPart[];
  /** Number of further steps (calls and waits) that were not recorded in `parts`. */
  readonly partsDropped?: number;
}

/** Response at `REQUESTS_PATH`: the latest failed or slow requests, newest first. */
export interface RequestList {
  readonly requests: readonly RequestSummary[];
}

/** Response below `REQUESTS_PATH`: what the process did for one request, or for all requests of one trace. */
export interface FoundRequests {
  readonly requests: readonly HandledRequest[];
}
