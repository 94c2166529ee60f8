import type { BuiltInMachines } from '../../machine/framework/built-in-machine.ts';
import { planQuery } from '../../machine/root/plan-reads.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { DueQuery } from './long-queries.ts';

/** Holds queries back until the cold values that they read are prefetched. They then read a later state, which is allowed. */
export class QueryPrefetcher {
  readonly #blockingReadsMax: number;
  #blockingReads = 0;
  #ready: DueQuery[] = [];
  /** Number of queries that are held. */
  size = 0;

  constructor(blockingReadsMax: number) {
    this.#blockingReadsMax = blockingReadsMax;
  }

  /** Begins a turn. Returns the queries whose values are prefetched now. */
  takeReady(): readonly DueQuery[] {
    this.#blockingReads = 0;
    this.size -= this.#ready.length;
    return this.#ready.length === 0 ? this.#ready : this.#ready.splice(0);
  }

  /** Returns whether the query must wait for a later `takeReady`. */
  holds(due: DueQuery, builtIn: BuiltInMachines, tree: RecordTree): boolean {
    if (tree.coldBytes === 0 || due.isPrefetched === true) return false;
    const plan = tree.planReads();
    planQuery({ plan, builtIn, tree }, due.query);
    if (plan.size === 0 || (plan.size === 1 && this.#blockingReads++ < this.#blockingReadsMax)) return false;
    this.size++;
    return plan.prefetch(() => this.#ready.push({ ...due, isPrefetched: true }));
  }
}
