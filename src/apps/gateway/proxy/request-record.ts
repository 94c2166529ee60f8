import { randomUUID } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { Result } from '../../../http/balancing/result.ts';
import { handshakeProblem } from '../../../lib/tls/handshake-problem.ts';
import type { TraceContext } from '../../../service/tracing/trace-context.ts';
import { plainAddress } from './trusted-proxies.ts';

/** An attempt that was followed by a retry. */
export interface EarlierAttempt {
  readonly instance: string;
  readonly span: string;
  /** Time in ms from the start of the request to the start of the attempt. */
  readonly triedMs: number;
  readonly durationMs: number;
  readonly result: Result;
}

const NO_ATTEMPTS: readonly EarlierAttempt[] = [];

/** Data about a request for the log and the metrics, filled in while the request is handled. */
export interface RequestRecord {
  readonly id: string;
  readonly startMs: number;
  readonly method: string;
  readonly path: string;
  readonly client: string;
  /** Id of the trace to which the request belongs, if there is one. */
  readonly trace: string | undefined;
  /** Trace context of the gateway's span. Undefined if the gateway exports no spans. */
  readonly context: TraceContext | undefined;
  /** Revision of the configuration that handled the request. */
  readonly revision: number;
  route: string;
  service: string;
  instance: string;
  /** Number of attempts. */
  tries: number;
  /** All attempts except the last. */
  earlier: readonly EarlierAttempt[];
  /** Span id of the last attempt, which is sent to its instance. */
  span: string;
  /** Time in ms until the guard allowed the request. */
  admittedMs: number;
  /** Time in ms until an instance was chosen. */
  chosenMs: number;
  /** Time in ms until the last attempt started. */
  triedMs: number;
  /** Time in ms until the response headers arrived. */
  respondedMs: number;
  /** Time in ms until the response finished. */
  endedMs: number;
  /** Final status of the request. That of a gRPC call is the HTTP equivalent of its `grpc-status`. */
  status: number;
  grpcStatus: number | undefined;
  /** Why the last attempt got no response. */
  failure: Result | undefined;
  /** Human-readable reason for a failure. */
  error: string | undefined;
  /** Called with the final status of the request. */
  onStatus: ((status: number) => void) | undefined;
}

/** Service label of a request that matches no route. */
export const NO_SERVICE = 'none';

/** Starts the record of a newly arrived request, which has no route yet. */
export function beginRecord(
  fields: Pick<RequestRecord, 'id' | 'method' | 'path' | 'client' | 'trace' | 'context' | 'revision'>,
): RequestRecord {
  const { id, method, path, client, trace, context, revision } = fields;
  return {
    id,
    startMs: performance.now(),
    method,
    path,
    client,
    trace,
    context,
    revision,
    route: 'none',
    service: NO_SERVICE,
    instance: '',
    tries: 0,
    earlier: NO_ATTEMPTS,
    span: '',
    admittedMs: 0,
    chosenMs: 0,
    triedMs: 0,
    respondedMs: 0,
    endedMs: 0,
    status: 0,
    grpcStatus: undefined,
    failure: undefined,
    error: undefined,
    onStatus: undefined,
  };
}

/** Statuses for requests that the server could not parse. Any other parse error gets 400. */
const STATUSES: Readonly<Record<string, number>> = {
  HPE_HEADER_OVERFLOW: 431,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};

/** Returns the status that the client of a malformed request got. */
export function statusOfParseError({ code = '' }: NodeJS.ErrnoException): number {
  return STATUSES[code] ?? 400;
}

/** Builds the record of a request that the server could not parse, for the log and the metrics. */
export function recordOfParseError(
  error: Error,
  address: string | undefined,
  revision: number,
): RequestRecord {
  const client = plainAddress(address ?? '');
  const noTrace = { trace: undefined, context: undefined };
  const record = beginRecord({ id: randomUUID(), method: '', path: '', client, ...noTrace, revision });
  record.error = handshakeProblem(error) ?? error.message;
  return record;
}
