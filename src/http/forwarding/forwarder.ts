import type { Balancer } from '../balancing/balancer.ts';
import type { Instance } from '../balancing/instance.ts';
import type { Result } from '../balancing/result.ts';
import type { Fields, ResponseHead } from '../message.ts';
import type { Timeouts } from './call-deadline.ts';
import type {
  InstanceExchange,
  InstanceHandler,
  InstanceRequest,
  RequestClient,
} from './instance-exchange.ts';
import type { ReplayMemory } from './request-body.ts';
import type { BodySink } from './server-call.ts';

/** The instances of a service. */
export interface CallUpstream<T extends Instance> {
  readonly balancer: Balancer<T>;
  send(instance: T, request: InstanceRequest, handler: InstanceHandler): InstanceExchange;
}

/** Limits and preferences of one call. */
export interface CallRules extends Timeouts {
  /** Maximum size of the request body in bytes. */
  readonly bodyBytesMax: number;
  /** Maximum bytes of the request body that are kept for a retry. */
  readonly replayBytesMax: number;
  readonly replayMemory?: ReplayMemory | undefined;
  /** Id of the instance that served this client before. */
  readonly stickTo?: string | undefined;
  /** Whether the client stays with that instance while it is draining. */
  readonly isStrict?: boolean;
  /** Whether nobody waits for the call: it is neither queued nor retried, and its timeout covers the whole response. */
  readonly isBestEffort?: boolean;
}

/** What a forwarder decides about the request of one attempt. */
export interface OutgoingRequest {
  readonly authority: string;
  readonly path: string;
  /** A new list without `DEADLINE_FIELDS` and `TARGET_FIELD`, to which the core adds them. */
  readonly fields: string[];
  readonly client?: RequestClient;
  /** Whether the request may authenticate its whole connection (NTLM, Negotiate). */
  readonly isLogin?: boolean;
}

/** Why a call gets no complete response from an instance. */
export interface CallFailure {
  /** `timeout` is the configured one, and `deadline` the caller's own. */
  readonly kind:
    | 'no-instance'
    | 'too-busy'
    | 'too-many-streams'
    | 'no-response'
    | 'timeout'
    | 'deadline'
    | 'headers-too-large'
    | 'body-too-large';
  readonly status: number;
  readonly reason: string;
  /** Result of the last attempt. */
  readonly result?: Result;
  /** Whether an instance may have processed a request that is not idempotent. */
  readonly isUnknown?: boolean;
  /** Time in ms after which a new call may succeed. */
  readonly retryAfterMs?: number;
}

/** What a user of `ForwardedCall` supplies for one call. */
export interface Forwarder<T extends Instance> {
  readonly upstream: CallUpstream<T>;
  readonly rules: CallRules;
  requestFor(instance: T): OutgoingRequest;
  /** Sends the response headers to the caller, and returns where the body goes. It may send another response instead. */
  onResponse(head: ResponseHead, instance: T): BodySink;
  /** Must send an error response, unless the call has its headers already. In that case the core ends the response. */
  onFailure(failure: CallFailure): void;
  /** Returns the request trailers to forward. By default, all are. */
  filterTrailers?(fields: Fields): Fields;
  onAttempt?(instance: T): void;
  /** Called with the result of an attempt that another one follows. */
  onRetry?(result: Result, reason: string | undefined): void;
  /** Called once the whole request has arrived. `body` is undefined if it was too long to keep. */
  readonly onRequestEnd?: ((body: readonly Uint8Array[] | undefined) => void) | undefined;
  /** Called when the call starts to wait for its caller to send or read. Returns what to call when the wait is over. */
  onCallerWait?(unreadBytes: number): () => void;
}
