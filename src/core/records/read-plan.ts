import type { ColdLocation } from './cold-values.ts';
import type { RecordChunks } from './record-chunks.ts';
import { COLD, NO_ROW, type RecordTable, type Row } from './record-table.ts';

/** A plan is full at this many records or bytes, so that making it takes a bounded time. Further reads block. */
const PLAN_MAX = { records: 50_000, bytes: 256 * 1024 * 1024 } as const;

/** Collects the cold values that are about to be read, to prefetch them. It affects only how long their reads block. */
export class ReadPlan {
  readonly #chunks: RecordChunks;
  readonly #locations: ColdLocation[] = [];
  #records = 0;
  #bytes = 0;
  /** Set by work that continues in further steps, which can be planned only after it has run. */
  hasNextStep = false;

  /** Use `RecordTree.planReads()`. */
  constructor(chunks: RecordChunks) {
    this.#chunks = chunks;
  }

  /** Number of cold values. */
  get size(): number {
    return this.#locations.length;
  }

  get isFull(): boolean {
    return this.#records >= PLAN_MAX.records || this.#bytes >= PLAN_MAX.bytes;
  }

  /** Adds a record, if it is cold. Returns the size of its value, or 0 if there is none. */
  add({ table }: { readonly table: RecordTable }, key: string): number {
    const row = table.find(key);
    this.#records++;
    return row === NO_ROW ? 0 : this.addRow(table, row);
  }

  addRow(table: RecordTable, row: Row): number {
    const location = table.has(row, COLD) ? this.#chunks.coldLocationOf(table.chunkOf(row)) : undefined;
    if (location !== undefined) this.addLocation(location);
    return table.bytesOf(row);
  }

  /** Returns the length of the value. */
  addLocation(location: ColdLocation): number {
    this.#locations.push(location);
    this.#bytes += location.length;
    return location.length;
  }

  /** Starts the prefetch. Returns false, and never calls `onDone`, if no value is cold. */
  prefetch(onDone: () => void): boolean {
    if (this.size > 0) this.#chunks.source?.prefetch(this.#locations, onDone);
    return this.size > 0;
  }
}
