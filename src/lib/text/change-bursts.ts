/** Changes of one kind that followed each other without a pause. */
export interface ChangeBurst {
  /** What the changes have in common, such as their user and kind. */
  readonly label: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly fromRevision: number;
  readonly toRevision: number;
  readonly count: number;
}

/** A pause of more than this many ms ends a burst. */
const PAUSE_MS = 1_000;
/** Number of bursts that a summary lists. */
const BURSTS_MAX = 20;

/** Summarizes a history of changes by its largest bursts, which shows when a mass change began and ended. */
export class ChangeBursts {
  readonly #open = new Map<string, ChangeBurst>();
  #closed: ChangeBurst[] = [];
  /** Number of all changes. */
  count = 0;

  /** Adds changes, in the order of their revisions. */
  add(label: readonly string[], revision: number, timeMs: number, count = 1): void {
    const name = JSON.stringify(label);
    const last = this.#open.get(name);
    const continues = last !== undefined && timeMs - last.toMs <= PAUSE_MS;
    if (last !== undefined && !continues) this.#closed.push(last);
    if (this.#closed.length > 2 * BURSTS_MAX) this.#closed = largestOf(this.#closed);
    const burst = continues ? last : { label, fromMs: timeMs, fromRevision: revision, count: 0 };
    this.#open.set(name, { ...burst, toMs: timeMs, toRevision: revision, count: burst.count + count });
    this.count += count;
  }

  /** The largest bursts, oldest first. */
  get largest(): readonly ChangeBurst[] {
    return largestOf([...this.#closed, ...this.#open.values()]).sort(
      (one, other) => one.fromRevision - other.fromRevision,
    );
  }
}

function largestOf(bursts: readonly ChangeBurst[]): ChangeBurst[] {
  return bursts.toSorted((one, other) => other.count - one.count).slice(0, BURSTS_MAX);
}
