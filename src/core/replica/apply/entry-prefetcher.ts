import type { Index } from '../../../lib/base/flavor.ts';
import { planEntry } from '../../machine/root/plan-reads.ts';
import { type AppliedState, type AppliedStateDependencies, readAhead } from './applied-state.ts';

/** Maximum number of entries whose cold values are prefetched together. */
const PLANNED_ENTRIES_MAX = 256;

/** Holds committed entries back until the cold values that they read are prefetched. */
export class EntryPrefetcher {
  readonly #dependencies: AppliedStateDependencies;
  readonly #state: AppliedState;
  /** The last entry that was planned. */
  #planned: Index = 0;
  /** Twice the entries of the last plan, since those after a plan that ends early are decoded again. */
  #entriesMax: number = PLANNED_ENTRIES_MAX;
  #isWaiting = false;
  #blockingReads = 0;

  constructor(dependencies: AppliedStateDependencies, state: AppliedState) {
    this.#dependencies = dependencies;
    this.#state = state;
  }

  beginTurn(): void {
    this.#blockingReads = 0;
  }

  /** Returns how many of the next committed entries may be applied now. All earlier ones must have been applied. */
  readyEntries(): number {
    const { tree, applied } = this.#state;
    if (tree.coldBytes === 0) return Infinity;
    if (!this.#isWaiting && this.#planned <= applied.index) this.#plan();
    return this.#isWaiting ? 0 : Math.max(1, this.#planned - applied.index);
  }

  #plan(): void {
    const { config, raft, root, codec, proposals } = this.#dependencies;
    const { tree, applied } = this.#state;
    const entries = raft.peekCommitted(this.#entriesMax);
    const plan = tree.planReads();
    let isBulk = false;
    this.#planned = applied.index;
    for (const logged of readAhead(codec, tree, entries, 0, proposals.loggedAt, PLANNED_ENTRIES_MAX)) {
      const { size } = plan;
      if (logged !== undefined) planEntry({ plan, builtIn: root.builtIn, tree }, logged);
      isBulk ||= plan.size > size + 1;
      // The plan became full before it had all reads of this entry. Unless the entry is the first, it is left for the
      // next plan.
      if (plan.isFull && this.#planned > applied.index) break;
      this.#planned++;
      if (plan.hasNextStep || plan.isFull) break;
    }
    if (entries.length > 0)
      this.#entriesMax = Math.min(PLANNED_ENTRIES_MAX, 2 * (this.#planned - applied.index));
    this.#blockingReads += plan.size;
    if (isBulk || this.#blockingReads > config.blockingReadsMax)
      this.#isWaiting = plan.prefetch(() => (this.#isWaiting = false));
  }
}
