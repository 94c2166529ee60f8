import { byteOrder } from '../../lib/base/binary-string.ts';
import type { Codec } from '../../lib/base/codec.ts';
import { hashOf } from '../../lib/base/hash.ts';
import type { RecordChecksum } from './record-checksum.ts';
import type { RecordTable, Row } from './record-table.ts';
import type { RowReader } from './space-view.ts';

/** Hashing cost of large records: each full `RECORD_BYTES` of a record counts as one more record in `step`'s budget. */
const RECORD_BYTES = 512;

/** The name and checksum of each space that is not empty, sorted by name. */
export type SpaceChecksums = readonly (readonly [string, Uint8Array])[];

export interface SpaceSweepOptions {
  readonly name: string;
  readonly table: RecordTable;
  readonly reader: RowReader;
  readonly codec: Codec;
  readonly sum: RecordChecksum;
}

/**
 * Incrementally hashes the records of a space as they were when the sweep began, row by row. A record that is about to
 * change before the sweep reaches it is hashed first, so that no old value has to be retained.
 */
export class SpaceSweep {
  readonly #options: SpaceSweepOptions;
  readonly #seed: number;
  /** Exclusive upper bound of the rows that existed when the sweep began. */
  readonly #end: Row;
  #next: Row = 0;

  /** Use `RecordSpace.sweep()`. */
  constructor(options: SpaceSweepOptions) {
    this.#options = options;
    this.#seed = hashOf(options.name);
    this.#end = options.table.beginSweep();
  }

  get isFinished(): boolean {
    return this.#next >= this.#end;
  }

  /** Hashes a row that is about to change, unless the sweep has already visited it. */
  changes(row: Row): void {
    if (this.#options.table.sweep(row)) this.#add(row);
  }

  /** Hashes about `recordsMax` more records. Returns the unused budget, which is above 0 only if the sweep has finished. */
  step(recordsMax: number): number {
    const { table } = this.#options;
    let left = recordsMax;
    for (; left > 0 && !this.isFinished; this.#next++) {
      const row = this.#next;
      left -= table.sweep(row) ? this.#add(row) : 1;
    }
    return left;
  }

  /** Hashes a row. Returns its cost in `step`'s budget: `1 + floor(encoded size / RECORD_BYTES)`. */
  #add(row: Row): number {
    const { table, reader, codec, sum } = this.#options;
    const known = table.coldChecksumOf(row);
    if (known !== undefined) {
      sum.add(table.hashOf(row) ^ this.#seed, known);
      return 1;
    }
    let encoded = reader.peekPacked(row);
    if (encoded === undefined) {
      const value = reader.valueOf(row);
      if (value === undefined) return 1;
      encoded = codec.encode(value);
    }
    sum.add(table.hashOf(row) ^ this.#seed, codec.checksum(encoded));
    return 1 + Math.floor(encoded.length / RECORD_BYTES);
  }
}

/** Incrementally hashes the records of all spaces of a tree as they were when the sweep began. */
export class RecordSweep {
  readonly #spaces: SpaceSweep[];
  readonly #sums: ReadonlyMap<string, RecordChecksum>;

  /** Use `RecordTree.sweep()`. */
  constructor(spaces: readonly SpaceSweep[], sums: ReadonlyMap<string, RecordChecksum>) {
    this.#spaces = [...spaces];
    this.#sums = sums;
  }

  /** Hashes about `recordsMax` more records. Returns the checksums once all records are hashed. */
  step(recordsMax: number): SpaceChecksums | undefined {
    let left = recordsMax;
    for (let space = this.#spaces[0]; space !== undefined && left > 0; space = this.#spaces[0]) {
      left = space.step(left);
      if (space.isFinished) this.#spaces.shift();
    }
    if (this.#spaces.length > 0) return undefined;
    return [...this.#sums]
      .filter(([, sum]) => !sum.isEmpty)
      .map(([name, sum]) => [name, sum.bytes] as const)
      .toSorted(([one], [other]) => byteOrder(one, other));
  }
}
