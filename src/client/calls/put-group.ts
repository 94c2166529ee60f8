import type { BatchResult } from '../../core/machine/root/batch/batch-requests.ts';
import { lengthOf } from '../../lib/base/byte-range.ts';
import type { Index } from '../../lib/base/flavor.ts';
import { performance } from '../../lib/process/node-globals.ts';
import { type Call, newCall, type Reply, type SentGroup } from './call.ts';
import type { PackedPut } from './packed-put.ts';

/**
 * The fast path for concurrent puts: consecutive puts without any option, which nothing keeps from being sent together. Of
 * each, the group holds only its bytes, its promise and its start.
 *
 * A group handles only the usual case, in which it is sent at once as one batch, and every put succeeds. On any other
 * event, `Calls` replaces it by the calls that its puts would have been.
 */
export class PutGroup implements SentGroup {
  readonly puts: PackedPut[] = [];
  /** Total size of the puts. */
  bytes = 0;
  readonly timeoutMs: number;
  /** Converts the reply to a put. It is the same for all puts of the group. */
  readonly shape: (reply: Reply) => unknown;
  readonly #startsMs: number[] = [];
  readonly #resolvers: ((result: unknown) => void)[] = [];
  readonly #addResolver = (resolve: (result: unknown) => void): void => void this.#resolvers.push(resolve);

  constructor(timeoutMs: number, shape: (reply: Reply) => unknown) {
    this.timeoutMs = timeoutMs;
    this.shape = shape;
  }

  /** When the first put was made, on the clock of `performance.now()`. */
  get startMs(): number {
    return this.#startsMs[0] ?? Infinity;
  }

  add(put: PackedPut): Promise<unknown> {
    this.puts.push(put);
    this.bytes += lengthOf(put);
    this.#startsMs.push(performance.now());
    return new Promise(this.#addResolver);
  }

  hasSucceeded(result: unknown): result is readonly number[] {
    const isComplete = Array.isArray(result) && result.length === 3 * this.puts.length;
    return isComplete && (result as BatchResult).every((each) => typeof each === 'number');
  }

  resolve(numbers: readonly number[], index: Index): void {
    let at = 0;
    for (const resolve of this.#resolvers) {
      const revision = numbers[at++] ?? 0;
      const result = { kind: 'put', revision, createRevision: numbers[at++], version: numbers[at++] };
      resolve(this.shape({ result, revision, index }));
    }
  }

  toCalls(): readonly Call[] {
    return this.#resolvers.map((resolve, at) => {
      const times = { startMs: this.#startsMs[at] ?? 0, timeoutMs: this.timeoutMs };
      const call = newCall('session-command', 'kv', this.puts[at], times, this.shape, resolve);
      // The current asynchronous context is not that of the put.
      call.caller = '';
      return call;
    });
  }
}
