import { RisingMap } from '../../lib/base/rising-map.ts';
import type { RequestId } from '../../wire/client-frames.ts';
import { type Call, isRenewal, releaseSequence } from './call.ts';

/** Changes the state of a client's calls, and counts the calls in each state. A batch counts once for each pending write. */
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
    return this.#sent.values();
  }

  /** Returns the call that waits for the response to a request. */
  sentAs(request: RequestId): Call | undefined {
    return this.#sent.get(request);
  }

  /** Sets a call's state. A write of a batch thereby leaves that batch, which is done once its last write has left. */
  set(call: Call, state: Exclude<Call['state'], 'new' | 'batched'>): void {
    const { batch } = call;
    if (batch === undefined) this.#remove(call);
    else this.#leave(call, batch);
    call.state = state;
    if (state === 'done') return;
    this.#count(call, call.size);
    if (state === 'sent') this.#sent.set(call.request, call);
  }

  /** Makes a waiting write a part of a batch that has not been sent yet. */
  join(write: Call, batch: Call): void {
    this.#remove(write);
    write.state = 'batched';
    write.batch = batch;
  }

  #remove(call: Call): void {
    this.#count(call, -call.size);
    if (call.state === 'sent') this.#sent.delete(call.request);
  }

  #leave(write: Call, batch: Call): void {
    write.batch = undefined;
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
