import { setImmediate } from 'node:timers/promises';
import { closedError } from '../../client/calls/call-outcome.ts';
import { type AdminRequest, builtBody, type Reply } from '../../client/calls/call.ts';
import type { Shape } from '../../client/calls/event-batch.ts';
import { ProcessKeepAlive, NO_KEEP_ALIVE } from '../../client/calls/process-keep-alive.ts';
import { sendFenced } from '../../client/calls/send-fenced.ts';
import { traceStoreCall } from '../../client/calls/trace-store-call.ts';
import { Watches, type WatchOptions } from '../../client/calls/watches.ts';
import type { ClusterChannel, Renewal, ScheduleClock } from '../../client/cluster-channel.ts';
import type { StatusProbe } from '../../client/connections/status-probe.ts';
import { unencodableError } from '../../client/connections/unencodable-error.ts';
import { exactBackoffMs } from '../../client/jobs/job-failure.ts';
import {
  type CallOptions,
  clientSettings,
  type ReadOptions,
  resolveReadOptions,
  type WriteOptions,
} from '../../client/options.ts';
import type { Watch } from '../../client/watch.ts';
import type { SessionStamp } from '../../core/machine/framework/command.ts';
import type { AnyMachine, Parsed } from '../../core/machine/framework/machine.ts';
import type { UnknownMachine } from '../../core/machine/root/root.ts';
import type { CallerId, Input } from '../../core/replica/shared/input.ts';
import type { WatchOutput } from '../../core/replica/shared/output.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { WatchTarget } from '../../lib/base/key-selection.ts';
import { rejectLater } from '../../lib/process/retry.ts';
import type { MembersFrame } from '../../wire/admin-frames.ts';
import type { RequestId } from '../../wire/client-frames.ts';
import type { ClientFrame } from '../../wire/frames.ts';
import {
  MEMORY_ADDRESS,
  MemoryCluster,
  type MemoryClusterOptions,
  type MemoryConnection,
  type MemoryReply,
  copyViaCodec,
  resultOf,
} from './memory-cluster.ts';

/** Session TTL in ms, set to the maximum allowed. The channel opens a new session when the old one expires. */
const SESSION_TTL_MS = 3_600_000;

/** Channel to a cluster in the same process. Calls are validated, applied and copied just as they are over a network. */
export class MemoryChannel implements ClusterChannel, MemoryConnection {
  readonly endpoints: readonly string[] = [MEMORY_ADDRESS];
  readonly replaced: Promise<StoreError> = new Promise(() => undefined);
  readonly cluster: MemoryCluster;
  readonly clock: ScheduleClock;
  /** No prefetching and no jitter, so that tests are repeatable. Jobs that fail on purpose then cause no warning. */
  readonly workDefaults: NonNullable<ClusterChannel['workDefaults']> = {
    prefetch: 0,
    retryMs: exactBackoffMs,
  };
  readonly #watches: Watches;
  readonly #onClose = new Set<() => void>();
  readonly #holds = new ProcessKeepAlive();
  /** Whether this is the store's own client, which ends the cluster when it closes, and whose leases `advance` expires. */
  readonly #ownsCluster: boolean;
  readonly #renewals = new Set<Renewal>();
  /** The IDs of this client's subscriptions. */
  readonly #subscriptions = new Set<RequestId>();
  /** While the client is paused: what it would have sent or received, in order. */
  #deferred: (() => void)[] | undefined;
  #session: Promise<number> | undefined;
  #sequence = 0;
  #isClosed = false;

  /** @param cluster - an existing cluster to connect to, or the options of a new one */
  constructor(cluster: MemoryCluster | MemoryClusterOptions) {
    this.#ownsCluster = !(cluster instanceof MemoryCluster);
    this.cluster = cluster instanceof MemoryCluster ? cluster : new MemoryCluster(cluster);
    this.cluster.clients.add(this);
    this.clock = this.cluster.clock;
    const node = { send: (frame: ClientFrame) => this.#whenRunning(() => this.#handleFrame(frame)) };
    this.#watches = new Watches(
      clientSettings({ endpoints: MEMORY_ADDRESS }),
      {
        leader: node,
        current: node,
        open: () => undefined,
        markUnavailable: () => undefined,
        hold: () => this.hold(),
      },
      () => ++this.cluster.requests,
      () => Promise.resolve(this.cluster.status.revision),
    );
  }

  get renewals(): Iterable<Renewal> {
    return this.#ownsCluster || this.#deferred !== undefined ? [] : this.#renewals;
  }

  async command<T>(
    machine: string,
    make: () => unknown,
    options: WriteOptions,
    shape: (reply: Reply) => T,
  ): Promise<T> {
    if (options.fence !== undefined) return sendFenced(this, machine, make, options, shape);
    if (this.#isInterrupted(options)) return this.#interrupt(options);
    return traceStoreCall(machine, make, shape, async (tracedMake, tracedShape) => {
      const sent = asSent(builtBody(tracedMake()));
      const body = wellFormed(this.cluster.root.parseCommand(machine, sent));
      return tracedShape(await this.#apply(machine, body, options));
    });
  }

  async query<T>(
    machine: string,
    make: () => unknown,
    options: ReadOptions,
    shape: (reply: Reply) => T,
  ): Promise<T> {
    if (this.#isInterrupted(options)) return this.#interrupt(options);
    const { consistency, maxStaleMs } = resolveReadOptions(options);
    return traceStoreCall(machine, make, shape, async (tracedMake, tracedShape) => {
      const body = wellFormed(this.cluster.root.parseQuery(machine, asSent(tracedMake())));
      const reply = await this.#request(options, (caller) => ({
        kind: 'query',
        caller,
        machine,
        body,
        consistency,
        maxStaleMs,
        by: 'internal',
      }));
      return tracedShape(resultOf(reply));
    });
  }

  adminChange<T>(request: AdminRequest): Promise<T> {
    const message = `an in-memory store has one member, and does not support ${request.kind}`;
    return Promise.reject(new StoreError('CHANGE_INVALID', message, { outcome: 'not-applied' }));
  }

  async adminQuery<T>(_: AdminRequest, options: ReadOptions, shape: (reply: Reply) => T): Promise<T> {
    if (this.#isInterrupted(options)) return this.#interrupt(options);
    const member = { id: 1, address: MEMORY_ADDRESS, incarnation: 'memory', role: 'voter' } as const;
    const result: MembersFrame = {
      kind: 'members',
      request: 0,
      nodeId: 1,
      term: this.cluster.status.term,
      leader: 1,
      settled: true,
      members: [{ ...member, progress: undefined }],
    };
    return shape({ result, revision: 0, index: 0 });
  }

  watch<Event>(target: WatchTarget, options: WatchOptions, shape: Shape<Event>): Watch<Event> {
    return this.#watches.open(asSent(target), options, shape);
  }

  /** See `MemoryStore.upgrade`. */
  async upgrade(machines: readonly AnyMachine[]): Promise<void> {
    if (this.#isClosed) return this.#interrupt({});
    // Lets the calls that were already made reach the old modules.
    await setImmediate();
    this.cluster.restart(machines);
    this.cluster.finishMigrations();
  }

  async ready(options: CallOptions): Promise<void> {
    if (this.#isInterrupted(options)) return this.#interrupt(options);
  }

  async probe(_: string, options: CallOptions): Promise<StatusProbe> {
    if (this.#isInterrupted(options)) return this.#interrupt(options);
    const { id, timerFailures, ...status } = this.cluster.status;
    const alarms = timerFailures.map(
      (message) => ({ code: 'MACHINE_FAILED', kind: 'machine-failed', message }) as const,
    );
    const node = { version: 'memory', clusterId: 'memory', pid: process.pid, connections: 0, alarms };
    const uptimeMs = Math.round(process.uptime() * 1_000);
    return {
      status: { ...status, ...node, nodeId: id, uptimeMs },
      members: [{ id, address: MEMORY_ADDRESS }],
      otherAddresses: [],
    };
  }

  onClose(action: () => void): () => void {
    this.#onClose.add(action);
    return () => this.#onClose.delete(action);
  }

  /**
   * Keeps the process alive until the returned function is called. Does nothing in virtual time, which never advances
   * automatically, so the process would hang.
   */
  hold(): () => void {
    return this.cluster.time === 'real' ? this.#holds.add() : NO_KEEP_ALIVE;
  }

  unref(): void {
    this.#holds.end();
  }

  addRenewal(renewal: Renewal): () => void {
    this.#renewals.add(renewal);
    return () => this.#renewals.delete(renewal);
  }

  /** See `MemoryClient.pause`. */
  pause(): void {
    if (!this.#isClosed) this.#deferred ??= [];
  }

  /** See `MemoryClient.resume`. */
  resume(): void {
    const deferred = this.#deferred;
    if (deferred === undefined) return;
    // What the client does about an expiry stays behind its earlier calls.
    for (const renewal of this.#renewals) if (this.cluster.hasExpired(renewal)) renewal.onExpired();
    this.#deferred = undefined;
    for (const action of deferred) action();
  }

  /** Disconnects at once. The cluster hears nothing more from this client. */
  crash(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.cluster.clients.delete(this);
    this.#renewals.clear();
    this.#holds.end();
    for (const action of this.#onClose) action();
    this.#watches.close();
    this.resume();
    if (this.#ownsCluster) this.cluster.stop();
  }

  async close(): Promise<void> {
    this.crash();
  }

  onRestart(): void {
    this.#whenRunning(() => {
      this.#subscriptions.clear();
      this.#watches.onSwitch();
    });
  }

  onWatch(output: WatchOutput): void {
    const requests = output.kind === 'events' ? output.watches : [output.watch];
    if (!requests.some((request) => this.#subscriptions.has(request))) return;
    // The events are copied now, since the node may reuse their memory.
    const own = output.kind === 'events' ? { ...output, events: copyViaCodec(output.events) } : output;
    this.#whenRunning(() => this.#deliver(own));
  }

  #whenRunning(action: () => void): void {
    if (this.#deferred === undefined) action();
    else this.#deferred.push(action);
  }

  /** Sends a request. A paused client neither sends it nor sees its reply. */
  #request(options: CallOptions, make: (caller: CallerId) => Input): Promise<MemoryReply> {
    if (this.#ownsCluster) return this.cluster.request(make);
    return new Promise((resolve) =>
      this.#whenRunning(() => {
        if (this.#isInterrupted(options)) return resolve(this.#interrupt(options));
        const reply = this.cluster.request(make);
        const onSettled = (): void => this.#whenRunning(() => resolve(reply));
        reply.then(onSettled, onSettled);
      }),
    );
  }

  #isInterrupted(options: CallOptions): boolean {
    return this.#isClosed || options.signal?.aborted === true;
  }

  #interrupt({ signal }: CallOptions): Promise<never> {
    const outcome = 'not-applied';
    if (this.#isClosed) return rejectLater(closedError());
    return rejectLater(new StoreError('ABORTED', 'the call was aborted', { outcome, cause: signal?.reason }));
  }

  /** Applies a command, opening a new session if the current one has expired. */
  async #apply(machine: string, body: unknown, options: CallOptions): Promise<Reply> {
    this.#session ??= this.#openSession();
    const session = this.#session;
    const id = await session;
    const sequence = ++this.#sequence;
    const stamp: SessionStamp = { id, sequence, ackedBelow: sequence };
    const reply = await this.#request(options, (caller) => ({
      kind: 'command',
      caller,
      command: { machine, session: stamp, body },
      by: 'internal',
    }));
    if (reply.kind !== 'error' || reply.code !== 'SESSION_EXPIRED') return resultOf(reply);
    if (this.#session === session) this.#session = undefined;
    return this.#apply(machine, body, options);
  }

  async #openSession(): Promise<number> {
    const body = { kind: 'open', ttlMs: SESSION_TTL_MS };
    const command = { machine: 'sessions', session: undefined, body };
    const reply = await this.cluster.request((caller) => ({
      kind: 'command',
      caller,
      command,
      by: 'internal',
    }));
    return (resultOf(reply).result as { readonly id: number }).id;
  }

  #handleFrame(frame: ClientFrame): void {
    if (frame.kind === 'unwatch' && this.#subscriptions.delete(frame.request))
      this.cluster.submit({ kind: 'unwatch', watch: frame.request });
    if (frame.kind !== 'watch' || this.#isClosed) return;
    const { kind, request, fromRevision, ...selection } = frame;
    if (this.cluster.root.machines.includes(frame.machine)) {
      this.#subscriptions.add(request);
      return this.cluster.submit({ kind, watch: request, selection, fromRevision, by: 'internal' });
    }
    const message = `no state machine ${JSON.stringify(frame.machine)} runs here`;
    queueMicrotask(() => this.#watches.onEnded(request, 'UNKNOWN_MACHINE', message));
  }

  #deliver(output: WatchOutput): void {
    switch (output.kind) {
      case 'started':
        return this.#watches.onStarted({
          kind: 'watch-started',
          request: output.watch,
          fromRevision: output.fromRevision,
        });
      case 'ended':
        this.#subscriptions.delete(output.watch);
        return this.#watches.onEnded(output.watch, output.code, output.message, output);
      case 'events': {
        const { watches, after, revision, events } = output;
        const requests: readonly RequestId[] = watches;
        return this.#watches.onEvents({
          kind: 'watch-events',
          requests,
          after,
          revision,
          events,
        });
      }
    }
  }
}

/** @throws StoreError if a node would reject the request */
function wellFormed(parsed: Parsed<unknown> | UnknownMachine): unknown {
  if (parsed.kind === 'parsed') return parsed.value;
  const code = parsed.kind === 'malformed' ? parsed.code : 'UNKNOWN_MACHINE';
  throw new StoreError(code, parsed.message, { outcome: 'not-applied' });
}

/** Returns a request as a node would receive it, or throws the error of a real connection. */
function asSent<Request>(request: Request): Request {
  try {
    return copyViaCodec(request);
  } catch (error) {
    throw unencodableError(error);
  }
}
