/**
 * Distinguishes two causes of a conflict. Contention among the steps of one client stops as those steps commit, so a
 * retry needs no delay. Any other conflict needs a backoff.
 */

import type {
  DocumentKey,
  DocumentsComparison,
} from '../../core/machine/features/collection/collection-types.ts';
import { encodeKey, rangesOf } from '../../core/machine/features/collection/index-keys.ts';
import { rangeContains } from '../../lib/base/range-contains.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { Transaction } from '../txn/transaction.ts';

interface Write {
  /** Undefined for a key of the key-value store. */
  readonly collection: string | undefined;
  readonly key: DocumentKey | undefined;
}

/** Maximum number of other steps' writes that are recorded during one attempt. */
const WRITES_MAX = 10_000;
const RECORDS = new WeakMap<ClusterChannel, Set<Contention>>();

/** Records what the other steps of a client commit during one attempt. */
export class Contention {
  readonly #open: Set<Contention>;
  readonly #writes: Write[] = [];

  constructor(channel: ClusterChannel) {
    this.#open = (RECORDS.get(channel) ?? new Set<Contention>()).add(this);
    RECORDS.set(channel, this.#open);
  }

  /** Adds the writes of a committed step to the records of all the client's attempts that have one. */
  static onCommitted(channel: ClusterChannel, tx: Transaction): void {
    for (const each of RECORDS.get(channel) ?? [])
      for (const { request, documentKey } of tx.writes.slice(0, WRITES_MAX - each.#writes.length)) {
        const { key, body } = request as { readonly key?: string; readonly body?: Partial<Write> };
        each.#writes.push({ collection: body?.collection, key: documentKey ?? key });
      }
  }

  /**
   * Whether the other steps have written a key or document that this attempt has read, or to a collection whose index
   * it has read.
   */
  overlaps(reads: readonly object[]): boolean {
    return reads.some((read) => this.#writes.some((write) => covers(read, write)));
  }

  close(): void {
    this.#open.delete(this);
  }
}

function covers(read: Partial<DocumentsComparison & Write>, { collection, key }: Write): boolean {
  if (read.collection !== collection || key === undefined) return false;
  if (collection === undefined)
    return read.key === undefined ? rangeContains(read, `${key}`) : read.key === key;
  // A write does not show which entries of a secondary index it changes, so any write to the collection counts.
  if (read.index?.name !== '') return true;
  return rangesOf(read as DocumentsComparison).some((range) => rangeContains(range, encodeKey(key)));
}
