import { present } from '../../../lib/base/assert.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { OpenQuery, QueryOutcome } from '../../machine/root/execute-query.ts';
import { kindOf, type Overrun, type TimeLimit } from '../../machine/root/time-limit/time-limit.ts';
import type { TimedRoot } from '../../machine/root/time-limit/timed-root.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaLimits } from '../shared/config.ts';
import type { CostMeter } from '../shared/cost-meter.ts';
import type { QueryInput } from '../shared/input.ts';

export type LongQueryLimits = Pick<
  ReplicaLimits,
  'queryWorkPerTurn' | 'queriesOpenMax' | 'queryTicksMax' | 'queryHeldBytesMax'
>;

/** A query that may now be run against the state. */
export interface DueQuery {
  readonly query: QueryInput;
  /** Upper bound in ms on the result's staleness, as of the query's arrival. Undefined if unknown. */
  readonly staleMs: number | undefined;
  readonly isPrefetched?: boolean;
}

/** Outcome of a query, and the last entry that it reflects. */
export interface CompletedQuery {
  readonly due: DueQuery;
  readonly outcome: QueryOutcome;
  readonly index: Index;
}

interface WaitingQuery {
  readonly due: DueQuery;
  readonly sinceTick: number;
  /** Whether an earlier attempt was interrupted while the process got little CPU time. */
  readonly wasStarved?: boolean;
}

interface RunningQuery extends WaitingQuery {
  readonly open: OpenQuery;
  readonly index: Index;
  /** Total time of its slices; measured only under a time limit. */
  durationMs: number;
}

/** Time slice of one query, as a fraction of `queryWorkPerTurn`. After a slice, the next query runs (round-robin). */
const SLICE = 1 / 4;
/** Time limit for all slices of a custom query together, as a multiple of `machineTimeMs`. */
const TOTAL_FACTOR = 10;
const NOTHING: readonly CompletedQuery[] = [];

/**
 * Time-slices long-running queries, such as a lookup among many instances. Each turn (one batch of inputs to the
 * replica) does a limited amount of their work, so that commands, heartbeats and short queries never wait for them.
 *
 * Each query reads the state as it was when the query started, and continues in later turns, round-robin with the
 * others. Only a limited number are open at a time, since an open query retains the old value of each changed record.
 *
 * Most queries are complete after their first slice, so every new query gets a slice immediately, however many long
 * queries are waiting.
 */
export class LongQueries {
  readonly #limits: LongQueryLimits;
  readonly #costs: CostMeter;
  #new: WaitingQuery[] = [];
  /** Queries that are known to be long, or to have large results. They start once fewer queries are open. */
  #waiting: WaitingQuery[] = [];
  #open: RunningQuery[] = [];
  #ticks = 0;

  constructor(limits: LongQueryLimits, costs: CostMeter) {
    this.#limits = limits;
    this.#costs = costs;
  }

  get size(): number {
    return this.#new.length + this.#waiting.length + this.#open.length;
  }

  add(due: DueQuery): void {
    this.#new.push({ due, sinceTick: this.#ticks });
  }

  /** Adds a query that is known to be long, or to have a large result. */
  postpone(due: DueQuery): void {
    this.#waiting.push({ due, sinceTick: this.#ticks });
  }

  /**
   * Runs queries until the budget `queryWorkPerTurn` is used up. Returns the queries that are complete.
   *
   * @param applied - the last entry that the tree reflects
   */
  runTurn(root: TimedRoot, tree: RecordTree, applied: Index): readonly CompletedQuery[] {
    if (this.size === 0) return NOTHING;
    const completed: CompletedQuery[] = [];
    const begin = (query: WaitingQuery): RunningQuery => {
      const { machine, body, codec } = query.due.query;
      return { ...query, open: root.openQuery(tree, machine, body, codec), index: applied, durationMs: 0 };
    };
    if (!this.#runSlices(root, this.#new, begin, completed)) return completed;
    const freeSlots = Math.max(0, this.#limits.queriesOpenMax - this.#open.length);
    this.#open.push(...this.#waiting.splice(0, freeSlots).map(begin));
    this.#runSlices(root, this.#open, (query) => query, completed);
    return completed;
  }

  /**
   * Runs a slice of each query in the queue until the budget is used up. Consecutive custom queries share one run of the
   * watchdog. Returns false after an overrun, which ends the turn.
   */
  #runSlices<Query extends WaitingQuery>(
    { timed, ownMachines }: TimedRoot,
    queue: Query[],
    begin: (query: Query) => RunningQuery,
    completed: CompletedQuery[],
  ): boolean {
    const turn: { work: number; current?: RunningQuery } = { work: 0 };
    const next = (): QueryInput | undefined =>
      turn.work < this.#limits.queryWorkPerTurn ? queue[0]?.due.query : undefined;
    const limitOf = (query: QueryInput | undefined): number | undefined =>
      query !== undefined && ownMachines.includes(query.machine)
        ? timed?.limit.limitFor(query.machine, query.body)
        : undefined;
    const slice = (limit: TimeLimit | undefined): void => {
      turn.current = begin(present(queue.shift(), 'a query is next'));
      turn.work += this.#runSlice(turn.current, limit, completed);
    };
    while (next() !== undefined) {
      const limitMs = limitOf(next());
      if (timed === undefined || limitMs === undefined) {
        slice(undefined);
        continue;
      }
      const { limit } = timed;
      const overrun = limit.run(limitMs, () => {
        do slice(limit);
        while (!limit.isLate && limitOf(next()) === limitMs);
      });
      if (overrun === undefined) continue;
      const { open, due, index, sinceTick, wasStarved } = present(turn.current, 'a query was running');
      open.close();
      if (overrun.wasStarved && wasStarved !== true) this.#waiting.push({ due, sinceTick, wasStarved: true });
      else completed.push({ due, index, outcome: overran(limit, overrun) });
      return false;
    }
    return true;
  }

  /** Restarts the open queries, because the state was replaced by a snapshot or discarded for one. */
  stateReplaced(): void {
    for (const { open, due, sinceTick } of this.#open.splice(0)) {
      open.close();
      this.#waiting.push({ due, sinceTick });
    }
  }

  /**
   * Counts one tick. Aborts and returns the queries that have used too much time or memory, or whose deadline has
   * passed. Aborting them avoids duplicate work if their callers retry.
   */
  tick(nowMs: number): readonly QueryInput[] {
    this.#ticks++;
    if (this.size === 0) return [];
    const { queryTicksMax, queryHeldBytesMax } = this.#limits;
    const isLate = ({ sinceTick, due }: WaitingQuery): boolean =>
      this.#ticks - sinceTick >= queryTicksMax || (due.query.deadlineMs ?? Infinity) <= nowMs;
    const exceedsLimits = (query: RunningQuery): boolean =>
      isLate(query) || query.open.heldBytes > queryHeldBytesMax;
    const aborted = this.#open.filter(exceedsLimits);
    for (const { open } of aborted) open.close();
    const late = [...this.#new.filter(isLate), ...this.#waiting.filter(isLate), ...aborted];
    if (late.length === 0) return [];
    this.#new = this.#new.filter((query) => !isLate(query));
    this.#waiting = this.#waiting.filter((query) => !isLate(query));
    this.#open = this.#open.filter((query) => !aborted.includes(query));
    return late.map(({ due }) => due.query);
  }

  /** Runs a query for one time slice. Returns the work done, in the units of `queryWorkPerTurn`. */
  #runSlice(query: RunningQuery, limit: TimeLimit | undefined, completed: CompletedQuery[]): number {
    const { queryWorkPerTurn, queriesOpenMax } = this.#limits;
    const { open, due, index, sinceTick } = query;
    const before = open.work;
    const sinceMs = this.#costs.nowMs();
    const outcome =
      limit === undefined
        ? open.advance(SLICE * queryWorkPerTurn)
        : goOnInTime(query, SLICE * queryWorkPerTurn, limit);
    this.#costs.worked(due.query, sinceMs);
    const work = 1 + open.work - before;
    if (outcome === undefined && this.#open.length < queriesOpenMax) {
      this.#open.push(query);
      return work;
    }
    open.close();
    if (outcome === undefined) {
      this.#waiting.push({ due, sinceTick });
      return work;
    }
    completed.push({ due, outcome, index });
    return work + workToSend(outcome);
  }
}

/** Continues a custom query, and fails it if it yields forever. */
function goOnInTime(query: RunningQuery, work: number, limit: TimeLimit): QueryOutcome | undefined {
  const sinceMs = limit.nowMs();
  const outcome = query.open.advance(work);
  query.durationMs += limit.nowMs() - sinceMs;
  const limitMs = TOTAL_FACTOR * limit.limitMs;
  if (outcome !== undefined || query.durationMs <= limitMs) return outcome;
  const { machine, body } = query.due.query;
  return overran(limit, { machine, what: 'query', kind: kindOf(body), limitMs, wasStarved: false });
}

function overran(limit: TimeLimit, overrun: Overrun): QueryOutcome {
  return { kind: 'refused', ...limit.refuse(overrun) };
}

/** Returns the cost of sending a result, in the units of `queryWorkPerTurn`: 1 per KiB. */
export function workToSend(outcome: QueryOutcome): number {
  return outcome.kind === 'answered' ? outcome.bytes >>> 10 : 0;
}
