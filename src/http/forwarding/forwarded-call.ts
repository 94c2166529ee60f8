/**
 * The forwarding core of the gateway and of `service.connection()`. It takes a `ServerCall` to an instance and the
 * response back, in any version of HTTP on either side. It alone decides:
 *
 * - the outcome of a call, which for gRPC is its `grpc-status`, and whether it counts against the instance;
 * - whether a call is retried, and when its time is over;
 * - how a response ends that cannot be completed;
 * - whether a call counts as a pending request or as a stream.
 *
 * A `Forwarder` adds what differs between its users: headers, filters, and the wording of errors.
 */

import { performance } from 'node:perf_hooks';
import { assert } from '../../lib/base/assert.ts';
import type { Balancer } from '../balancing/balancer.ts';
import type { Choice } from '../balancing/choice.ts';
import type { Instance } from '../balancing/instance.ts';
import type { BalancerRefusal } from '../balancing/refusal.ts';
import { isGatewayError, type Result } from '../balancing/result.ts';
import { isIdempotent } from '../balancing/retry-rule.ts';
import { fieldValue, NODE_HEADERS_MAX } from '../field-names.ts';
import { GRPC_UNKNOWN, grpcStatusFields, grpcStatusIn, httpStatusOf } from '../grpc.ts';
import type { Fields, ResponseHead } from '../message.ts';
import { canStream, StatusReader } from '../rpc.ts';
import type { ExchangeFailure } from '../sockets/instance-link.ts';
import {
  isRefusedBy,
  MISDIRECTED_FIELD,
  MISDIRECTED_REASON,
  MISDIRECTED_STATUS,
  TARGET_FIELD,
  targetOf,
} from '../target-field.ts';
import { CallDeadline, type DeadlineListener } from './call-deadline.ts';
import type { CallFailure, Forwarder } from './forwarder.ts';
import type { InstanceExchange, InstanceHandler } from './instance-exchange.ts';
import { type BodySink, CALLER_LEFT, type CallListener, type ServerCall } from './server-call.ts';

/** A call that can be a stream counts as a stream from its start if its timeout exceeds this time in ms. */
const STREAM_MIN_MS = 15_000;
const NO_FIELDS: Fields = [];
/** Refusal of a request whose last headers, which identify the caller, an instance on Node.js would drop. */
const TOO_MANY_HEADERS: CallFailure = {
  kind: 'headers-too-large',
  status: 431,
  reason: `a request must not exceed ${NODE_HEADERS_MAX} headers, including those that the proxy adds`,
};

/**
 * One call on its way to an instance, with retries, and its response on the way back. Its fields give its state:
 *
 * - New: before `start`, it has no choice.
 * - Queued (`#leaveQueue`): it waits in the load balancer's queue, still without a choice.
 * - Backoff (`#choice` alone): an instance is chosen for a retry, and `#pauseTimer` will send the request.
 * - Sent (`#choice` and `#exchange`): it waits for the response headers. A retry leads back to the backoff, or directly
 *   here, with a new choice.
 * - Responding (also `#sink`): the forwarder has the response headers, so no retry follows. Only now can the call be a
 *   tunnel or await an RPC status, but not both. The load balancer learns that status as the attempt's result.
 * - Finished (`#isFinished`), from any state: it has released its exchange, its choice, its request body and its wait for
 *   the caller. Until then, its choice stays open.
 *
 * Backpressure has two independent directions. While an exchange refuses more of the request (`#isBlocked`), the wait
 * counts as the instance's time. While the caller has not read the response (`#isUnread`), the call gives up its slot at
 * the load balancer. The only other reason to give it up is an unfinished upload that the instance would accept.
 */
export class ForwardedCall<T extends Instance> implements CallListener, DeadlineListener, InstanceHandler {
  readonly #call: ServerCall;
  readonly #forwarder: Forwarder<T>;
  readonly #balancer: Balancer<T>;
  readonly #deadline: CallDeadline;
  readonly #isIdempotent: boolean;
  /** The load balancer's choice for the latest attempt. */
  #choice: Choice<T> | undefined;
  /** The current attempt's exchange with its instance. */
  #exchange: InstanceExchange | undefined;
  /** Timer of the wait for an instance, or of the backoff before a retry. */
  #pauseTimer: NodeJS.Timeout | undefined;
  /** Leaves the load balancer's queue. Undefined if the call is not queued. */
  #leaveQueue: (() => BalancerRefusal | undefined) | undefined;
  /** Receives the response body, once there is a response. */
  #sink: BodySink | undefined;
  /** Finds the status at the end of a gRPC-Web or Connect body. */
  #statusReader: StatusReader | undefined;
  /** Whether the outcome follows the response body. */
  #awaitsStatus = false;
  /** Whether the end of the request has been reported to the forwarder. */
  #hasRequestEnded = false;
  /** Whether the response has status 101, after which both bodies carry another protocol. */
  #isTunnel = false;
  /** Backpressure: whether the instance accepts no more of the request body until `onWritable`. */
  #isBlocked = false;
  /** Backpressure: whether the response is paused until the caller has read what was written. */
  #isUnread = false;
  /** Ends the wait that `onCallerWait` has begun. */
  #stopWaiting: (() => void) | undefined;
  #isFinished = false;

  /** Starts the call's deadline. `start` sends the call. */
  constructor(call: ServerCall, forwarder: Forwarder<T>) {
    const { rules, upstream } = forwarder;
    this.#call = call;
    this.#forwarder = forwarder;
    this.#balancer = upstream.balancer;
    this.#deadline = new CallDeadline(call, rules, this);
    this.#isIdempotent = isIdempotent(call.method) || call.header('idempotency-key') !== undefined;
    call.body.keep(rules.replayBytesMax, rules.replayMemory);
    call.listener = this;
  }

  start(): void {
    this.onRequestData();
    if (this.#isFinished) return;
    const { stickTo, isStrict, isBestEffort } = this.#forwarder.rules;
    const isStream = canStream(this.#call.rpc) && this.#deadline.timeMs > STREAM_MIN_MS;
    const onChosen = isBestEffort ? undefined : (choice: Choice<T>): void => this.#attempt(choice);
    const nowMs = performance.now();
    const decision = this.#balancer.choose({ stickTo, isStrict, isStream, onChosen }, nowMs);
    if (decision.kind === 'chosen') return this.#attempt(decision);
    if (decision.kind === 'refused') return this.#refused(decision);
    this.#leaveQueue = decision.giveUp;
    if (decision.untilMs === Infinity) return;
    this.#pauseTimer = setTimeout(() => {
      const refusal = decision.giveUp();
      if (refusal !== undefined) this.#refused(refusal);
    }, decision.untilMs - nowMs);
  }

  onRequestData(): void {
    if (this.#isFinished) return;
    const { body } = this.#call;
    const bytes = this.#call.head.length ?? body.bytes;
    if (bytes > this.#forwarder.rules.bodyBytesMax && !this.#isTunnel)
      return this.#fail({ kind: 'body-too-large', status: 413, reason: 'the request body is too large' });
    if (body.isComplete && !this.#hasRequestEnded) {
      this.#hasRequestEnded = true;
      body.trailers &&= this.#forwarder.filterTrailers?.(body.trailers) ?? body.trailers;
      this.#forwarder.onRequestEnd?.(body.chunks);
    }
    this.#sendBody();
  }

  onWritable(): void {
    if (!this.#isBlocked) return;
    this.#isBlocked = false;
    this.#deadline.waitingSinceMs = undefined;
    this.#sendBody();
  }

  onCancel(): void {
    if (this.#isFinished) return;
    // An RPC client cancels its call when its deadline expires. That is a timeout, not a caller who left.
    const isLate = this.#call.rpc !== undefined && this.#deadline.isExpiring(performance.now());
    if (isLate) this.#call.status = 504;
    this.#end();
  }

  onQuiet(): void {
    if (!canStream(this.#call.rpc)) return;
    // A gRPC server sends a stream's headers only with its first message. Until then, a quiet stream would use up a slot
    // of the service's pending requests.
    this.#choice?.streaming(performance.now());
    this.#updateCallerWait();
  }

  onTimeout(): void {
    const { isCallers, timeMs } = this.#deadline;
    if (!isCallers) this.#choice?.timedOut(timeMs, performance.now());
    const kind = isCallers ? 'deadline' : 'timeout';
    const isUnknown = this.#choice !== undefined && !this.#isIdempotent;
    this.#fail({ kind, status: 504, reason: 'no response in time', result: 'timed-out', isUnknown });
  }

  onInterim({ status, fields }: ResponseHead): void {
    // `#send` responds to `Expect: 100-continue` itself, so the instance's status 100 would be a duplicate.
    if (status !== 100) this.#call.sendInterim(status, fields);
  }

  onHead(head: ResponseHead): void {
    const call = this.#call;
    const choice = this.#choice;
    if (choice === undefined) return;
    if (
      head.status === MISDIRECTED_STATUS &&
      isRefusedBy(choice.instance, fieldValue(head.fields, MISDIRECTED_FIELD))
    ) {
      this.#exchange?.abort();
      return this.onFailure('unreachable', MISDIRECTED_REASON);
    }
    const nowMs = performance.now();
    const isRpc = canStream(call.rpc) && head.status === 200;
    const code = isRpc ? grpcStatusIn(head.fields) : undefined;
    const status = code === undefined ? head.status : httpStatusOf(code);
    this.#awaitsStatus = isRpc && code === undefined;
    if (!this.#awaitsStatus) this.#report(status, nowMs);
    if (isGatewayError(status) && this.#retry(status)) return;
    call.status = status;
    call.grpcStatus = code;
    this.#isTunnel = status === 101;
    if (this.#isTunnel) call.body.reopen();
    if (this.#hasRequestEnded || this.#forwarder.onRequestEnd === undefined) call.body.release();
    if (!this.#forwarder.rules.isBestEffort) this.#deadline.responded();
    if (head.isEnd) this.#settle(undefined);
    // A body of unknown length may last for hours, and must not use up the service's limit of pending requests.
    else if (head.length === undefined) choice.streaming(nowMs);
    if (this.#awaitsStatus && call.rpc !== 'grpc') this.#statusReader = new StatusReader();
    this.#sink = this.#forwarder.onResponse(this.#forCaller(head), choice.instance);
    if (head.isEnd || call.isEnded) this.#end();
    else this.#updateCallerWait();
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    const sink = this.#sink;
    if (sink === undefined) return;
    this.#statusReader?.read(bytes);
    if (isEnd) this.#settle(this.#statusReader?.code);
    const isWritable = sink.sendBody(bytes, isEnd);
    if (isEnd) this.#end();
    else if (!isWritable) this.#waitForCaller(sink);
  }

  onTrailers(fields: Fields): void {
    if (this.#awaitsStatus) this.#settle(grpcStatusIn(fields) ?? this.#statusReader?.code);
    this.#sink?.sendTrailers(fields);
    this.#end();
  }

  onFailure(result: ExchangeFailure, reason: string): void {
    if (this.#isFinished) return;
    this.#exchange = undefined;
    const nowMs = performance.now();
    // Some gRPC servers reset a stream when the caller's deadline expires. That must not count against the instance.
    if (result === 'broken' && this.#deadline.isExpiring(nowMs)) return this.onTimeout();
    this.#choice?.recordResult(result, nowMs);
    if (this.#sink === undefined && this.#retry(result, reason)) return;
    const isUnknown = (result === 'broken' || result === 'malformed') && !this.#isIdempotent;
    this.#fail({ kind: 'no-response', status: 502, reason, result, isUnknown });
  }

  /**
   * Throws InvariantError unless the call is in a state that the class comment allows. Only tests call this method,
   * between events, so that no caller or instance can crash a process with it.
   *
   * @internal
   */
  checkInvariants(): void {
    const { body } = this.#call;
    const choice = this.#choice;
    const isSent = this.#exchange !== undefined;
    const hasResponse = this.#sink !== undefined;
    if (this.#leaveQueue !== undefined)
      assert(choice === undefined, 'a call leaves the queue with its first choice');
    if (isSent) assert(choice !== undefined, 'an exchange belongs to a choice');
    if (this.#isTunnel) assert(hasResponse, 'a tunnel begins with a response');
    if (this.#isUnread) assert(hasResponse, 'only a response can be unread');
    if (this.#awaitsStatus) {
      assert(hasResponse, 'an RPC status follows the response headers');
      assert(!this.#isTunnel, 'only an HTTP response has an RPC status');
    }
    if (this.#hasRequestEnded) assert(body.isComplete || this.#isTunnel, 'only a tunnel reopens a request');
    if (this.#isFinished) {
      assert(!isSent, 'a finished call has released its exchange');
      assert(choice?.isEnded !== false, 'a finished call has ended its choice');
      assert(body.isGone, 'a finished call has discarded its request body');
      assert(this.#stopWaiting === undefined, 'a finished call has ended its wait for the caller');
      return;
    }
    assert(choice?.isEnded !== true, 'a call keeps its choice until it finishes');
    if (hasResponse) assert(isSent, 'a response keeps its exchange until the call finishes');
    if (this.#awaitsStatus)
      assert(choice?.result === undefined, 'the result of an RPC attempt waits for its status');
    if (this.#isBlocked) {
      assert(isSent, 'only the current exchange blocks a request');
      assert(this.#deadline.waitingSinceMs !== undefined, 'a blocked request waits for its instance');
    }
    const isUploading = !body.isComplete && !this.#isBlocked;
    if (choice?.isClientAwaited === true)
      assert(this.#isUnread || isUploading, 'a call gives up its slot only while it waits for its caller');
    if (this.#isUnread) assert(choice?.isClientAwaited === true, 'an unread response gives up its slot');
  }

  #attempt(choice: Choice<T>): void {
    if (this.#pauseTimer !== undefined) clearTimeout(this.#pauseTimer);
    this.#leaveQueue = undefined;
    this.#choice = choice;
    this.#forwarder.onAttempt?.(choice.instance);
    if (choice.pauseMs === 0) this.#send(choice);
    else this.#pauseTimer = setTimeout(() => this.#send(choice), choice.pauseMs);
  }

  #send(choice: Choice<T>): void {
    const call = this.#call;
    const { version, method, scheme, length, isEnd, upgrade, isAwaitingContinue } = call.head;
    const { authority, path, fields, client, isLogin = false } = this.#forwarder.requestFor(choice.instance);
    const nowMs = performance.now();
    this.#deadline.addFields(fields, nowMs);
    const target = targetOf(choice.instance);
    if (target !== undefined) fields.push(TARGET_FIELD, target);
    // HTTP/1.1 adds `Host`, the framing of a body, and the two headers of an upgrade.
    const addedHeaders = 1 + (length !== undefined || !isEnd ? 1 : 0) + (upgrade === undefined ? 0 : 2);
    if (fields.length / 2 + addedHeaders > NODE_HEADERS_MAX) return this.#fail(TOO_MANY_HEADERS);
    const isRetry = choice.retries > 0;
    this.#exchange = this.#forwarder.upstream.send(
      choice.instance,
      // oxfmt-ignore
      {
        version, method, scheme, authority, path, fields, length, isEnd, upgrade, client, isLogin, isRetry,
        isAwaitingContinue: false, isIdempotent: this.#isIdempotent,
      },
      this,
    );
    if (isEnd) return;
    if (isAwaitingContinue && !isRetry) call.sendInterim(100, NO_FIELDS);
    if (isRetry) call.body.rewind();
    if (call.body.isComplete || call.body.bytes > 0) return this.#sendBody();
    // A short body arrives together with its headers, and should not count as waiting for the caller.
    process.nextTick(() => call.body.isComplete || this.#sendBody());
  }

  /**
   * Sends as much of the request body as the instance accepts. The timeout runs only while the call waits for the
   * instance, or a slow upload would count against that instance.
   */
  #sendBody(): void {
    const { body } = this.#call;
    const exchange = this.#exchange;
    if (exchange === undefined) return;
    if (!this.#isBlocked) this.#isBlocked = !body.sendTo(exchange);
    const nowMs = performance.now();
    if (body.isComplete) this.#choice?.bodyEnded(nowMs);
    else this.#choice?.bodyBegins(nowMs);
    if (body.isComplete || this.#isBlocked) this.#deadline.waitingSinceMs ??= nowMs;
    else this.#deadline.waitingSinceMs = undefined;
    this.#updateCallerWait();
  }

  /** Retries the call if that is safe. Returns whether it did. */
  #retry(result: Result, reason?: string): boolean {
    if (this.#choice === undefined || this.#forwarder.rules.isBestEffort) return false;
    const { method, body } = this.#call;
    const nowMs = performance.now();
    const leftMs = this.#deadline.leftMs(nowMs);
    const request = { method, hasIdempotencyKey: this.#isIdempotent, isBodyGone: body.isGone, leftMs };
    const next = this.#balancer.retry(this.#choice, request, nowMs);
    if (next.kind !== 'chosen') return false;
    this.#exchange?.abort();
    this.#exchange = undefined;
    this.#isBlocked = false;
    this.#deadline.waitingSinceMs ??= nowMs;
    this.#forwarder.onRetry?.(result, reason);
    this.#attempt(next);
    return true;
  }

  /** Reports a response to the load balancer, unless it only reflects the caller's own cancellation or deadline. */
  #report(status: number, nowMs: number): void {
    const isCallers = status === CALLER_LEFT || (status === 504 && this.#deadline.isExpiring(nowMs));
    if (!isCallers) this.#choice?.recordResult(status, nowMs);
  }

  /** Takes the status that ends an RPC response as the outcome. Clients of gRPC treat a missing one as an error. */
  #settle(grpcStatus: number | undefined): void {
    if (!this.#awaitsStatus) return;
    this.#awaitsStatus = false;
    const call = this.#call;
    call.grpcStatus = grpcStatus ?? (call.rpc === 'grpc' ? GRPC_UNKNOWN : undefined);
    call.status = httpStatusOf(call.grpcStatus ?? 0);
    this.#report(call.status, performance.now());
  }

  /** Drops the length if an HTTP/1.1 caller should get trailers, which require a chunked body (RFC 9112, section 7.1.2). */
  #forCaller(head: ResponseHead): ResponseHead {
    const call = this.#call;
    if (head.isEnd || call.head.version !== '1.1' || this.#exchange?.isHttp2 !== true) return head;
    return head.hasTrailers === true || call.header('te') !== undefined
      ? { ...head, length: undefined }
      : head;
  }

  /** Applies backpressure: pauses the instance until the caller has read what was written. */
  #waitForCaller(sink: BodySink): void {
    this.#exchange?.pause();
    if (this.#isUnread) return;
    this.#isUnread = true;
    this.#updateCallerWait();
    sink.onDrain ??= () => {
      this.#isUnread = false;
      this.#updateCallerWait();
      this.#exchange?.resume();
    };
  }

  /** Frees the call's slot at the service while it waits for its caller. A stream's open request is not such a wait. */
  #updateCallerWait(): void {
    const choice = this.#choice;
    const isUploading = !this.#call.body.isComplete && !this.#isBlocked && choice?.isStream === false;
    if (!this.#isFinished && (this.#isUnread || (isUploading && !this.#isTunnel))) {
      this.#stopWaiting ??= this.#forwarder.onCallerWait?.(this.#isUnread ? this.#call.link.waitingBytes : 0);
      choice?.clientAwaited(performance.now());
      return;
    }
    choice?.clientResumed();
    this.#stopWaiting?.();
    this.#stopWaiting = undefined;
  }

  #refused({ reason, retryAfterMs }: BalancerRefusal): void {
    const kind = reason === 'no-instance' || reason === 'too-many-streams' ? reason : 'too-busy';
    this.#fail({ kind, status: 503, reason, retryAfterMs });
  }

  /** Ends a call that gets no complete response, in a way that its caller cannot mistake for one. */
  #fail(failure: CallFailure): void {
    if (this.#isFinished) return;
    const call = this.#call;
    const { status, reason } = failure;
    this.#end();
    if (!call.hasHead || !this.#isTunnel) call.status = status;
    this.#forwarder.onFailure(failure);
    if (call.isEnded) return;
    if (call.rpc !== 'grpc' || call.head.version !== '2.0' || !this.#awaitsStatus) return call.abort(status);
    // Clients do not retry a call whose response has begun, so UNAVAILABLE is safe here.
    const fields = grpcStatusFields({ status, detail: reason, isUnknown: false });
    call.grpcStatus = grpcStatusIn(fields);
    call.sendTrailers(fields);
  }

  /** Releases the call's timers, exchange and body. A caller that has left is no failure of the instance. */
  #end(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#deadline.stop();
    if (this.#pauseTimer !== undefined) clearTimeout(this.#pauseTimer);
    this.#leaveQueue?.();
    this.#exchange?.abort();
    this.#exchange = undefined;
    this.#choice?.ended(performance.now());
    this.#updateCallerWait();
    this.#call.body.discard();
  }
}
