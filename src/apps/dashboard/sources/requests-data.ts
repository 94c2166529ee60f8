import type { RequestSummary } from '../../../service/handled-request.ts';
import type { TreeRow } from '../../../service/requests/request-tree.ts';

/** The trace of one request across all processes. */
export interface TracedRequest {
  readonly id: string;
  /** Rows of the call tree, in order. Empty if no process still holds a trace of the request. */
  readonly rows: readonly TreeRow[];
  readonly errors: readonly string[];
}

export interface RequestsData {
  /** Recent requests that failed or were slow at the gateways, newest first. */
  readonly requests: readonly RequestSummary[];
  /** Gateways that did not respond, each with the reason. */
  readonly silent: readonly string[];
  /** Whether the registry has no gateway. */
  readonly hasNoGateway: boolean;
  /** Trace of the selected request, or false if none is selected (JSON cannot carry `undefined`). */
  readonly followed: TracedRequest | false;
}
