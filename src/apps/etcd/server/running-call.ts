import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Client } from '../../../client/client.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { CallContext, CallerCredentials } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import { etcdErrorOf } from '../calls/store-errors.ts';
import type { EtcdCaller } from './callers.ts';
import type { NodeView } from './node-view.ts';

/** Metadata that a caller sends with a call. */
export interface CallMetadata {
  /** Token that identifies the caller; empty if it presents none. */
  readonly token: string;
  /** Timeout of the call in ms; undefined if the caller sets none. */
  readonly timeoutMs: number | undefined;
  /** Whether the call must be rejected while the cluster has no leader. */
  readonly wantsLeader: boolean;
  /** The connection, whose client certificate may identify the caller. */
  readonly socket: Socket;
  /** Those of `PROXY_HEADERS` that the call has. */
  readonly headers: Readonly<Record<string, string>>;
}

/** The transport that sends a call's response. */
export interface CallOwner {
  /** Called once if the call must fail before its handler has settled. */
  refuse(error: EtcdError): void;
}

/** A call in flight, as its handler sees it. */
export class RunningCall implements CallContext {
  readonly caller: EtcdCaller;
  readonly node: NodeView;
  readonly metadata: CallMetadata;
  /** Deadline on the `performance.now()` clock. It is Infinity for most streams. */
  readonly deadlineMs: number;
  /** Timeout in ms for each request to the store. */
  readonly #stepMs: number;
  readonly #owner: CallOwner;
  #controller: AbortController | undefined;
  #isEnded = false;

  constructor(
    caller: EtcdCaller,
    node: NodeView,
    metadata: CallMetadata,
    owner: CallOwner,
    { deadlineMs, stepMs }: { readonly deadlineMs: number; readonly stepMs: number },
  ) {
    this.caller = caller;
    this.node = node;
    this.metadata = metadata;
    this.deadlineMs = deadlineMs;
    this.#stepMs = stepMs;
    this.#owner = owner;
  }

  get client(): Client {
    return this.caller.client;
  }

  get credentials(): CallerCredentials {
    return { token: this.caller.login.token, user: this.caller.user, isVouchedFor: this.caller.isVouchedFor };
  }

  get address(): string {
    return this.metadata.socket.remoteAddress ?? '';
  }

  get header(): CallContext['header'] {
    return this.node.header;
  }

  get hasToken(): boolean {
    return this.caller.token !== '' || this.caller.user !== undefined;
  }

  get timeoutMs(): number {
    return Math.max(1, Math.min(this.#stepMs, this.deadlineMs - performance.now()));
  }

  /**
   * The call's abort signal. It is created lazily, because most calls never use it and it adds half the cost of a short
   * call.
   */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#isEnded) this.#controller.abort();
    }
    return this.#controller.signal;
  }

  /** Returns the error for a timeout: `deadline-exceeded` if the caller set a deadline, otherwise `unavailable`. */
  timeoutError(): EtcdError {
    return this.metadata.timeoutMs === undefined
      ? new EtcdError('unavailable', 'request timed out')
      : new EtcdError('deadline-exceeded', 'context deadline exceeded', { prefix: '' });
  }

  /** Translates a handler's error to an etcd error. Returns undefined if it is a bug. */
  explain(error: unknown): EtcdError | undefined {
    if (error instanceof StoreError && error.code === 'TIMEOUT' && this.deadlineMs - performance.now() < 1)
      return this.timeoutError();
    return etcdErrorOf(error, this.hasToken);
  }

  /** Whether the caller has stopped waiting for the handler. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Fails the call before its handler has settled. */
  end(error: EtcdError): void {
    if (this.#isEnded) return;
    this.abort();
    this.#owner.refuse(error);
  }

  /** Signals to the handler that its caller is no longer waiting. */
  abort(): void {
    this.#isEnded = true;
    this.#controller?.abort();
  }
}
