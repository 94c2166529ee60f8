/**
 * Runs the queries that `Reads` has found due, without letting them make a turn long. Most queries run at once, in a
 * single step. The others may continue in a later turn:
 * - A query that reads cold values may wait in the `QueryPrefetcher` until they are in memory.
 * - A query that needs several steps goes to `LongQueries`. So does a query with a large result, or of a costly kind, once
 *   the turn's budget is used up. Cheap queries of built-in state machines are still served, so a get need not wait for scans.
 * - A dry run waits if the turn has already served one.
 *
 * A batch of gets never waits. It omits the gets that would have to, and their client sends those alone.
 *
 * Waiting never violates a query's consistency, because the query then reads a later state. Permissions are checked at
 * every consistency level, against the state in which the query is due, and again when a long query completes.
 */

import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { readRootState } from '../../machine/framework/root-records.ts';
import { authMode } from '../../machine/root/auth/authorize.ts';
import { fitsLimit } from '../../machine/root/batch/batch-requests.ts';
import {
  type GetBatch,
  type GetBatchResult,
  isGetBatch,
  packEntry,
} from '../../machine/root/batch/get-batch-requests.ts';
import type { QueryOutcome } from '../../machine/root/execute-query.ts';
import type { Root } from '../../machine/root/root.ts';
import { kindOf } from '../../machine/root/time-limit/time-limit.ts';
import type { TimedRoot } from '../../machine/root/time-limit/timed-root.ts';
import {
  type DryRunQuery,
  type DryRunResult,
  isDryRun,
} from '../../machine/root/versions/machines-requests.ts';
import { RANGE_BYTES_MAX } from '../../machine/store/keys/kv-limits.ts';
import type { KvEntry } from '../../machine/store/keys/kv-types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import type { ReplicaContext } from '../shared/context.ts';
import { type CostMeter, WORK_PER_MS } from '../shared/cost-meter.ts';
import type { Now, QueryInput } from '../shared/input.ts';
import type { ReplicaReply } from '../shared/output.ts';
import type { Permissions } from '../shared/permissions.ts';
import { type DueQuery, LongQueries, workToSend } from './long-queries.ts';
import { QueryPrefetcher } from './query-prefetcher.ts';

/** Applies the commands of a dry run to the tree, and undoes them. */
export type DryRunHandler = (query: DryRunQuery, tree: RecordTree, wallMs: number) => DryRunResult;

/** A single-step query counts as costly if reading or sending its result takes at least this many work units. */
const COSTLY_WORK = 32;
/**
 * Read budget of a turn for costly single-step queries, as a multiple of `queryWorkPerTurn`. The budget is larger
 * because such queries run much faster than queries in steps.
 */
const READ_WORK_FACTOR = 8;

/** Runs the queries for which the state is fresh enough, within the budgets of a turn. */
export class QueryRunner {
  readonly #config: ReplicaConfig;
  readonly #raft: Raft;
  readonly #long: LongQueries;
  readonly #prefetcher: QueryPrefetcher;
  readonly #permissions: Permissions;
  readonly #costs: CostMeter;
  readonly #dryRun: DryRunHandler;
  /**
   * Whether the current `Replica.turn` has served a dry run. A turn serves only one, since a dry run may cost as much
   * as a whole turn of writes.
   */
  #hasDryRun = false;
  /** Dry runs that wait for a later turn. */
  readonly #dryRuns: DueQuery[] = [];
  /** Work units that single-step queries have used in the current `Replica.turn`; see `queryWorkPerTurn`. */
  #work = 0;
  /** Work that costly single-step queries have spent on reading in this turn: see `RecordTree.readWork`. */
  #readWork = 0;
  /** Number of gets in the batches of this turn. `pendingQueriesMax` bounds them, as it does single gets. */
  #batchedGets = 0;
  /**
   * Kinds of query (see `nameKind`) that were costly after a budget of this turn was used up. Further queries of these
   * kinds wait for a later turn, while cheap kinds are still served.
   */
  readonly #postponedKinds = new Set<string>();

  constructor({ config, raft, permissions, costs }: ReplicaContext, dryRun: DryRunHandler) {
    this.#costs = costs;
    this.#dryRun = dryRun;
    this.#config = config;
    this.#raft = raft;
    this.#long = new LongQueries(config, costs);
    this.#prefetcher = new QueryPrefetcher(config.blockingReadsMax);
    this.#permissions = permissions;
  }

  /** Number of queries that continue in a later turn. */
  get size(): number {
    return this.#long.size + this.#dryRuns.length + this.#prefetcher.size;
  }

  /** Whether a query can continue without new input. The end of a prefetch is an input. */
  get hasMore(): boolean {
    return this.#long.size + this.#dryRuns.length > 0;
  }

  /** Counts one tick. Returns errors for the long queries that have exceeded a limit or their deadline. */
  tick(nowMs: number): readonly ReplicaReply[] {
    const message = 'the answer takes too long: ask for less at a time';
    return this.#long.tick(nowMs).map((query) => this.#busy(query, message));
  }

  /** Restarts the long queries, because the state was replaced by a snapshot or discarded for one. */
  stateReplaced(): void {
    this.#long.stateReplaced();
  }

  /** Removes and returns the waiting dry runs, and the queries whose values are prefetched. Call it before each `runTurn`. */
  takeDeferred(): readonly DueQuery[] {
    let prefetched = this.#prefetcher.takeReady();
    if (this.#raft.isStateLost) {
      // These queries were admitted for a state that the node has since discarded, so they must wait for a snapshot.
      for (const due of prefetched) this.#long.postpone(due);
      prefetched = [];
    }
    return this.#dryRuns.length > 0 ? [...this.#dryRuns.splice(0), ...prefetched] : prefetched;
  }

  /** Runs these queries against the state at index `applied`, and continues the long queries. Returns the replies. */
  runTurn(
    dueQueries: readonly DueQuery[],
    root: TimedRoot,
    tree: RecordTree,
    applied: Index,
    now: Now,
  ): readonly ReplicaReply[] {
    const { monotonicMs: nowMs, wallMs } = now;
    const { leader } = this.#raft;
    const replies: ReplicaReply[] = [];
    const custom: DueQuery[] = [];
    this.#work = 0;
    this.#readWork = 0;
    this.#batchedGets = 0;
    this.#hasDryRun = false;
    if (this.#postponedKinds.size > 0) this.#postponedKinds.clear();
    const sinceMs = dueQueries.length > 0 ? this.#costs.nowMs() : 0;
    for (const due of dueQueries) {
      const { deadlineMs = Infinity } = due.query;
      if (deadlineMs <= nowMs) {
        replies.push(this.#busy(due.query, 'the query waited until its deadline'));
        continue;
      }
      if (this.#hasDryRun && isDryRun(due.query.machine, due.query.body)) {
        this.#dryRuns.push(due);
        continue;
      }
      if (isGetBatch(due.query.machine, due.query.body)) {
        replies.push(queryReply(due, this.#runGets(root, tree, due.query, due.query.body), applied, leader));
        continue;
      }
      // The permission check precedes everything that reads for the query, including a dry run and a prefetch.
      const reply = this.#checkAccess(tree, due.query) ?? this.#serveDryRun(due, tree, applied, wallMs);
      if (reply !== undefined) {
        replies.push(reply);
        continue;
      }
      if (root.ownMachines.includes(due.query.machine)) {
        // Queries of custom state machines run together below, so that they can share a run of the watchdog.
        custom.push(due);
        continue;
      }
      if (this.#prefetcher.holds(due, root.builtIn, tree)) continue;
      const outcome = this.#runBuiltInQuery(root, tree, due);
      if (outcome !== undefined)
        replies.push(queryReply(due, hideExpired(root, due, outcome, wallMs), applied, leader));
    }
    if (dueQueries.length > 0) this.#costs.divide(this.#costs.nowMs() - sinceMs);
    if (custom.length > 0)
      this.#serveCustom(root, tree, custom, (due, outcome) =>
        replies.push(queryReply(due, outcome, applied, leader)),
      );
    // A node that waits for a snapshot has no state from which to serve long queries.
    if (this.#raft.isStateLost) return replies;
    // The permissions are checked again, because they may have been revoked while a long query ran.
    for (const { due, outcome, index } of this.#long.runTurn(root, tree, applied))
      replies.push(
        this.#checkAccess(tree, due.query) ??
          queryReply(due, hideExpired(root, due, outcome, wallMs), index, leader),
      );
    return replies;
  }

  /** Serves a query that requests a dry run of commands. Returns undefined for any other query. */
  #serveDryRun(
    { query, staleMs }: DueQuery,
    tree: RecordTree,
    index: Index,
    wallMs: number,
  ): ReplicaReply | undefined {
    if (!isDryRun(query.machine, query.body)) return undefined;
    if (tree.hasSavepoint || this.#raft.isStateLost)
      return this.#busy(query, 'the node is busy with a command or a snapshot');
    this.#hasDryRun = true;
    const sinceMs = this.#costs.nowMs();
    const result = this.#dryRun(query.body, tree, wallMs);
    this.#costs.note(query.caller, query, 1 + WORK_PER_MS * (this.#costs.nowMs() - sinceMs));
    return {
      kind: 'result',
      caller: query.caller,
      result,
      revision: readRootState(tree).revision,
      index,
      staleMs,
    };
  }

  /**
   * Runs a query of a built-in state machine. Returns undefined if the query needs steps, or must wait for a later
   * turn. `LongQueries` then serves it.
   */
  #runBuiltInQuery(root: Root, tree: RecordTree, due: DueQuery): QueryOutcome | undefined {
    const { query } = due;
    if (this.#postponedKinds.size > 0 && this.#postponedKinds.has(nameKind(query))) {
      this.#long.postpone(due);
      return undefined;
    }
    const before = tree.readWork;
    const outcome = root.shortQuery(tree, query.machine, query.body);
    this.#costs.note(query.caller, query, 1 + tree.readWork - before);
    if (tree.readWork - before >= COSTLY_WORK) {
      this.#readWork += tree.readWork - before;
      if (this.#readWork >= READ_WORK_FACTOR * this.#config.queryWorkPerTurn)
        this.#postponedKinds.add(nameKind(query));
    }
    if (outcome === undefined) this.#long.add(due);
    else if (this.#isFull && workToSend(outcome) > 0) {
      // The size of a result is known only now. The result is dropped, and the query runs again in `LongQueries`.
      if (workToSend(outcome) >= COSTLY_WORK) this.#postponedKinds.add(nameKind(query));
      this.#long.postpone(due);
      return undefined;
    } else this.#work += workToSend(outcome);
    return outcome;
  }

  /** Runs each get of a batch as it would run alone, up to the first whose value the reply or the turn cannot take. */
  #runGets(root: Root, tree: RecordTree, query: QueryInput, { keys }: GetBatch): QueryOutcome {
    const { pendingQueriesMax } = this.#config;
    if (!fitsLimit(this.#batchedGets, keys.length, pendingQueriesMax))
      return { kind: 'refused', code: 'TOO_BUSY', message: `${pendingQueriesMax} queries wait already` };
    this.#batchedGets += keys.length;
    const { by, machine } = query;
    const isChecked = by !== 'internal' && authMode(tree) !== 'off';
    const readBefore = tree.readWork;
    const result: GetBatchResult[number][] = [];
    let bytes = 0;
    for (const key of keys) {
      const body = { kind: 'get', key };
      const isDenied =
        isChecked && this.#permissions.check(tree, by, { kind: 'query', machine, body }) !== undefined;
      const outcome = isDenied ? undefined : root.shortQuery(tree, machine, body);
      if (outcome?.kind !== 'answered') {
        result.push(null);
        continue;
      }
      if (bytes + outcome.bytes > RANGE_BYTES_MAX || (this.#isFull && workToSend(outcome) > 0)) break;
      bytes += outcome.bytes;
      this.#work += workToSend(outcome);
      result.push(packEntry((outcome.result as { readonly entry?: KvEntry }).entry));
    }
    this.#costs.note(query.caller, query, result.length + tree.readWork - readBefore);
    return { kind: 'answered', result, bytes, revision: readRootState(tree).revision };
  }

  /** Whether single-step queries have used up the work budget of this turn. */
  get #isFull(): boolean {
    return this.#work >= this.#config.queryWorkPerTurn;
  }

  /** Serves queries of custom state machines under the time limit. After an overrun, the rest wait for a later turn. */
  #serveCustom(
    root: TimedRoot,
    tree: RecordTree,
    queries: readonly DueQuery[],
    reply: (due: DueQuery, outcome: QueryOutcome) => void,
  ): void {
    const run = (due: DueQuery): void => {
      if (this.#isFull) return this.#long.postpone(due);
      const outcome = this.#runCustomQuery(root, tree, due.query);
      if (outcome === undefined) return this.#long.add(due);
      this.#work += workToSend(outcome);
      reply(due, outcome);
    };
    const limit = root.timed?.limit;
    if (limit === undefined) return queries.forEach(run);
    const failed = limit.runEach(queries, {
      run,
      limitMs: ({ query }) => limit.limitFor(query.machine, query.body),
    });
    if (failed === undefined) return;
    queries.slice(failed.at).forEach((due, nth) => {
      if (nth > 0) this.#long.postpone(due);
      else reply(due, { kind: 'refused', ...limit.refuse(failed.overrun) });
    });
  }

  /** Rejects a query if its user lacks permission in the current state. A long query is checked again when it completes. */
  #checkAccess(tree: RecordTree, { caller, by, machine, body }: QueryInput): ReplicaReply | undefined {
    if (by === 'internal' || authMode(tree) === 'off') return undefined;
    const message = this.#permissions.check(tree, by, { kind: 'query', machine, body });
    if (message === undefined) return undefined;
    return { kind: 'error', caller, code: 'DENIED', message, leader: this.#raft.leader };
  }

  /** Runs a query of a custom state machine, which may read many records even in a single step. */
  #runCustomQuery(root: Root, tree: RecordTree, query: QueryInput): QueryOutcome | undefined {
    const records = tree.space(query.machine);
    const readsBefore = records.reads;
    const sinceMs = this.#costs.nowMs();
    const outcome = root.shortQuery(tree, query.machine, query.body);
    this.#costs.worked(query, sinceMs);
    this.#work += records.reads - readsBefore;
    return outcome;
  }

  #busy({ caller }: QueryInput, message: string): ReplicaReply {
    return { kind: 'error', caller, code: 'TOO_BUSY', message, leader: this.#raft.leader };
  }
}

/**
 * Returns the name under which costly queries are postponed: the state machine, the kind and the key. The key is
 * included because the cost of reading one key says nothing about the cost of another.
 */
function nameKind({ machine, body }: QueryInput): string {
  return `${machine} ${kindOf(body)} ${(body as { readonly key?: string | number }).key ?? ''}`;
}

/** Removes from a query's result the credentials that have expired by the cluster's wall clock. */
function hideExpired(root: Root, { query }: DueQuery, outcome: QueryOutcome, wallMs: number): QueryOutcome {
  const machine = root.builtIn.get(query.machine);
  if (machine?.hideExpired === undefined || outcome.kind !== 'answered') return outcome;
  return { ...outcome, result: machine.hideExpired(outcome.result, wallMs) };
}

function queryReply(
  { query: { caller }, staleMs }: DueQuery,
  outcome: QueryOutcome,
  index: Index,
  leader: NodeId | undefined,
): ReplicaReply {
  if (outcome.kind === 'answered') {
    const { result, revision } = outcome;
    return { kind: 'result', caller, result, revision, index, staleMs };
  }
  const { code, message } = outcome;
  return { kind: 'error', caller, code, message, leader };
}
