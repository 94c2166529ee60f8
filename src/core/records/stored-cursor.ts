import type { Offload } from './cold-values.ts';
import type { Journal } from './record-journal.ts';
import type { RecordTable, Row } from './record-table.ts';
import type { RecordValues } from './record-values.ts';
import type { RecordChange } from './records.ts';
import { ChangeColumns, NO_AGE_CHANGE, TakenChanges } from './taken-changes.ts';

/** Number of rows that are read at once. */
const STEP_ROWS = 1_024;

/**
 * Reads the records of a space as they were when it was created, once, while the space continues to change. A record that
 * is about to change is read first. The caller must defer the release of chunks until it has used the records.
 */
export class StoredCursor implements Iterable<RecordChange> {
  readonly #name: string;
  readonly #table: RecordTable;
  readonly #values: RecordValues;
  readonly #journal: Journal;
  readonly #offload: Offload;
  readonly #end: Row;
  /** One bit for each row that was read. */
  readonly #read: Uint8Array;
  /** Records that were read, and not yet yielded. */
  #batch: TakenChanges;

  constructor(name: string, table: RecordTable, values: RecordValues, journal: Journal, offload: Offload) {
    this.#offload = offload;
    this.#name = name;
    this.#table = table;
    this.#values = values;
    this.#journal = journal;
    this.#end = table.rows;
    this.#read = new Uint8Array(Math.ceil(table.rows / 8));
    this.#batch = this.#newBatch();
  }

  /** Reads a row, unless it was read before. Call this before the row changes. */
  read(row: Row): void {
    if (row >= this.#end || this.hasRead(row)) return;
    this.#read[row >>> 3] = (this.#read[row >>> 3] ?? 0) | (1 << (row & 7));
    if (this.#table.isLive(row)) this.#batch.add(this.#values.contentOf(row), this.#table.stampOf(row), 0);
  }

  hasRead(row: Row): boolean {
    return ((this.#read[row >>> 3] ?? 0) & (1 << (row & 7))) !== 0;
  }

  *[Symbol.iterator](): Generator<RecordChange, void, undefined> {
    for (let from = 0; from < this.#end; from += STEP_ROWS) {
      for (let row = from; row < from + STEP_ROWS; row++) this.read(row);
      const batch = this.#batch;
      this.#batch = this.#newBatch();
      yield* batch;
    }
  }

  #newBatch(): TakenChanges {
    const batch = new TakenChanges(this.#journal, NO_AGE_CHANGE, new ChangeColumns(), () => undefined);
    batch.begin(this.#name, this.#offload);
    return batch;
  }
}
