/**
 * Finds out who takes the time of the node's thread.
 *
 * Each stage picks one of its requests at random, in proportion to their work. Whenever the stages have taken another
 * `SAMPLE_MS`, the pick of the current stage gets that time. So only about 200 requests per second need a label, however
 * many clients and keys exist, and the others cost an addition and a comparison.
 */

import { performance } from 'node:perf_hooks';
import { decodeInternal } from '../../core/machine/framework/internal-command.ts';
import type { CostMeter, MeteredRequest } from '../../core/replica/shared/cost-meter.ts';
import type { CallerId, QueryInput, WatchId } from '../../core/replica/shared/input.ts';
import type { WatchTarget } from '../../lib/base/key-selection.ts';
import { type Account, CostHistory } from './cost-history.ts';
import { type Activity, describeRequest, describeWatch } from './describe-activity.ts';
import type { SlowQueries } from './slow-queries.ts';

/** Attributed time in ms for each sample. */
const SAMPLE_MS = 5;

/** Finds the client of a request or a watch, unless that has ended. */
export interface Accounts {
  /** The sampler adds to `costMs`. */
  ofCaller(caller: CallerId): { readonly account: Account; costMs: number } | undefined;
  ofWatch(watch: WatchId): { readonly account: Account; readonly selection: WatchTarget } | undefined;
}

/** A request, or the name of an activity that has none. A number beside the name of a watch's activity is a `WatchId`. */
type Subject = MeteredRequest | 'watch' | 'watch replay' | 'receive' | 'send';
type Payer = number | Account | undefined;

export class CostSampler implements CostMeter {
  readonly history: CostHistory = new CostHistory();
  accounts: Accounts | undefined;
  readonly #slowQueries: SlowQueries;
  /** Attributed time until the next sample. */
  #leftMs = SAMPLE_MS;
  /** Total work of the current stage. */
  #work = 0;
  /** The total at which a request replaces the stage's pick (weighted reservoir sampling with a reservoir of one). */
  #nextPickAt = 0;
  #payer: Payer;
  #subject: Subject | undefined;

  constructor(slowQueries: SlowQueries) {
    this.#slowQueries = slowQueries;
  }

  nowMs(): number {
    return performance.now();
  }

  note(payer: Payer, subject: Subject, work: number): void {
    this.#work += work;
    if (this.#work <= this.#nextPickAt) return;
    this.#payer = payer;
    this.#subject = subject;
    this.#nextPickAt = this.#work / Math.random();
  }

  noteWatch(watch: WatchId, activity: 'watch' | 'watch replay', work: number): void {
    this.note(watch, activity, work);
  }

  divide(ms: number): void {
    if (this.#subject === undefined) return;
    this.charge(this.#payer, this.#subject, ms);
    this.#payer = undefined;
    this.#subject = undefined;
    this.#work = 0;
    this.#nextPickAt = 0;
  }

  worked(query: QueryInput, sinceMs: number): void {
    const ms = this.nowMs() - sinceMs;
    this.#slowQueries.took(query, ms);
    this.charge(query.caller, query, ms);
  }

  /** Attributes a duration that was measured for one payer alone. */
  charge(payer: Payer, subject: Subject, ms: number): void {
    this.#leftMs -= ms;
    if (this.#leftMs > 0) return;
    const sampledMs = SAMPLE_MS * (1 + Math.floor(-this.#leftMs / SAMPLE_MS));
    this.#leftMs += sampledMs;
    this.#sample(payer, subject, sampledMs);
  }

  #sample(payer: Payer, subject: Subject, ms: number): void {
    const { history, accounts } = this;
    if (typeof payer === 'object') return history.add(payer, { kind: subject as string }, ms);
    if (typeof subject === 'string') {
      const watch = accounts?.ofWatch(payer ?? 0);
      if (watch !== undefined) history.add(watch.account, describeWatch(subject, watch.selection), ms);
      return;
    }
    const caller = payer === undefined ? undefined : accounts?.ofCaller(payer);
    if (caller !== undefined) {
      caller.costMs += ms;
      return history.add(caller.account, describeRequest(subject), ms);
    }
    const internal = decodeInternal(subject);
    const activity: Activity = internal === undefined ? describeRequest(subject) : { kind: internal.kind };
    // A request that has a caller, but no connection, is one of the node itself.
    history.add(internal === undefined && payer === undefined ? 'replication' : 'maintenance', activity, ms);
  }
}
