import type { Revision } from '../../../lib/base/flavor.ts';

/** The lagging watches that are at the same revision, and share each read. */
interface Cohort<Watch> {
  readonly position: Revision;
  readonly watches: Set<Watch>;
  /** The remaining steps of the read in progress. */
  read: Iterator<unknown> | undefined;
  /** The watches for which that read was begun. */
  served: readonly Watch[];
}

/** What lagging watches read with. */
export interface CatchUp<Watch> {
  /** Returns the steps of one read. They remove each watch that they serve, and add it again if it still lags. */
  read(position: Revision, watches: readonly Watch[]): Iterator<unknown>;
  /** Returns the total work so far: see `RecordTree.readWork`. */
  work(): number;
  /** Reports the work of some steps of a read. */
  worked(watches: readonly Watch[], work: number): void;
}

/** Maximum number of reads that continue in a later turn, since each holds its events in memory. */
const OPEN_READS_MAX = 8;
/** Work that the watches furthest behind get for each unit of writing. Replaying a put takes about half of that. */
const GAIN = 16;
/** Maximum of that additional work in one turn, as a multiple of the shared budget. */
const GAIN_BUDGETS_MAX = 8;

/**
 * Schedules the watches that are behind the state. They share one budget per turn, round-robin.
 *
 * A fixed budget would not keep up with writers. So the watches that are furthest behind also get work in proportion to
 * what was written. A read ends at the position of the next watches, so they merge with all that they overtake.
 */
export class LaggingWatches<Watch> {
  readonly #budget: number;
  /** By position, in the order in which they are served. */
  readonly #cohorts = new Map<Revision, Cohort<Watch>>();
  readonly #open = new Set<Cohort<Watch>>();
  /** Additional work that writes have earned, and that earlier turns had no time for. */
  #credit = 0;

  /** @param budget - work per turn */
  constructor(budget: number) {
    this.#budget = budget;
  }

  get isEmpty(): boolean {
    return this.#cohorts.size === 0;
  }

  /** Number of distinct positions. Choosing the next read may compare them all. */
  get positions(): number {
    return this.#cohorts.size;
  }

  isAnyAt(position: Revision): boolean {
    return this.#cohorts.has(position);
  }

  add(watch: Watch, position: Revision): void {
    const cohort = this.#cohorts.get(position) ?? {
      position,
      watches: new Set(),
      read: undefined,
      served: [],
    };
    cohort.watches.add(watch);
    this.#cohorts.set(position, cohort);
  }

  /** Removes a watch, and returns whether it was at that position. */
  delete(watch: Watch, position: Revision): boolean {
    const cohort = this.#cohorts.get(position);
    if (cohort?.watches.delete(watch) !== true) return false;
    if (cohort.watches.size > 0) return true;
    this.#cohorts.delete(position);
    this.#closeRead(cohort);
    return true;
  }

  /** Discards the reads in progress that began at or before a revision, because their events may have been compacted. */
  discardReads(upTo: Revision): void {
    for (const cohort of this.#open) if (cohort.position <= upTo) this.#closeRead(cohort);
  }

  /** @param written - work of the writes since the last turn */
  runTurn(catchUp: CatchUp<Watch>, written: number): void {
    const sharedEnd = catchUp.work() + this.#budget;
    for (const cohort of this.#cohorts.values()) {
      if (catchUp.work() >= sharedEnd) break;
      if (cohort.read === undefined && this.#open.size >= OPEN_READS_MAX) continue;
      this.#cohorts.delete(cohort.position);
      this.#cohorts.set(cohort.position, cohort);
      this.#continueRead(cohort, catchUp, sharedEnd);
    }
    // Watches at different positions earn credit even without writes: once they have merged, they share one pass over
    // the history.
    this.#credit += GAIN * written + (this.positions > 1 ? this.#budget / 2 : 0);
    const start = catchUp.work();
    const end = start + Math.min(this.#credit, GAIN_BUDGETS_MAX * this.#budget);
    while (!this.isEmpty && catchUp.work() < end) this.#continueRead(this.#furthestBehind, catchUp, end);
    this.#credit = this.isEmpty ? 0 : Math.max(0, this.#credit - (catchUp.work() - start));
  }

  get #furthestBehind(): Cohort<Watch> {
    const candidates = this.#open.size > OPEN_READS_MAX ? this.#open : this.#cohorts.values();
    return [...candidates].reduce((last, each) => (each.position < last.position ? each : last));
  }

  #continueRead(cohort: Cohort<Watch>, catchUp: CatchUp<Watch>, workEnd: number): void {
    if (cohort.read === undefined) cohort.served = [...cohort.watches];
    const read = (cohort.read ??= catchUp.read(cohort.position, cohort.served));
    const before = catchUp.work();
    this.#open.add(cohort);
    let isDone = false;
    do isDone = read.next().done === true;
    while (!isDone && catchUp.work() < workEnd);
    catchUp.worked(cohort.served, catchUp.work() - before);
    if (isDone) this.#closeRead(cohort);
  }

  #closeRead(cohort: Cohort<Watch>): void {
    cohort.read = undefined;
    this.#open.delete(cohort);
  }
}
