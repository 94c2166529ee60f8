import { StoreError } from '../../src/lib/base/errors.ts';
import { OperationError } from '../../src/lib/base/operation-error.ts';
import { diskAdvice } from '../../src/lib/files/disk-error.ts';
import { context } from '../context.ts';
import { wantsJson } from '../input/argument-aliases.ts';
import { EXIT } from './exit-status.ts';
import { CommandFailure, describeFailure, reportFailure } from './failure.ts';

/** Maximum depth to which the causes of an error are searched. */
const CAUSES_MAX = 8;

/**
 * Reports an external failure that no command has handled like any other error, and exits. This covers failures in
 * callbacks, timers and background promises. Only a bug keeps its stack trace, which Node prints.
 */
export function exitOnUncaughtFailure(): void {
  process.on('uncaughtExceptionMonitor', (error) => {
    const failure = externalFailure(error);
    if (failure === undefined || process.listenerCount('uncaughtException') > 0) return;
    process.exit(reportFailure(failure, { json: wantsJson(context().args) }));
  });
}

/**
 * Describes an uncaught error that comes from the cluster, the network or the operating system; undefined for a bug.
 * Such an error may have interrupted any step of the command, so the outcome is unknown.
 */
export function externalFailure(thrown: unknown): CommandFailure | undefined {
  let error = thrown;
  for (let depth = 0; error instanceof Error && depth < CAUSES_MAX; depth++) {
    if (error instanceof OperationError) return describeFailure(error);
    const code = codeOf(error);
    if (code !== undefined) {
      const advice = error instanceof StoreError ? error.advice : diskAdvice(error);
      return new CommandFailure(code, EXIT.timedOutOrUnknown, error.message, advice, 'unknown');
    }
    // `fetch` wraps a network error in a TypeError, and a failed `await using` wraps its error in a SuppressedError.
    error = 'suppressed' in error ? error.suppressed : error.cause;
  }
  return undefined;
}

function codeOf(error: Error): string | undefined {
  if (error.name === 'TimeoutError') return 'TIMEOUT';
  if (error.name === 'AbortError') return 'ABORTED';
  // Node's errors for invalid arguments have a code too, but they indicate a bug.
  if (error instanceof TypeError || error instanceof RangeError) return undefined;
  return 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}
