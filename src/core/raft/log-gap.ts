import type { Index, Term } from '../../lib/base/flavor.ts';
import type { Entry, Position } from './entry.ts';

/**
 * A log that has lost some of its entries ("Protocol-Aware Recovery for Consensus-Based Storage", FAST '18).
 *
 * This node acknowledged entries that its disk no longer holds, and some of them may have been committed because of
 * those acknowledgements. If the node forgot that it had the entries, it could help to elect a leader that lacks them.
 * So its later acknowledgements treat the log as ending before the first lost entry, but it votes as if the log still
 * ended at `anchor`, the last position before the damage. The node does not campaign.
 *
 * Index and term identify an entry (log matching; Raft paper, section 5.3). So another node's entry with the index and
 * term of a lost entry is that entry, whatever else the other log holds. Every node can therefore send the entries
 * that it has, and the leader does so with its normal appends. Several damaged nodes can repair each other, as long as
 * each entry survives on one of them.
 *
 * If the leader sends an entry of another term, this is a normal conflict: the lost entries were never committed, and
 * are abandoned. The same applies to a snapshot with another term.
 */
export interface DamagedLog {
  /** Last position of the log before the damage. */
  readonly anchor: Position;
  /** Entries that survived after the first lost one, ascending. */
  readonly beyond: readonly Entry[];
  /** First position of each term in the log before the damage, ascending, from the log's base to `anchor`. */
  readonly terms: readonly Position[];
}

/**
 * The lost part of a damaged log, and what is known about its entries. Exists until the entries are repaired or abandoned.
 */
export class LogGap {
  readonly anchor: Position;
  readonly #terms: readonly Position[];
  readonly #beyond: Map<Index, Entry>;
  /** Ticks until the repair request is sent to the other nodes again. */
  ticksLeft = 0;

  constructor({ anchor, beyond, terms }: DamagedLog) {
    this.anchor = anchor;
    this.#terms = terms;
    this.#beyond = new Map(beyond.map((entry) => [entry.index, entry]));
  }

  /** Whether the log held an entry of this index and term before the damage. */
  had({ index, term }: Position): boolean {
    return index <= this.anchor.index && this.#termAt(index) === term;
  }

  /** Whether the leader has a different entry at the index of a lost one. */
  conflictsWith(entries: readonly Position[]): boolean {
    return entries.some((entry) => entry.index <= this.anchor.index && !this.had(entry));
  }

  entryAt(index: Index): Entry | undefined {
    return this.#beyond.get(index);
  }

  /** Stores recovered entries. Ignores any entry that the log did not contain before the damage. */
  addRecovered(entries: readonly Entry[]): void {
    for (const entry of entries) if (this.had(entry)) this.#beyond.set(entry.index, entry);
  }

  /** Removes and returns the entries that follow `index` without a gap. */
  takeBehind(index: Index): readonly Entry[] {
    const entries: Entry[] = [];
    for (
      let next = this.#beyond.get(index + 1);
      next !== undefined;
      next = this.#beyond.get(next.index + 1)
    ) {
      entries.push(next);
      this.#beyond.delete(next.index);
    }
    return entries;
  }

  /** Returns the last index of the gap that begins after `index`. */
  gapEnd(index: Index): Index {
    let last = index + 1;
    while (last < this.anchor.index && !this.#beyond.has(last + 1)) last += 1;
    return last;
  }

  #termAt(index: Index): Term | undefined {
    return this.#terms.findLast((start) => start.index <= index)?.term;
  }
}
