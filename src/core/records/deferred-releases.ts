import { assert, present } from '../../lib/base/assert.ts';
import { IntList } from '../../lib/base/int-list.ts';
import type { Handle } from './record-arena.ts';

/** Arena chunks that were released after one batch of record changes (`TakenChanges`) began and before the next began. */
interface PendingRelease {
  readonly chunks: IntList;
  isClosed: boolean;
}

/**
 * Deferred reclamation: frees an arena chunk only when no batch of record changes (`TakenChanges`) can still refer to
 * it, that is, once all batches that began before the chunk's release are closed.
 */
export class DeferredReleases {
  readonly #release: (chunk: Handle) => void;
  /** Released chunks by batch, oldest first. */
  readonly #pending: PendingRelease[] = [];
  #onClosed: (() => void) | undefined;

  /** @param release - frees a chunk that is no longer needed */
  constructor(release: (chunk: Handle) => void) {
    this.#release = release;
  }

  /** Begins a batch: call this before taking record changes. Returns the function to call when the batch is closed. */
  begin(): () => void {
    const pending: PendingRelease = { chunks: new IntList(), isClosed: false };
    this.#pending.push(pending);
    return () => {
      assert(!pending.isClosed, 'a batch is over once');
      pending.isClosed = true;
      while (this.#pending[0]?.isClosed === true)
        this.#end(present(this.#pending.shift(), 'there is a first one'));
      if (this.#onClosed !== undefined) this.whenClosed(this.#onClosed);
    };
  }

  /** Whether no batch is open. */
  get isIdle(): boolean {
    return this.#pending.length === 0;
  }

  /** Calls the function once no batch is open. */
  whenClosed(run: () => void): void {
    this.#onClosed = this.isIdle ? undefined : run;
    if (this.#onClosed === undefined) run();
  }

  release(chunk: Handle): void {
    const last = this.#pending.at(-1);
    if (last === undefined) this.#release(chunk);
    else last.chunks.push(chunk);
  }

  #end({ chunks }: PendingRelease): void {
    // The arena reuses the most recently released slot first. Releasing in descending order makes the next chunks fill
    // the slots in ascending order, which is the order in which they are later read for storage.
    chunks.sort();
    for (let at = chunks.length - 1; at >= 0; at--) this.#release(chunks.at(at));
  }
}
