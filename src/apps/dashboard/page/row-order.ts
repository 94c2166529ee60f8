import type { Health } from '../dashboard-update.ts';

const RANKS: Readonly<Record<Health, number>> = { sick: 0, warning: 1, fine: 2 };

export interface Ranked {
  readonly health?: Health;
}

/** Sorts unhealthy rows first. While the pointer or the focus is in the list, rows keep their positions. */
export class RowOrder<Row extends object & Ranked> {
  readonly #keyOf: (row: Row) => string;
  #positions: ReadonlyMap<string, number> = new Map();
  #isFrozen = false;
  #last:
    | { readonly rows: readonly Row[]; readonly isHeld: boolean; readonly sorted: readonly Row[] }
    | undefined;

  /** @param keyOf - returns the unique key of a row */
  constructor(keyOf: (row: Row) => string) {
    this.#keyOf = keyOf;
  }

  /** Listeners for the element that contains the list. */
  readonly listeners = {
    onPointerEnter: (): void => void (this.#isFrozen = true),
    onPointerLeave: (): void => void (this.#isFrozen = false),
    onFocusIn: (): void => void (this.#isFrozen = true),
    onFocusOut: (): void => void (this.#isFrozen = false),
  };

  /** @param rows - sorted by name */
  sort(rows: readonly Row[]): readonly Row[] {
    const isHeld = this.#isFrozen;
    if (this.#last?.rows === rows && this.#last.isHeld === isHeld) return this.#last.sorted;
    const sorted = rows.toSorted(
      (one, other) =>
        (isHeld ? this.#positionOf(one) - this.#positionOf(other) : 0) || rankOf(one) - rankOf(other),
    );
    this.#positions = new Map(sorted.map((row, position) => [this.#keyOf(row), position]));
    this.#last = { rows, isHeld, sorted };
    return sorted;
  }

  /** Returns a row's position in the previous order. New rows come last. */
  #positionOf(row: Row): number {
    return this.#positions.get(this.#keyOf(row)) ?? this.#positions.size;
  }
}

function rankOf({ health = 'fine' }: Ranked): number {
  return RANKS[health];
}
