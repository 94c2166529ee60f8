import { TIMER_MS_MAX } from '../../../lib/base/cap-timer-delays.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { clearTimeout, setTimeout } from '../../../lib/process/node-globals.ts';
import { onAbort } from '../../../lib/process/on-abort.ts';
import { rejectLater } from '../../../lib/process/retry.ts';
import { bindContext } from '../../bind-context.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import type { CallOptions } from '../../options.ts';

/** A write of one document. */
export interface OrderedWrite<Result> {
  /** Whether it reads the document first. Otherwise it starts with one command, and the channel keeps those in order. */
  readonly reads: boolean;
  /** An increment starts beside other increments. If it `mayRead` after its first command, all other writes wait for it. */
  readonly increment?: { readonly mayRead: boolean } | undefined;
  /** Returns the signal and the time that is left. */
  readonly options: () => CallOptions;
  /** Calls `startReading` before such a read, after which increments wait too. */
  readonly run: (startReading: () => UpdateChain) => Promise<Result>;
}

export type WriteKind = Pick<OrderedWrite<unknown>, 'reads' | 'increment'>;

/** The running increments of a document that have become updates. Each waits for the one before it. */
export interface UpdateChain {
  lastUpdate?: Promise<unknown> | undefined;
}

/** The unfinished writes of one document. */
interface DocumentQueue extends UpdateChain {
  /** Number of writes in progress. One that reads runs alone. */
  running: number;
  /** The writes that may start beside those. */
  admits: 'commands' | 'increments' | 'none';
  readonly waiting: Set<WriteKind & { readonly start: () => void }>;
}

const ORDERS = new WeakMap<ClusterChannel, WriteOrder>();

/** Applies one client's writes of each document in call order, also across definitions of its collection. */
export class WriteOrder {
  readonly #queues = new Map<string, DocumentQueue>();

  static of(channel: ClusterChannel): WriteOrder {
    const order = ORDERS.get(channel) ?? new WriteOrder();
    ORDERS.set(channel, order);
    return order;
  }

  /**
   * Runs a write once it cannot overtake an earlier one.
   *
   * @param document - identifies the collection and the key
   * @throws StoreError TIMEOUT or ABORTED while it waits
   */
  add<Result>(document: string, write: OrderedWrite<Result>): Promise<Result> {
    const queue: DocumentQueue = this.#queues.get(document) ?? {
      running: 0,
      admits: 'commands',
      waiting: new Set(),
    };
    this.#queues.set(document, queue);
    if (queue.waiting.size === 0 && mayStart(queue, write)) return this.#run(document, queue, write);
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs = Infinity } = write.options();
      if (signal?.aborted === true) return resolve(rejectLater(interrupted('ABORTED', signal.reason)));
      const leave = (): void => {
        queue.waiting.delete(waiter);
        clearTimeout(timer);
        unlisten?.();
      };
      const start = (): void => {
        leave();
        resolve(this.#run(document, queue, write));
      };
      const fail = (error: StoreError): void => {
        leave();
        reject(error);
        this.#advance(document, queue);
      };
      const waiter = { reads: write.reads, increment: write.increment, start: bindContext(start) };
      const timer =
        timeoutMs > TIMER_MS_MAX ? undefined : setTimeout(() => fail(interrupted('TIMEOUT')), timeoutMs);
      const unlisten = signal && onAbort(signal, () => fail(interrupted('ABORTED', signal.reason)));
      queue.waiting.add(waiter);
    });
  }

  async #run<Result>(document: string, queue: DocumentQueue, write: OrderedWrite<Result>): Promise<Result> {
    if (queue.running++ === 0) queue.admits = write.reads ? 'none' : 'commands';
    if (write.increment?.mayRead === true) queue.admits = 'increments';
    try {
      return await write.run(() => Object.assign(queue, { admits: 'none' } as const));
    } finally {
      if (--queue.running === 0) queue.lastUpdate = undefined;
      this.#advance(document, queue);
    }
  }

  #advance(document: string, queue: DocumentQueue): void {
    for (const waiter of queue.waiting) {
      if (!mayStart(queue, waiter)) return;
      waiter.start();
    }
    if (queue.running === 0) this.#queues.delete(document);
  }
}

function mayStart({ running, admits }: DocumentQueue, { reads, increment }: WriteKind): boolean {
  return (
    running === 0 || (admits === 'commands' ? !reads : admits === 'increments' && increment !== undefined)
  );
}

function interrupted(code: 'TIMEOUT' | 'ABORTED', cause?: unknown): StoreError {
  const what = code === 'TIMEOUT' ? 'timed out' : 'was aborted';
  const message = `the call ${what} while it waited for earlier writes of the same document`;
  return new StoreError(code, message, { outcome: 'not-applied', cause });
}
