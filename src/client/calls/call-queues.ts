import { Queue } from '../../lib/base/queue.ts';
import { type Call, isForAnyNode, isLive, isRenewal } from './call.ts';
import { SINGLE } from './renewal-order.ts';

/** Sends or fails the first calls of a queue. Returns false if they must wait. */
type Send = (queue: Queue<Call>, first: Call, nowMs: number) => boolean;

/** The calls that wait for an in-flight slot. Their queues take turns, so that neither reads, writes nor renewals starve. */
export class CallQueues {
  readonly writes: Queue<Call> = new Queue();
  readonly #renewals = new Queue<Call>();
  /** An application can make any number of these. They must not delay the renewals that keep its locks and leases. */
  readonly #singleRenewals = new Queue<Call>();
  readonly renewals: readonly Queue<Call>[] = [this.#renewals, this.#singleRenewals];
  /** The queues of the commands that need a session. */
  readonly sessionCommands: readonly Queue<Call>[] = [this.writes, ...this.renewals];
  /** Commands that open, renew or close the session. A renewal may need them, so they do not wait behind reads. */
  readonly #session = new Queue<Call>();
  readonly #toLeader = new Queue<Call>();
  readonly #toAny = new Queue<Call>();
  readonly all: readonly Queue<Call>[] = [
    this.#toAny,
    this.#toLeader,
    this.#session,
    ...this.sessionCommands,
  ];
  readonly #send: Send;
  #nextQueue = 0;
  /** Renewals that may go next: as many as the last turn took calls, since they form no batches themselves. */
  #renewalTurns = 0;

  constructor(send: Send) {
    this.#send = send;
  }

  get length(): number {
    let length = 0;
    for (const queue of this.all) length += queue.length;
    return length;
  }

  of(call: Call): Queue<Call> {
    if (call.kind === 'command') return this.#session;
    if (call.kind !== 'session-command') return isForAnyNode(call) ? this.#toAny : this.#toLeader;
    if (!isRenewal(call)) return this.writes;
    return SINGLE in (call.body as object) ? this.#singleRenewals : this.#renewals;
  }

  /** Puts calls that are retried before all new ones, in the order in which they were made. */
  pushFront(returned: readonly Call[]): void {
    for (const queue of this.all) {
      const calls = returned.filter((call) => this.of(call) === queue);
      if (calls.length === 0) continue;
      // The refusals of a former leader may arrive in several messages, so earlier calls may have returned already.
      for (let next = queue.peek(); next !== undefined && next.request !== 0; next = queue.peek()) {
        calls.push(next);
        queue.shift();
      }
      queue.pushFront(calls.sort((left, right) => left.order - right.order));
    }
  }

  dropCompleted(): void {
    for (const queue of this.all) queue.filter(isLive);
  }

  /** Gives the next queue its turn. Returns false if none can send. */
  sendNext(nowMs: number): boolean {
    if (this.#renewalTurns > 0 && this.renewals.some((queue) => this.#sendFrom(queue, nowMs))) {
      this.#renewalTurns--;
      return true;
    }
    for (let tries = 0; tries < this.all.length; tries++) {
      const queue = this.all[this.#nextQueue] ?? this.writes;
      this.#nextQueue = (this.#nextQueue + 1) % this.all.length;
      const { length } = queue;
      if (!this.#sendFrom(queue, nowMs)) continue;
      this.#renewalTurns = length - queue.length;
      return true;
    }
    return false;
  }

  #sendFrom(queue: Queue<Call>, nowMs: number): boolean {
    const first = queue.peek();
    if (first === undefined) return false;
    if (first.request === 0 && this.#followsRenewal(queue, first)) return false;
    return this.#send(queue, first, nowMs);
  }

  /**
   * Renewals may overtake writes, and automatic ones the application's own, but not the reverse: a release, an
   * acknowledgement or a reported status must stay behind the renewals that were made before it.
   */
  #followsRenewal(queue: Queue<Call>, { startMs }: Call): boolean {
    const hasEarlier = (renewals: Queue<Call>): boolean => (renewals.peek()?.startMs ?? Infinity) <= startMs;
    if (queue === this.writes) return this.renewals.some(hasEarlier);
    return queue === this.#singleRenewals && hasEarlier(this.#renewals);
  }
}
