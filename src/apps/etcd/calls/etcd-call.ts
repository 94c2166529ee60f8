import type { LoggedIn, LoginRequest } from '../../../client/access/login.ts';
import type { Client } from '../../../client/client.ts';
import type { NodeStatus } from '../../../client/cluster/cluster-state.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { Draft, Message, MessageName } from '../messages/messages.ts';

/** How a caller has authenticated. */
export interface CallerCredentials {
  /** The caller's token; empty if it presents none. */
  readonly token: string;
  /** The user that the caller's client certificate names, if that counts and there is no token. */
  readonly user?: string | undefined;
  /** See `Vouching`. */
  readonly isVouchedFor: boolean;
}

export interface PageRequest {
  readonly timeoutMs: number;
  /** The caller whose permissions apply. Defaults to the server's own. */
  readonly as?: CallerCredentials;
}

/** The Kvorum node that this etcd server runs alongside, and that node's cluster. */
export interface ServedNode {
  /** Client with the server's own permissions, used for requests that callers may make without any permission. */
  readonly client: Client;
  /** Last known status of the node. */
  readonly status: NodeStatus | undefined;
  /** The current leader; undefined if there is none. */
  readonly leader: NodeId | undefined;
  /** Refreshes the status. Never rejects. */
  refresh(): Promise<void>;
  /** The URL at which clients reach this server, and its node; undefined until both are known. */
  readonly advertised: { readonly node: NodeId; readonly url: string } | undefined;
  /** Whether client certificates authenticate users. */
  readonly hasClientCertAuth: boolean;
  /**
   * Fetches the current status of the node itself, never that of another node.
   *
   * @throws EtcdError if the node does not respond in time
   */
  readOwnStatus(timeoutMs: number): Promise<NodeStatus>;
  /**
   * Fetches an HTTP page of any node, such as `/metrics`.
   *
   * @throws StoreError, or EtcdError if this server cannot do so
   */
  readonly readPage: (endpoint: string, path: string, request: PageRequest) => Promise<string>;
  /** Reports something that an operator should read. */
  readonly note: (message: string) => void;
  /** Returns whether the node itself responded to the last poll, and knew a leader. */
  isServing(): boolean;
  /** Calls `listener` after each poll of the status. Returns a function that unsubscribes. */
  onPoll(listener: () => void): () => void;
  /**
   * Logs a user in.
   *
   * @throws StoreError DENIED if the name or the password is wrong
   */
  readonly logIn: (request: LoginRequest) => Promise<Pick<LoggedIn, 'token'>>;
}

/** Everything that a call needs besides its request message. */
export interface CallContext {
  /** Client with the caller's permissions. */
  readonly client: Client;
  readonly node: ServedNode;
  /** The caller's credentials, after the latest renewal of its token. */
  readonly credentials: CallerCredentials;
  /** The caller's IP address. */
  readonly address: string;
  /** Whether the caller presented a token, or a certificate that names a user. */
  readonly hasToken: boolean;
  /** Remaining time in ms for a unary call. Requests to the cluster are retried until it runs out. */
  readonly timeoutMs: number;
  /** Aborted when the caller disconnects or cancels the call, or when its deadline passes. */
  readonly signal: AbortSignal;
  /**
   * Builds the header of a response.
   *
   * @param revision - store revision that the response reflects; defaults to the latest one that this process has seen
   */
  readonly header: (revision?: number) => Message<'ResponseHeader'>;
}

interface CallName {
  /** Service and method, such as `etcdserverpb.KV/Range`. */
  readonly name: string;
  /** Path in the JSON gateway, such as `/v3/kv/range`; empty if the call is available only as gRPC. */
  readonly path: string;
}

/** A unary RPC: one request, one response. */
export interface UnaryCall<Request extends MessageName, Response extends MessageName> extends CallName {
  readonly kind: 'unary';
  readonly request: Request;
  readonly response: Response;
  /** Set if the call waits for other clients, as a lock does. Such a call may block for as long as the caller allows. */
  readonly mayWait?: true;
  /** @throws EtcdError, or a StoreError, which the server translates to the equivalent etcd error */
  handle(request: Message<Request>, context: CallContext): Promise<Draft<Response>>;
}

/** A streaming RPC: a stream of responses, and often a stream of requests too. */
export interface StreamCall<Request extends MessageName, Response extends MessageName> extends CallName {
  readonly kind: 'stream';
  readonly request: Request;
  readonly response: Response;
  /**
   * Settles when the call is complete. `requests` ends after the caller's last request.
   *
   * @param send - resolves when another response may be sent. Awaiting it applies backpressure, so a slow caller costs
   *   no extra memory
   */
  handle(
    requests: AsyncIterable<Message<Request>>,
    send: (response: Draft<Response>) => Promise<void>,
    context: CallContext,
  ): Promise<void>;
}

/** An RPC that Kvorum does not support. */
export interface RefusedCall extends CallName {
  readonly kind: 'refused';
  /** What to do instead, such as a Kvorum command. */
  readonly instead: string;
}

/** An RPC of any kind, with its message types erased. Declare RPCs with `unary`, `stream` or `refused` instead. */
export type EtcdCall =
  | UnaryCall<MessageName, MessageName>
  | StreamCall<MessageName, MessageName>
  | RefusedCall;

/** Declares a unary RPC. The compiler infers the message types from their names. */
export function unary<Request extends MessageName, Response extends MessageName>(
  call: Omit<UnaryCall<Request, Response>, 'kind'>,
): EtcdCall {
  return { kind: 'unary', ...call } as unknown as EtcdCall;
}

/** Declares a streaming RPC. */
export function stream<Request extends MessageName, Response extends MessageName>(
  call: Omit<StreamCall<Request, Response>, 'kind'>,
): EtcdCall {
  return { kind: 'stream', ...call } as unknown as EtcdCall;
}

/** Declares an unsupported RPC. */
export function refused(call: Omit<RefusedCall, 'kind'>): EtcdCall {
  return { kind: 'refused', ...call };
}
