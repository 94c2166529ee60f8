import { RisingMap } from '../../lib/base/rising-map.ts';
import type { RequestId } from '../../wire/client-frames.ts';
import { type Call, isRenewal, releaseSequence } from './call.ts';

/** Changes the state of a client's calls, and counts the calls in each state. A batch counts once for each pending item. */
export class CallStates {
  readonly #sent = new RisingMap<Call>();
  #inFlight = 0;
  #waiting = 0;
  #waitingRenewals = 0;

  /** Number of calls in the state `sent`. */
  get inFlight(): number {
    return this.#inFlight;
  }

  /** Number of calls in the state `waiting`. The queues may also hold completed calls. */
  get waiting(): number {
    return this.#waiting;
  }

  get waitingRenewals(): number {
    return this.#waitingRenewals;
  }

  /** The calls in the state `sent`, in the order in which they were sent. */
  get sent(): readonly Call[] {
    return this.#sent.values().map((call) => this.#withItems(call));
  }

  /** Returns the call that waits for the response to a request. */
  sentAs(request: RequestId): Call | undefined {
    const call = this.#sent.get(request);
    return call && this.#withItems(call);
  }

  /** Like `sentAs`, but returns only a batch that has a `group`, and gives its puts no calls. */
  sentGroup(request: RequestId): Call | undefined {
    const call = this.#sent.get(request);
    return call?.group && call;
  }

  /** Sets a call's state. An item of a batch thereby leaves that batch, which is done once its last item has left. */
  set(call: Call, state: Exclude<Call['state'], 'new' | 'batched'>): void {
    const { batch } = call;
    if (batch === undefined) this.#remove(call);
    else this.#leave(call, batch);
    call.state = state;
    if (state === 'done') return;
    this.#count(call, call.size);
    if (state === 'sent') this.#sent.set(call.request, call);
  }

  /** Makes a new or waiting call an item of a batch, whose `size` includes it. */
  join(item: Call, batch: Call): void {
    this.#remove(item);
    item.state = 'batched';
    item.batch = batch;
  }

  /** Replaces the group of a sent batch by calls, in the state that they would have had without the group. */
  #withItems(batch: Call): Call {
    if (batch.group === undefined) return batch;
    batch.items = batch.group.toCalls();
    batch.group = undefined;
    const { order, request, sentMs, backlog, afterSentMs } = batch;
    for (const [at, put] of batch.items.entries()) {
      Object.assign(put, { order: order + at, request, sentMs, backlog, afterSentMs });
      this.join(put, batch);
    }
    return batch;
  }

  #remove(call: Call): void {
    this.#count(call, -call.size);
    if (call.state === 'sent') this.#sent.delete(call.request);
  }

  #leave(item: Call, batch: Call): void {
    item.batch = undefined;
    this.#count(batch, -1);
    if (--batch.size > 0) return;
    this.set(batch, 'done');
    releaseSequence(batch);
  }

  #count(call: Call, change: number): void {
    if (call.state === 'sent') this.#inFlight += change;
    if (call.state !== 'waiting') return;
    this.#waiting += change;
    if (isRenewal(call)) this.#waitingRenewals += change;
  }
}
