import type { Index } from '../../../lib/base/flavor.ts';
import { RisingMap } from '../../../lib/base/rising-map.ts';
import type { ReadyRead } from '../../raft/read-rounds.ts';
import type { QueryInput } from '../shared/input.ts';

interface PendingQuery {
  /** When the read was requested, by this node's monotonic clock. Undefined if the read index may come from a lease. */
  readonly requestedMs: number | undefined;
  readonly queries: readonly QueryInput[];
}

interface Confirmed extends PendingQuery {
  readonly index: Index;
  ticks: number;
}

/** Queries that may be run against the current state. */
export interface ReadyQueries {
  readonly queries: readonly QueryInput[];
  /**
   * Freshness of the state, by this node's monotonic clock: the state reflects every write acknowledged before this
   * time. Undefined if no ReadIndex read has confirmed a time.
   */
  readonly asOfMs: number | undefined;
}

/**
 * Queries that wait for a read index (ReadIndex). Queries that arrive in the same batch of inputs share one Raft read.
 * They are served once the log is applied up to that read's index (thesis, section 6.4).
 *
 * If a node is partitioned after it has learned the read index, it may never apply that far, so such queries are
 * aborted after `ticksMax`.
 */
export class PendingQueries {
  readonly #ticksMax: number;
  #size = 0;
  #nextRead = 1;
  readonly #requested = new RisingMap<PendingQuery>();
  #confirmed: Confirmed[] = [];

  /** @param ticksMax - a query is aborted if the state has not reached its index after this many ticks */
  constructor(ticksMax: number) {
    this.#ticksMax = ticksMax;
  }

  get waiting(): number {
    return this.#size;
  }

  /**
   * Adds queries that share one read, and returns the id of that read.
   *
   * @param requestedMs - the current time by this node's monotonic clock; undefined if the read index may come from a
   *   lease, which does not prove how fresh the state is
   */
  add(queries: readonly QueryInput[], requestedMs: number | undefined): number {
    const read = this.#nextRead++;
    this.#requested.set(read, { requestedMs, queries });
    this.#size += queries.length;
    return read;
  }

  /** Records the read index of a read: the leader has confirmed its leadership after the read's queries arrived. */
  confirmed({ id, index }: ReadyRead): void {
    const pending = this.#requested.get(id);
    if (pending === undefined) return;
    this.#requested.delete(id);
    const { requestedMs, queries } = pending;
    this.#confirmed.push({ requestedMs, queries, index, ticks: 0 });
  }

  /** Removes and returns the queries that may be served from the state as of `applied`. */
  takeReady(applied: Index): ReadyQueries {
    if (this.#confirmed.length === 0) return NOTHING;
    const reached = this.#confirmed.filter(({ index }) => index <= applied);
    if (reached.length === 0) return NOTHING;
    this.#confirmed = this.#confirmed.filter(({ index }) => index > applied);
    const queries = reached.flatMap((each) => each.queries);
    this.#size -= queries.length;
    const requestedMs = reached.flatMap((each) => each.requestedMs ?? []);
    return { queries, asOfMs: requestedMs.length === 0 ? undefined : Math.max(...requestedMs) };
  }

  /** Removes and returns the queries of a read that will not be confirmed. */
  abort(read: number): readonly QueryInput[] {
    const queries = this.#requested.get(read)?.queries ?? [];
    this.#requested.delete(read);
    this.#size -= queries.length;
    return queries;
  }

  /** Counts one tick. Removes and returns the queries whose index the state has not reached in time. */
  tick(): readonly QueryInput[] {
    if (this.#confirmed.length === 0) return [];
    for (const each of this.#confirmed) each.ticks++;
    const expired = this.#confirmed
      .filter(({ ticks }) => ticks >= this.#ticksMax)
      .flatMap(({ queries }) => queries);
    this.#confirmed = this.#confirmed.filter(({ ticks }) => ticks < this.#ticksMax);
    this.#size -= expired.length;
    return expired;
  }
}

const NOTHING: ReadyQueries = { queries: [], asOfMs: undefined };
