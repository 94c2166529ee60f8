import { decodeKey } from '../../../../core/machine/features/collection/index-keys.ts';
import type { ReferenceEntry } from '../../monitors/reference.ts';
import type { Coverage } from '../../reports/coverage.ts';
import { TICKETS } from '../../workloads/collection/tickets.ts';
import type { CollectionModel } from './collection-model.ts';
import type { StoredCollection } from './index-records.ts';

/** The mark of a backfill that ended after at least three steps, with a write between two of them. */
export const OVERLAPPED_BACKFILL = 'backfill of several steps overlapped writes';

interface Backfill {
  readonly id: number;
  readonly cursors: Set<string>;
  term: number | undefined;
  hasWrites: boolean;
}

/** Counts what happens during the backfills of the tickets. It follows one index at a time. */
export class BackfillCoverage {
  readonly #coverage: Coverage;
  #backfill: Backfill | undefined;

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  /** @param stored - the collections after the entry, whose step of the backfill came before its changes */
  observe(
    { term }: ReferenceEntry,
    stored: readonly StoredCollection[],
    changes: CollectionModel['changes'],
  ): void {
    const indexes = stored.find(({ name }) => name === TICKETS)?.indexes ?? [];
    const followed = indexes.find(({ id }) => id === this.#backfill?.id);
    if (this.#backfill !== undefined) {
      const { cursors, hasWrites } = this.#backfill;
      if (term !== this.#backfill.term) this.#coverage.count('backfill continued under another leader');
      if (followed === undefined) this.#coverage.count('index dropped during its backfill');
      else if (followed.state !== 'building' && cursors.size >= 2 && hasWrites)
        this.#coverage.count(OVERLAPPED_BACKFILL);
    }
    const index =
      followed?.state === 'building' ? followed : indexes.find(({ state }) => state === 'building');
    if (index === undefined) {
      this.#backfill = undefined;
      return;
    }
    const isNew = index.id !== this.#backfill?.id;
    const backfill = (!isNew && this.#backfill) || {
      id: index.id,
      cursors: new Set<string>(),
      term,
      hasWrites: false,
    };
    this.#backfill = backfill;
    backfill.term = term;
    backfill.cursors.add(index.next);
    const cursor = Number(decodeKey(index.next));
    for (const [key] of changes) {
      if (isNew || !key.startsWith(TICKETS)) continue;
      const id = Number(key.slice(TICKETS.length + 1));
      backfill.hasWrites = true;
      this.#coverage.count(
        `write ${id < cursor ? 'behind' : id > cursor ? 'ahead of' : 'at'} the backfill cursor`,
      );
    }
  }
}
