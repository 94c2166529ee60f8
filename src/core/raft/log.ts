import { assert, present } from '../../lib/base/assert.ts';
import type { Index, Term } from '../../lib/base/flavor.ts';
import { EntryPack } from './entry-pack.ts';
import type { Entry, Position } from './entry.ts';

/** A follower that lacks more than about this many bytes has not caught up, however few entries those are. */
const LAG_BYTES_MAX = 16 * 1024 * 1024;

/** Limits for the entries that are taken from the log at once. */
export interface SliceLimits {
  readonly entriesMax: number;
  /** Maximum total size of the entry data, in bytes. If the first entry alone is larger, only that entry is returned. */
  readonly bytesMax: number;
}

/**
 * The replicated log in memory: every entry that is not compacted (Raft paper, section 5.3).
 *
 * `base` is the position before the first entry. Its index is 0 for a complete log. Otherwise `base` is the last
 * compacted entry, which the state already contains (Raft paper, section 7). The term of `base` is retained, because
 * the consistency check of the next append needs it.
 *
 * Entries are contiguous, and terms never decrease along the log. The log matching property rests on these two rules.
 *
 * Entries that were returned to the caller as committed ("settled") are stored compactly in `EntryPack`s, except for
 * the most recent ones. This class knows nothing about the disk, which `LogWriter` tracks.
 */
export class Log {
  readonly #packEntries: number;
  #base: Position;
  /** Older committed entries, in packs of `#packEntries` each. The first pack may begin with already compacted entries. */
  #packs: EntryPack[] = [];
  /** The newest entries, which follow those in `#packs`. */
  #recent: Entry[] = [];
  #recentFrom: Index;
  #bytes = 0;

  /** @param packEntries - number of committed entries in one `EntryPack` */
  constructor(base: Position, entries: readonly Entry[], packEntries: number) {
    this.#packEntries = packEntries;
    this.#base = base;
    this.#recentFrom = base.index + 1;
    this.append(entries);
  }

  get base(): Position {
    return this.#base;
  }

  /** The entries from `base.index + 1` on, in order. */
  get entries(): readonly Entry[] {
    return this.#packs.length === 0 ? this.#recent : this.#between(this.#base.index + 1, this.lastIndex);
  }

  /** Bytes of data of all entries in the log. */
  get bytes(): number {
    return this.#bytes;
  }

  get last(): Position {
    const index = this.lastIndex;
    return { index, term: present(this.termAt(index), 'the log holds its last entry') };
  }

  get lastIndex(): Index {
    return this.#recentFrom + this.#recent.length - 1;
  }

  /** Number of entries in the log. */
  get length(): number {
    return this.lastIndex - this.#base.index;
  }

  /** Returns the term at `index`, or undefined if it is before the base or after the last entry. */
  termAt(index: Index): Term | undefined {
    if (index >= this.#recentFrom) return this.#recent[index - this.#recentFrom]?.term;
    if (index > this.#base.index) return this.#packOf(index).termAt(index);
    return index === this.#base.index ? this.#base.term : undefined;
  }

  entryAt(index: Index): Entry | undefined {
    if (index >= this.#recentFrom) return this.#recent[index - this.#recentFrom];
    return index > this.#base.index ? this.#packOf(index).entryAt(index) : undefined;
  }

  has(position: Position): boolean {
    return this.termAt(position.index) === position.term;
  }

  append(entries: readonly Entry[]): void {
    let { index, term } = this.last;
    for (const entry of entries) {
      assert(entry.index === index + 1, 'entries are contiguous');
      assert(entry.term >= term, 'terms never go down along the log');
      ({ index, term } = entry);
      this.#recent.push(entry);
      this.#bytes += entry.data.length;
    }
  }

  /**
   * Records that the entries up to `to` were returned to the caller as committed. They are rarely read again, so all
   * but the newest are moved into compact `EntryPack`s.
   */
  settle(to: Index): void {
    assert(to <= this.lastIndex, 'what is settled is there');
    while (to - this.#recentFrom >= 2 * this.#packEntries) {
      this.#packs.push(new EntryPack(this.#recent.splice(0, this.#packEntries)));
      this.#recentFrom += this.#packEntries;
    }
  }

  /** Removes every entry from `index` on, because they conflict with a new leader's entries. */
  truncateFrom(index: Index): void {
    assert(index > this.#base.index, 'what is compacted is never truncated');
    assert(index >= this.#recentFrom, 'what is settled is never truncated');
    this.#bytes -= bytesOf(this.#recent.splice(index - this.#recentFrom));
  }

  /** Log compaction: removes every entry up to `to`, because the state contains them. */
  compact(to: Index): void {
    const term = present(this.termAt(to), 'the log is compacted at an entry that it holds');
    this.#bytes -= this.#bytesFrom(this.#base.index + 1, to);
    this.#base = { index: to, term };
    this.#packs = this.#packs.filter(({ last }) => last > to);
    if (to < this.#recentFrom) return;
    this.#recent.splice(0, to + 1 - this.#recentFrom);
    this.#recentFrom = to + 1;
  }

  /** Empties the log, which now starts after `base`, because a snapshot replaces everything up to there. */
  reset(base: Position): void {
    this.#base = base;
    this.#packs = [];
    this.#recent = [];
    this.#recentFrom = base.index + 1;
    this.#bytes = 0;
  }

  /**
   * Returns by how many entries a follower may lag: `entriesMax`, or fewer if that many entries of average size exceed
   * `bytesMax`, as batches do.
   */
  lagLimit(entriesMax: number, bytesMax: number = LAG_BYTES_MAX): number {
    if (this.#bytes === 0) return entriesMax;
    return Math.min(entriesMax, Math.ceil((bytesMax * this.length) / this.#bytes));
  }

  /** Returns the entries from `from` to `to`, both included, or only the first ones if a limit is reached. */
  slice(from: Index, to: Index, limits: SliceLimits): readonly Entry[] {
    assert(from > this.#base.index, 'a slice begins behind the base');
    const last = Math.min(to, from + limits.entriesMax - 1, this.lastIndex);
    let bytes = 0;
    let end = from;
    for (; end <= last; end++) {
      bytes += this.#bytesAt(end);
      if (bytes > limits.bytesMax && end > from) break;
    }
    return this.#between(from, end - 1);
  }

  #between(from: Index, to: Index): readonly Entry[] {
    const entries: Entry[] = [];
    for (let index = from; index <= to; index++)
      entries.push(present(this.entryAt(index), 'the log holds the entry'));
    return entries;
  }

  /** Bytes of data of the entry at `index`, which the log must hold. */
  #bytesAt(index: Index): number {
    if (index < this.#recentFrom) return this.#packOf(index).bytesOf(index, index);
    return present(this.#recent[index - this.#recentFrom], 'the log holds the entry').data.length;
  }

  #bytesFrom(from: Index, to: Index): number {
    let bytes = 0;
    let index = from;
    while (index <= Math.min(to, this.#recentFrom - 1)) {
      const pack = this.#packOf(index);
      const end = Math.min(to, pack.last);
      bytes += pack.bytesOf(index, end);
      index = end + 1;
    }
    for (; index <= to; index++) bytes += this.#bytesAt(index);
    return bytes;
  }

  #packOf(index: Index): EntryPack {
    const from = this.#packs[0]?.first ?? this.#recentFrom;
    const position = Math.floor((index - from) / this.#packEntries);
    return present(this.#packs[position], 'what is settled is in a pack');
  }

  /** Whether a log that ends at `last` is at least as up to date as this one (Raft paper, section 5.4.1). */
  isCandidateUpToDate(last: Position): boolean {
    const own = this.last;
    return last.term > own.term || (last.term === own.term && last.index >= own.index);
  }

  /**
   * Fast log backtracking: returns the highest position at or below `position` at which this log could still match
   * another log that contains `position`. Entries with a term above `position.term` cannot match, so each round trip
   * skips a whole term instead of one entry (Raft paper, end of section 5.3).
   *
   * Terms before `base` are unknown, so a result before `base` has term 0.
   */
  lastAgreement(position: Position): Position {
    let index = Math.min(position.index, this.lastIndex);
    for (; index >= this.#base.index; index -= 1) {
      const term = present(this.termAt(index), 'the log holds the entry');
      if (term <= position.term) return { index, term };
    }
    return { index: Math.max(0, index), term: 0 };
  }
}

/** Returns the bytes of data of the entries. */
export function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.data.length;
  return bytes;
}
