import type { ShortLine, UnsoldLine } from '../../core/machine/features/shop/shop-types.ts';
import { type ErrorCode, StoreError, type Outcome } from '../../lib/base/errors.ts';
import { type ProblemCode, PROBLEMS } from './problem-codes.ts';

/** An invalid field. */
export interface FieldError {
  /** Part of the request: `path`, `query`, `headers` or `body`. */
  readonly in: string;
  /** JSON pointer (RFC 6901) to the field within this part. */
  readonly pointer: string;
  readonly detail: string;
}

export interface ProblemDetails {
  readonly errors?: readonly FieldError[];
  /** Order lines with insufficient stock. */
  readonly short?: readonly ShortLine[];
  /** Order lines that cannot be sold, with the reasons. */
  readonly lines?: readonly UnsoldLine[];
  /** Effect of the request. By default, only `unknown-outcome` states it. */
  readonly outcome?: Outcome;
  /** Replaces the advice of the code. */
  readonly advice?: string;
  /** The index or key field that the problem concerns. */
  readonly indexName?: string;
  /** Position of the operation that has failed, within its transaction. */
  readonly operation?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Time in ms after which the client may retry. Defaults to 1 s for transient problems. */
  readonly retryAfterMs?: number;
  readonly cause?: unknown;
}

/** A request failure, sent as RFC 9457 problem details. Its code tells the client what it can do. */
export class Problem extends Error {
  override readonly name: string = 'Problem';
  readonly code: ProblemCode;
  readonly details: ProblemDetails;

  /** @param detail - what happened, as a human-readable sentence */
  constructor(code: ProblemCode, detail: string, { cause, ...details }: ProblemDetails = {}) {
    super(detail, cause === undefined ? {} : { cause });
    this.code = code;
    this.details = details;
  }

  get status(): number {
    return PROBLEMS[this.code].status;
  }

  get headers(): Readonly<Record<string, string>> {
    const { headers, retryAfterMs = 1_000 } = this.details;
    const isLater = this.status === 503 || this.status === 429;
    return {
      ...(isLater && { 'retry-after': String(Math.max(1, Math.ceil(retryAfterMs / 1_000))) }),
      ...(this.status === 401 && { 'www-authenticate': 'Bearer' }),
      ...headers,
    };
  }

  /** Returns a copy with further details. */
  with(details: ProblemDetails): Problem {
    return new Problem(this.code, this.message, { cause: this.cause, ...this.details, ...details });
  }

  /** Returns the response body in the format of RFC 9457. */
  body(requestId: string | undefined): object {
    const { title, status, advice, retryable = false } = PROBLEMS[this.code];
    const { headers, retryAfterMs, ...bodyFields } = this.details;
    return {
      type: `/docs#${this.code}`,
      title,
      status,
      detail: this.message,
      code: this.code,
      advice,
      retryable,
      ...(this.code === 'unknown-outcome' && { outcome: 'unknown' }),
      ...bodyFields,
      ...(requestId !== undefined && { requestId }),
    };
  }
}

/**
 * Store error codes that stop occurring once all nodes, or this server, have restarted or got new credentials, so a retry
 * may succeed.
 */
const TRANSIENT_CODES: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'DENIED',
  'VERSION_UNSUPPORTED',
  'CLUSTER_MISMATCH',
]);

/** Converts any error of a server that acts with its own credentials to a problem. */
export function problemOf(error: unknown, { changes }: { readonly changes: boolean }): Problem {
  if (error instanceof Problem) return error;
  if (!(error instanceof StoreError)) return new Problem('internal', 'the request failed', { cause: error });
  const { code, message, outcome, retryAfterMs } = error;
  const details = { cause: error, ...(retryAfterMs !== undefined && { retryAfterMs }) };
  if (code === 'BAD_REQUEST' || code === 'VALUE_TOO_LARGE') return new Problem('invalid', message, details);
  if (code === 'NO_SPACE') return new Problem('no-space', message, details);
  if (code === 'TOO_BUSY') return new Problem('too-busy', message, details);
  if (outcome === 'unknown' && changes) return new Problem('unknown-outcome', message, details);
  if (outcome === 'unknown' || error.retryable || TRANSIENT_CODES.has(code))
    return new Problem('unavailable', message, details);
  return new Problem('internal', message, details);
}
