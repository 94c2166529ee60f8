import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import type { WriteStream } from 'node:fs';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { EtcdFailure } from './workloads/etcd-keys.ts';

/** One call of a client, with its result. */
export interface Operation {
  readonly workload: string;
  readonly client: string;
  readonly op: string;
  readonly key: string;
  readonly value?: unknown;
  readonly expect?: unknown;
  /** Consistency of a read, and the nodes that may serve it. */
  readonly how?: string;
  /** Staleness bound of a stale read; undefined for no bound. */
  readonly maxStaleMs?: number | undefined;
  /** The result in the response. */
  readonly output?: unknown;
  /** Start of the call in ns, on a clock shared by all clients. */
  readonly callNs: number;
  readonly returnNs: number;
  /** `fail`: the call certainly had no effect. `unknown`: it may have taken effect, or may still do so later. */
  readonly outcome: 'ok' | 'fail' | 'unknown';
  /** Index of the log entry that took effect, or that the response reflects. */
  readonly index?: number;
  /** The store revision in the response. */
  readonly revision?: number;
  readonly error?: string;
}

/** Operations that change nothing. */
export const READS: ReadonlySet<string> = new Set(['get', 'stale', 'list', 'lookup']);

/** Whether a call changed something, and its response names the log entry. */
export function isAcknowledgedWrite({ op, outcome, index, output }: Operation): boolean {
  return outcome === 'ok' && index !== undefined && !READS.has(op) && output !== false;
}

/** Content of a call, without its result. */
export type Intent = Pick<Operation, 'op' | 'key' | 'value' | 'expect' | 'how' | 'maxStaleMs'> & {
  /** Whether the call only reads. If so, a call without a response had no effect. */
  readonly reads?: boolean;
};

/** Content of a response. */
export type CallResult = Pick<Operation, 'output' | 'index' | 'revision'>;

const REFUSED: CallResult & { readonly refused: true } = { refused: true };

/** Returns the result for a response saying that nothing was changed. */
export function refused(): typeof REFUSED {
  return REFUSED;
}

/** Records the history of what the clients did and saw, as one JSON line per call. */
export class Recorder {
  readonly operations: Operation[] = [];
  readonly #file: WriteStream;

  constructor(path: string) {
    this.#file = createWriteStream(path);
  }

  /** Makes one call and records its result. */
  async call(
    workload: string,
    client: string,
    { reads = false, ...intent }: Intent,
    act: () => Promise<CallResult | typeof REFUSED>,
  ): Promise<Operation> {
    const callNs = nowNs();
    const base = { workload, client, ...intent };
    try {
      const result = await act();
      if ('refused' in result) return this.#add({ ...base, callNs, returnNs: nowNs(), outcome: 'fail' });
      return this.#add({ ...base, ...result, callNs, returnNs: nowNs(), outcome: 'ok' });
    } catch (error) {
      if (!(error instanceof StoreError || error instanceof EtcdFailure)) throw error;
      const outcome = reads || error.outcome === 'not-applied' ? 'fail' : 'unknown';
      return this.#add({ ...base, callNs, returnNs: nowNs(), outcome, error: error.code });
    }
  }

  async close(): Promise<void> {
    this.#file.end();
    await once(this.#file, 'close');
  }

  #add(operation: Operation): Operation {
    this.operations.push(operation);
    this.#file.write(`${JSON.stringify(operation)}\n`);
    return operation;
  }
}

/** Returns the time in ns, on the clock of all recorded calls. */
export function nowNs(): number {
  return Math.round(performance.now() * 1e6);
}
