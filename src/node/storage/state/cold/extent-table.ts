import { pathOf } from '../large-files.ts';
import type { ValueLocation } from '../split-value.ts';

/** A block, or the value of a large record, that holds cold values. */
export interface Extent extends ValueLocation {
  /** Directory of the database. */
  readonly directory: string;
  /** Path of the value file. Every read looks it up, which is faster with the same string each time. */
  readonly path: string;
}

/** Says where each extent is stored now. It outlives the databases, which are reopened and replaced while values are read. */
export class ExtentTable {
  readonly #extents = new Map<number, Extent>();
  /** For each database, the number of the extent under each key. */
  readonly #numbers = new Map<string, Map<string, number>>();
  #last = 0;

  /** Returns a number that no extent has had. */
  next(): number {
    return ++this.#last;
  }

  get(number: number): Extent | undefined {
    return this.#extents.get(number);
  }

  /** Yields the extents that exist now, unless they are removed first. */
  *entries(): Generator<readonly [number, Extent]> {
    const last = this.#last;
    for (const entry of this.#extents) {
      if (entry[0] > last) return;
      yield entry;
    }
  }

  /** Adds an extent, which replaces any under the same key. */
  add(directory: string, key: string, number: number, location: ValueLocation): void {
    this.update(directory, key, undefined);
    const numbers = this.#numbers.get(directory) ?? new Map<string, number>();
    this.#numbers.set(directory, numbers.set(key, number));
    this.update(directory, key, location);
  }

  /** Moves the extent under a key, or removes it. Does nothing if there is none. */
  update(directory: string, key: string, location: ValueLocation | undefined): void {
    const numbers = this.#numbers.get(directory);
    const number = numbers?.get(key);
    if (number === undefined) return;
    if (location === undefined) {
      numbers?.delete(key);
      this.#extents.delete(number);
    } else {
      const { file, offset, length, crc } = location;
      this.#extents.set(number, { directory, path: pathOf(directory, file), file, offset, length, crc });
    }
  }

  /** Removes the extents of a database. */
  drop(directory: string): void {
    for (const number of this.#numbers.get(directory)?.values() ?? []) this.#extents.delete(number);
    this.#numbers.delete(directory);
  }
}
