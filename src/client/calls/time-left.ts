import { performance } from '../../lib/process/node-globals.ts';
import type { CallOptions } from '../options.ts';

/**
 * Starts the timeout of a call that sends several requests. The returned function gives the options of the next request,
 * with the time that is left. Without any timeout, each request has the client's default.
 */
export function timeLeft<Options extends CallOptions>(options: Options, defaultMs?: number): () => Options {
  const { timeoutMs = defaultMs } = options;
  if (timeoutMs === undefined) return () => options;
  const endMs = performance.now() + timeoutMs;
  return () => ({ ...options, timeoutMs: Math.max(0, endMs - performance.now()) });
}

/** Returns only the options that end a call, which every request accepts. */
export function callOf({ signal, timeoutMs }: CallOptions): CallOptions {
  return { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) };
}
