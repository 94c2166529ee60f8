import type { Execution } from './execution.ts';
import { ignore } from './run-turn.ts';

/** Maximum size of a worker's cache, in bytes. Values count with their serialized size. */
const CACHE_BYTES_MAX = 32 * 1_024 * 1_024;
/** Approximate memory of an execution and of each of its calls, apart from their values. */
const EXECUTION_BYTES = 12 * 1_024;
const CALL_BYTES = 640;

/**
 * Caches the executions of the most recently suspended runs. Without it, a run with n children would be replayed n
 * times.
 */
export class ExecutionCache {
  readonly #entries = new Map<number, { readonly execution: Execution; readonly bytes: number }>();
  #bytes = 0;

  /**
   * Caches an execution, unless its handler has ended and has no open calls. The oldest executions are evicted to make
   * space. The new one is cached even if it alone exceeds the limit.
   */
  keep(execution: Execution): void {
    const { run, calls, valueBytes, end, hasOpenCalls } = execution;
    if (end !== undefined && !hasOpenCalls) return;
    execution.onLateRefusal = ignore;
    const bytes = EXECUTION_BYTES + CALL_BYTES * calls.size + run.body.length + valueBytes;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes + bytes <= CACHE_BYTES_MAX) break;
      this.take(oldest);
    }
    this.#entries.set(run.id, { execution, bytes });
    this.#bytes += bytes;
  }

  /** Removes the execution of a run, and returns it; undefined if there is none. */
  take(id: number): Execution | undefined {
    const { execution, bytes = 0 } = this.#entries.get(id) ?? {};
    this.#entries.delete(id);
    this.#bytes -= bytes;
    return execution;
  }
}
