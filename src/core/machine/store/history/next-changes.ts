import { present } from '../../../../lib/base/assert.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import { hashOf } from '../../../../lib/base/hash.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { previousRevisionOf } from '../keys/kv-events.ts';
import { historyFrom } from './open-record.ts';
import { keyEventsOf } from './revision-record.ts';

/** Number of revisions in a page. Pages keep the hash tables small, and are freed as the history is compacted. */
const PAGE_REVISIONS = 256;

interface Page {
  /** The page's revisions before this one have been scanned. */
  unscanned: Revision;
  /** For the changes in this page, by `slotOf` and with linear probing: the distance to the key's next change. */
  readonly distances: Map<number, number>;
}

/**
 * An index from a change of a key to its next change, since events point only backwards. Readers extend it as far as
 * they need, and each revision is scanned once for all of them.
 *
 * It takes about 30 bytes for each retained event, which is less than the event itself. It holds only numbers that
 * follow from the log, so neither a snapshot nor an erasure invalidates it.
 */
export class NextChanges {
  readonly #pages = new Map<number, Page>();
  #first: Revision;

  /** @param first - the earliest revision that readers ask about */
  constructor(first: Revision) {
    this.#first = first;
  }

  /** Forgets the changes before a revision. Call it before a scan if events have been compacted. */
  forgetBefore(first: Revision): void {
    const from = pageOf(this.#first);
    const to = pageOf(first);
    if (to - from > this.#pages.size) {
      for (const page of this.#pages.keys()) if (page < to) this.#pages.delete(page);
    } else for (let page = from; page < to; page++) this.#pages.delete(page);
    this.#first = Math.max(this.#first, first);
  }

  /** Tries the revisions that may be a key's next change after `revision`, until `verify` returns a result for one. */
  find<T>(key: string, revision: Revision, verify: (next: Revision) => T | undefined): T | undefined {
    const page = this.#pages.get(pageOf(revision));
    if (page === undefined) return undefined;
    for (let slot = slotOf(key, revision); ; slot++) {
      const distance = page.distances.get(slot);
      if (distance === undefined) return undefined;
      const found = verify(revision + distance);
      if (found !== undefined) return found;
    }
  }

  /**
   * Scans one more history record, for a change at or after `from` that must exist. Returns the `from` of the next call.
   */
  scan(spaces: ReadSpaces, from: Revision): Revision {
    let page = pageOf(from);
    while (this.#page(page).unscanned >= (page + 1) * PAGE_REVISIONS) page++;
    const start = Math.max(this.#first, this.#page(page).unscanned);
    const [batch] = historyFrom(spaces, start);
    const { first, record } = present(batch, 'a key that changed again has its event');
    const end = first + record.length;
    for (let revision = Math.max(start, first); revision < end; revision++) {
      const scanned = this.#page(pageOf(revision));
      if (revision < scanned.unscanned) continue;
      scanned.unscanned = revision + 1;
      for (const event of keyEventsOf(record[revision - first]))
        this.#add(event[1], previousRevisionOf(event), revision);
    }
    return Math.max(from, end);
  }

  #add(key: string, previous: Revision, next: Revision): void {
    if (previous < this.#first) return;
    const { distances } = this.#page(pageOf(previous));
    let slot = slotOf(key, previous);
    while (distances.has(slot)) slot++;
    distances.set(slot, next - previous);
  }

  #page(number: number): Page {
    let page = this.#pages.get(number);
    if (page === undefined)
      this.#pages.set(number, (page = { unscanned: number * PAGE_REVISIONS, distances: new Map() }));
    return page;
  }
}

function pageOf(revision: Revision): number {
  return Math.floor(revision / PAGE_REVISIONS);
}

/** A hash of 30 bits, which V8 stores without an allocation. */
function slotOf(key: string, revision: Revision): number {
  return (hashOf(key) ^ Math.imul(revision % PAGE_REVISIONS, 0x9e37_79b1)) >>> 2;
}
