import { ERROR_FACTS, type ErrorCode } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { ErrorFrame, RequestId } from '../../wire/client-frames.ts';

/** Reason why a node refuses a request. */
export interface FrameRefusal {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Creates the response to a failed request.
 *
 * @param kind - determines the outcome: always `not-applied` for a query, and the error code's outcome for a command
 */
export function errorFrame(
  request: RequestId,
  kind: 'command' | 'query',
  code: ErrorCode,
  message: string,
  leader: NodeId | undefined,
): ErrorFrame {
  const outcome = kind === 'query' ? 'not-applied' : ERROR_FACTS[code].outcome;
  return { kind: 'error', request, code, outcome, message, leader };
}
