import type { StoreError } from '../../lib/base/errors.ts';
import type { Queue } from '../../lib/base/queue.ts';
import type { ClientSettings } from '../options.ts';
import { tooBusyError } from './call-outcome.ts';
import { type Call, isRenewal, isSheddable, LazyBody } from './call.ts';

/** Number of calls that a client may have in flight until the node reports its own limit. */
const NODE_IN_FLIGHT_MAX = 1_024;
/** Time in ms for which a call may be queued in an overload, unless half of its timeout is less. */
const OVERLOAD_WAIT_MS = 500;
/** The default of `queueBytesMax`, which applies only in an overload. */
const OVERLOAD_BYTES_MAX = 64 * 1_024 * 1_024;
const SCALAR_BYTES = 8;

/**
 * Client-side admission control and load shedding, like CoDel. It predicts nothing, since the first seconds of an overload
 * look exactly like an import.
 *
 * An overload begins when a call times out after a wait in the queue, although there was a leader throughout. It ends when
 * the client is idle, or has shed no call for that timeout; an empty queue proves nothing, since shedding empties it.
 * Shedding takes the oldest calls, because a pool of workers whose new calls failed at once would run through all its work.
 */
export class Admission {
  readonly #settings: ClientSettings;
  /** The in-flight limit that the node last reported. */
  #nodeMax = NODE_IN_FLIGHT_MAX;
  #leaderSinceMs = Infinity;
  /** The longest timeout that has run out in this overload, which does not affect calls with a longer one. */
  #expiredTimeoutMs = -Infinity;
  #overloadEndsMs = 0;
  /** Size of the unsent calls to which a limit in bytes applies. Others are not measured. */
  #queuedBytes = 0;

  constructor(settings: ClientSettings) {
    this.#settings = settings;
  }

  get inFlightMax(): number {
    return Math.min(this.#settings.inFlightMax, this.#nodeMax);
  }

  /** Sets the in-flight limit that the node has reported. */
  setNodeLimit(inFlightMax: number): void {
    this.#nodeMax = Math.min(inFlightMax, NODE_IN_FLIGHT_MAX);
  }

  /** Discards what is known about the previous node, after the client has switched nodes or disconnected. */
  onNodeChanged(): void {
    this.#leaderSinceMs = Infinity;
    this.#expiredTimeoutMs = -Infinity;
    this.#nodeMax = NODE_IN_FLIGHT_MAX;
  }

  update(
    { hasLeader, isIdle }: { readonly hasLeader: boolean; readonly isIdle: boolean },
    nowMs: number,
  ): void {
    this.#leaderSinceMs = hasLeader ? Math.min(this.#leaderSinceMs, nowMs) : Infinity;
    if (!hasLeader || isIdle || nowMs > this.#overloadEndsMs) this.#expiredTimeoutMs = -Infinity;
  }

  /** Returns the error for a new call if `queueMax` calls are waiting. */
  refuseByCount(waiting: number): StoreError | undefined {
    const { queueMax, backoffMinMs } = this.#settings;
    if (waiting < queueMax) return undefined;
    return tooBusyError(`${queueMax} calls are already waiting`, backoffMinMs);
  }

  /** Returns the error for a new call if `queueBytesMax` bytes are waiting. */
  refuseByBytes(timeoutMs: number, nowMs: number): StoreError | undefined {
    const bytesMax = this.#bytesMax(timeoutMs);
    if (this.#queuedBytes < bytesMax) return undefined;
    return this.#shed(`${bytesMax} bytes are already waiting (queueBytesMax)`, nowMs);
  }

  /** Returns the error for the next call of a queue, if it has waited too long. */
  refuseByWait(call: Call, queue: Queue<Call>, nowMs: number): StoreError | undefined {
    const { startMs, timeoutMs } = call;
    const { queueTimeoutMs = Infinity } = this.#settings;
    const waitedMs = nowMs - startMs;
    const isOverload = timeoutMs <= this.#expiredTimeoutMs && waitedMs > overloadWaitMs(call);
    if (!isOverload && waitedMs <= queueTimeoutMs) return undefined;
    // A retry is always sent: it may reveal its outcome, and its caller needs the true error.
    if (call.request !== 0 || startMs < this.#leaderSinceMs || !isSheddable(call)) return undefined;
    // Without a window of newer calls, this is the rest of a burst, and refusing it would serve no other call.
    const newerMs = queue.at(-this.inFlightMax)?.startMs ?? startMs;
    if (!isOverload && newerMs - startMs <= queueTimeoutMs) return undefined;
    const option = isOverload ? 'timeoutMs' : 'queueTimeoutMs';
    return this.#shed(
      `the call was queued for ${Math.round(waitedMs)} ms: start fewer at once, or raise ${option}`,
      nowMs,
    );
  }

  onQueued(call: Call): void {
    if (this.#bytesMax(call.timeoutMs) === Infinity || isRenewal(call)) return;
    call.queuedBytes = approximateBytes(call.body);
    this.#queuedBytes += call.queuedBytes;
  }

  /** Called when a call is sent, and when it ends. */
  onDequeued(call: Call): void {
    this.#queuedBytes -= call.queuedBytes;
    call.queuedBytes = 0;
  }

  /** Calls in flight count too: in an overload, every call is sent just too late, and none expires in the queue. */
  onTimeout(call: Call, nowMs: number): void {
    const waitedMs = (call.state === 'sent' ? call.sentMs : nowMs) - call.startMs;
    if (call.startMs < this.#leaderSinceMs || waitedMs <= overloadWaitMs(call)) return;
    // Rounding covers the calls that get what is left of the same timeout.
    this.#expiredTimeoutMs = Math.max(this.#expiredTimeoutMs, Math.ceil(call.timeoutMs));
    this.#overloadEndsMs = nowMs + this.#expiredTimeoutMs;
  }

  #bytesMax(timeoutMs: number): number {
    return (
      this.#settings.queueBytesMax ?? (timeoutMs <= this.#expiredTimeoutMs ? OVERLOAD_BYTES_MAX : Infinity)
    );
  }

  #shed(message: string, nowMs: number): StoreError {
    this.#overloadEndsMs = nowMs + this.#expiredTimeoutMs;
    return tooBusyError(message, OVERLOAD_WAIT_MS);
  }
}

function overloadWaitMs({ timeoutMs }: Call): number {
  return Math.min(OVERLOAD_WAIT_MS, timeoutMs / 2);
}

/** Returns the size of a body's strings and bytes. The body is not validated yet, so it may contain a cycle. */
function approximateBytes(body: unknown): number {
  if (body instanceof LazyBody) return body.key.length + Buffer.byteLength(body.value);
  const objects = new Set<object>([[body]]);
  let bytes = 0;
  for (const object of objects)
    for (const value of Object.values(object) as unknown[]) {
      if (typeof value === 'string') bytes += Buffer.byteLength(value);
      else if (ArrayBuffer.isView(value)) bytes += value.byteLength;
      else if (typeof value === 'object' && value !== null) objects.add(value);
      else bytes += SCALAR_BYTES;
    }
  return bytes;
}
