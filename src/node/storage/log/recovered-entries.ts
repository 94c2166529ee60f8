import type { Entry } from '../../../core/raft/entry.ts';
import { assert } from '../../../lib/base/assert.ts';
import type { Index, Term } from '../../../lib/base/flavor.ts';

/** The entries of a log during recovery. An entry that could not be read is a gap. */
export class RecoveredEntries {
  #base: Index;
  #slots: (Entry | undefined)[] = [];

  /** @param base - index before the first entry */
  constructor(base: Index) {
    this.#base = base;
  }

  get base(): Index {
    return this.#base;
  }

  get lastIndex(): Index {
    return this.#base + this.#slots.length;
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, 'entries follow each other');
    this.#slots.push(entry);
  }

  /** Stores an entry at its index within the log. */
  put(entry: Entry): void {
    const at = entry.index - this.#base - 1;
    assert(at >= 0 && at < this.#slots.length, 'a gap lies within the log');
    this.#slots[at] = entry;
  }

  truncateFrom(index: Index): void {
    this.#slots.length = Math.min(this.#slots.length, Math.max(0, index - this.#base - 1));
  }

  dropTo(index: Index): void {
    if (index <= this.#base) return;
    this.#slots.splice(0, index - this.#base);
    this.#base = index;
  }

  reset(base: Index): void {
    this.#base = base;
    this.#slots = [];
  }

  /**
   * Resumes after an unreadable part of the log, given the log's last index and terms from after that part. Entries
   * read earlier become gaps if their term no longer matches.
   */
  skipTo(lastIndex: Index, termAt: (index: Index) => Term | undefined): void {
    this.truncateFrom(lastIndex + 1);
    for (const [at, entry] of this.#slots.entries()) {
      if (entry !== undefined && termAt(entry.index) !== entry.term) this.#slots[at] = undefined;
    }
    while (this.lastIndex < lastIndex) this.#slots.push(undefined);
  }

  /** Index of the first missing entry; undefined if none is missing. */
  get firstGap(): Index | undefined {
    const gap = this.#slots.indexOf(undefined);
    return gap < 0 ? undefined : this.#base + gap + 1;
  }

  /** Returns the entries before the first gap, and those after it. `beyond` is undefined if there is no gap. */
  split(): { readonly entries: readonly Entry[]; readonly beyond: readonly Entry[] | undefined } {
    const gap = this.#slots.indexOf(undefined);
    if (gap < 0) return { entries: withoutGaps(this.#slots), beyond: undefined };
    return { entries: withoutGaps(this.#slots.slice(0, gap)), beyond: withoutGaps(this.#slots.slice(gap)) };
  }
}

function withoutGaps(slots: readonly (Entry | undefined)[]): readonly Entry[] {
  return slots.filter((entry) => entry !== undefined);
}
