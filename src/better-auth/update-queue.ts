import { bindContext } from '../client/bind-context.ts';
import type { Transaction } from '../client/txn/transaction.ts';
import { StoreError } from '../lib/base/errors.ts';

/** Checks its own conditions, and returns the rows that it has changed. */
type Update = (tx: Transaction) => Promise<unknown[]>;
type Transact = (body: (tx: Transaction) => Promise<unknown[][]>) => Promise<unknown[][]>;

interface Waiting {
  readonly update: Update;
  /** Runs in the context of the update's request, so that the commit is in that trace. */
  readonly transact: Transact;
  readonly resolve: (rows: unknown[]) => void;
  readonly reject: (error: unknown) => void;
}

/** Maximum number of updates that share a commit. */
const BATCH_UPDATES_MAX = 100;

/** Runs the updates of one row in turn, so that they do not conflict. Those that arrive during a commit share the next one. */
export class UpdateQueue {
  readonly #transact: Transact;
  readonly #waiting = new Map<string, Waiting[]>();

  constructor(transact: Transact) {
    this.#transact = transact;
  }

  /** @param row - identifies the model and the ID */
  add(row: string, update: Update): Promise<unknown[]> {
    return new Promise((resolve, reject) => {
      const added = { update, transact: bindContext(this.#transact), resolve, reject };
      const waiting = this.#waiting.get(row);
      if (waiting === undefined) void this.#drain(row, [added]);
      else waiting.push(added);
    });
  }

  async #drain(row: string, waiting: Waiting[]): Promise<void> {
    this.#waiting.set(row, waiting);
    while (waiting.length > 0) await commit(waiting.splice(0, BATCH_UPDATES_MAX));
    this.#waiting.delete(row);
  }
}

async function commit(batch: readonly Waiting[]): Promise<void> {
  try {
    const results = await batch[0]?.transact(async (tx) => {
      const rows = [];
      for (const { update } of batch) rows.push(await update(tx));
      return rows;
    });
    batch.forEach(({ resolve }, at) => resolve(results?.[at] ?? []));
  } catch (error) {
    const isRefusal =
      !(error instanceof StoreError) ||
      (error.outcome === 'not-applied' && !error.retryable && error.code !== 'TIMEOUT');
    // If the batch was refused, retry each update alone, so that one invalid update does not fail the others.
    for (const each of batch)
      if (isRefusal && batch.length > 1) await commit([each]);
      else each.reject(error);
  }
}
