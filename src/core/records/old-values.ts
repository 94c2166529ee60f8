import { present } from '../../lib/base/assert.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { PinHolder, ColdLocation } from './cold-values.ts';
import type { HeldValue, Journal } from './record-journal.ts';
import { PackedValue } from './record-packer.ts';
import type { Row } from './record-table.ts';

/** The values that the changed rows of a view had when it was created. Cold ones stay in the storage, which pins them. */
export class OldValues implements PinHolder {
  readonly #journal: Journal;
  readonly #copied = new Map<Row, unknown>();
  readonly #pinned = new Map<Row, { readonly location: ColdLocation; readonly bytes: number }>();
  /** Why the storage has given up the pinned values; undefined while it has them. */
  abortReason: string | undefined;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  has(row: Row): boolean {
    return this.#copied.has(row) || this.#pinned.has(row);
  }

  add(row: Row, { chunk, value, bytes }: HeldValue): void {
    const { chunks, packer } = this.#journal;
    const location = chunks.coldLocationOf(chunk);
    if (location === undefined) {
      this.#copied.set(row, value === undefined ? packer?.copied(chunk, bytes) : value);
      return;
    }
    const pinned = this.abortReason === undefined ? chunks.source?.pin(location, this) : undefined;
    this.#pinned.set(row, { location: pinned ?? location, bytes });
  }

  /** Returns the location of a row's old value, if that was cold. Its checksum stays valid after an abort. */
  locationOf(row: Row): ColdLocation | undefined {
    return this.#pinned.get(row)?.location;
  }

  /**
   * Returns a row's old value, which may be packed; undefined if the row has not changed.
   *
   * @throws StoreError TOO_BUSY for a cold value after an abort
   */
  get(row: Row): unknown {
    const pinned = this.#pinned.get(row);
    if (pinned === undefined) return this.#copied.get(row);
    if (this.abortReason !== undefined) throw new StoreError('TOO_BUSY', this.abortReason);
    const { chunks, packer } = this.#journal;
    return new PackedValue(
      chunks.readCold(pinned.location),
      pinned.bytes,
      present(packer, 'a cold value is packed').codec,
    );
  }

  abort(reason: string): void {
    this.abortReason = reason;
    this.#journal.chunks.source?.unpin(this);
  }

  clear(): void {
    this.#copied.clear();
    this.#pinned.clear();
    this.#journal.chunks.source?.unpin(this);
  }
}
