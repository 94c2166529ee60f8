import { performance } from '../../lib/process/node-globals.ts';
import type { CallOptions } from '../options.ts';
import { spreadable } from './option-names.ts';

/**
 * Starts the timeout of a call that sends several requests. The returned function gives the options of the next request,
 * with the time that is left. Without any timeout, each request has the client's default.
 */
export function timeLeft<Options extends CallOptions>(
  callerOptions: Options,
  defaultMs?: number,
): () => Options {
  const options = callerOptions ?? ({} as Options);
  const { timeoutMs = defaultMs } = options;
  // The channel reports a timeout that is not a number.
  if (typeof timeoutMs !== 'number') return () => options;
  const endMs = performance.now() + timeoutMs;
  return () => ({ ...spreadable(options), timeoutMs: Math.max(0, endMs - performance.now()) });
}
