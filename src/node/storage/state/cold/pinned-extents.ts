import type { PinHolder } from '../../../../core/records/cold-values.ts';
import type { Extent, ExtentTable } from './extent-table.ts';

/** A value file. */
export type PinnedFile = Pick<Extent, 'directory' | 'file'>;

/** What one holder has pinned. */
interface Pins {
  /** For each extent, the number of its pinned copy. */
  readonly numbers: Map<number, number>;
  /** The files of those extents, by path. */
  readonly files: Map<string, PinnedFile>;
  /** Since when something waits for one of these files, on the monotonic clock. */
  awaitedMs?: number;
}

/**
 * The extents in which views read old values. A pinned extent has a number of its own, and stays where it was: its file is
 * neither removed nor reused. It holds no descriptor.
 */
export class PinnedExtents {
  readonly #table: ExtentTable;
  readonly #extents = new Map<number, Extent | undefined>();
  readonly #holders = new Map<PinHolder, Pins>();

  constructor(table: ExtentTable) {
    this.#table = table;
  }

  get(number: number): Extent | undefined {
    return this.#extents.get(number);
  }

  /** Pins an extent, and returns the number under which it stays readable. */
  add(number: number, holder: PinHolder): number {
    const pins: Pins = this.#holders.get(holder) ?? { numbers: new Map(), files: new Map() };
    const known = pins.numbers.get(number);
    if (known !== undefined) return known;
    const pinned = this.#table.next();
    const extent = this.#table.get(number);
    this.#holders.set(holder, pins);
    this.#extents.set(pinned, extent);
    pins.numbers.set(number, pinned);
    if (extent !== undefined) pins.files.set(extent.path, extent);
    return pinned;
  }

  release(holder: PinHolder): void {
    for (const number of this.#holders.get(holder)?.numbers.values() ?? []) this.#extents.delete(number);
    this.#holders.delete(holder);
  }

  /** Returns the numbers of a database's pinned files. */
  filesIn(directory: string): ReadonlySet<number> {
    const pinned = [...this.#holders.values()].flatMap(({ files }) => [...files.values()]);
    return new Set(pinned.filter((each) => each.directory === directory).map(({ file }) => file));
  }

  /** Notes that some files are awaited. Returns their holders that have been waited for at least this long. */
  overdue(isAwaited: (file: PinnedFile) => boolean, waitMs: number): readonly PinHolder[] {
    const nowMs = performance.now();
    return [...this.#holders].flatMap(([holder, pins]) => {
      if (![...pins.files.values()].some(isAwaited)) return [];
      pins.awaitedMs ??= nowMs;
      return nowMs - pins.awaitedMs >= waitMs ? [holder] : [];
    });
  }
}
