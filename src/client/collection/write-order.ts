import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';
import { onAbort } from '../calls/on-abort.ts';
import { checkCallOptions } from '../calls/option-names.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { CallOptions } from '../options.ts';

/** A write of one document. */
export interface OrderedWrite<Result> {
  /** Whether it reads the document first. Otherwise it is one command, and the channel keeps those in order. */
  readonly reads: boolean;
  /** Returns the signal and the time that is left. */
  readonly options: () => CallOptions;
  readonly run: () => Promise<Result>;
}

/** The unfinished writes of one document. */
interface DocumentQueue {
  /** Number of writes in progress. One that reads runs alone. */
  running: number;
  isReading: boolean;
  readonly waiting: Set<{ readonly reads: boolean; readonly start: () => void }>;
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
    const queue = this.#queues.get(document) ?? { running: 0, isReading: false, waiting: new Set() };
    this.#queues.set(document, queue);
    if (queue.waiting.size === 0 && mayStart(queue, write)) return this.#run(document, queue, write);
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs = Infinity } = write.options();
      const invalid = checkCallOptions({ signal, timeoutMs });
      if (invalid !== undefined) throw invalid;
      if (signal?.aborted === true) throw interrupted('ABORTED', signal.reason);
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
      const waiter = { reads: write.reads, start };
      const timer =
        timeoutMs > TIMER_MS_MAX ? undefined : setTimeout(() => fail(interrupted('TIMEOUT')), timeoutMs);
      const unlisten = signal && onAbort(signal, () => fail(interrupted('ABORTED', signal.reason)));
      queue.waiting.add(waiter);
    });
  }

  async #run<Result>(document: string, queue: DocumentQueue, write: OrderedWrite<Result>): Promise<Result> {
    queue.running++;
    queue.isReading = write.reads;
    try {
      return await write.run();
    } finally {
      queue.running--;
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

function mayStart({ running, isReading }: DocumentQueue, { reads }: { readonly reads: boolean }): boolean {
  return running === 0 || (!isReading && !reads);
}

function interrupted(code: 'TIMEOUT' | 'ABORTED', cause?: unknown): StoreError {
  const what = code === 'TIMEOUT' ? 'timed out' : 'was aborted';
  const message = `the call ${what} while it waited for earlier writes of the same document`;
  return new StoreError(code, message, { outcome: 'not-applied', cause });
}
