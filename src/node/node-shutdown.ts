import { performance } from 'node:perf_hooks';
import type { Replica } from '../core/replica/replica.ts';
import { isDiskSpaceLow } from '../core/replica/shared/input.ts';
import type { ReplicaReply } from '../core/replica/shared/output.ts';
import type { NodeId } from '../lib/base/flavor.ts';
import type { AuditTrail } from './audit/audit-trail.ts';
import type { ClientHub } from './clients/client-hub.ts';
import type { NodeLimits } from './config.ts';
import type { Core } from './core.ts';
import type { DiskSpace } from './disk/disk-space.ts';
import { closeStorages, type NodeStorages } from './disk/storages.ts';
import type { EventLog } from './event-log.ts';
import type { Listener } from './listener.ts';
import type { PeerGroup } from './peers/peer-group.ts';
import { failureOf, isReload, type StopReason } from './stop-reason.ts';

/** The node components that are closed on shutdown. */
export interface NodeShutdownDependencies {
  readonly self: NodeId;
  readonly limits: Pick<NodeLimits, 'drainMs' | 'stopStoreMs' | 'stopCloseMs'>;
  readonly log: EventLog;
  readonly storages: NodeStorages;
  readonly peers: PeerGroup;
  readonly hub: ClientHub;
  readonly audit: AuditTrail;
  readonly space: DiskSpace;
  /** Undefined until the cluster is formed. */
  readonly core: () => Core | undefined;
  readonly listener: () => Listener | undefined;
  readonly stopTicks: () => void;
}

/** Maximum attempts to transfer the leadership. Several may be needed, since a successor may be shutting down too. */
const HANDOVERS_MAX = 3;
const POLL_MS = 5;
/** Timeout for the final writes of a node that shuts down while its disk is full. */
const DISK_FULL_TIMEOUT_MS = 1_000;

/** Shuts a node down: on request (graceful shutdown), because the cluster removed it, or after a failure. */
export class NodeShutdown {
  readonly #stopped = Promise.withResolvers<StopReason>();
  readonly stopped: Promise<StopReason> = this.#stopped.promise;
  readonly #dependencies: NodeShutdownDependencies;
  #isLeaving = false;
  #reason: StopReason | undefined;
  /** Whether the final disk writes were abandoned after a timeout. A later failure of those writes is not reported. */
  #hasGivenUp = false;

  constructor(dependencies: NodeShutdownDependencies) {
    this.#dependencies = dependencies;
  }

  /** Whether the node is about to stop: it still serves, but should get no new traffic. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether the node has stopped serving. */
  get isStopped(): boolean {
    return this.#reason !== undefined;
  }

  /** Graceful shutdown: transfers the leadership, completes in-flight requests, and closes the node. */
  async stop(): Promise<void> {
    if (!this.#isLeaving && !this.isStopped) {
      this.#isLeaving = true;
      this.#dependencies.log.info('stopping');
      await this.#transferLeadership();
      await this.#drain({ kind: 'asked' });
    }
    await this.stopped;
  }

  /** Stops the node immediately after a fatal error. */
  fail(reason: Extract<StopReason, { kind: 'failed' }>): void {
    if (this.#reason?.kind === 'failed' || this.#hasGivenUp) return;
    const isFirst = !this.isStopped;
    this.#reason = reason;
    const { log } = this.#dependencies;
    if (isReload(reason)) log.warn('reloading', { message: reason.message });
    else log.error('node failed', { code: reason.code, message: reason.message });
    this.#dependencies.core()?.loop.stop();
    if (isFirst) void this.#close(reason);
  }

  /** Stops a node that the cluster has removed. A marker in the node's directory prevents the node from starting again. */
  async leave(message: string): Promise<void> {
    if (this.isStopped || this.#isLeaving) return;
    this.#isLeaving = true;
    try {
      await this.#dependencies.peers.leave();
    } catch (error) {
      return this.fail(failureOf(error));
    }
    if (this.isStopped) return;
    this.#dependencies.log.error('removed', { message });
    // Close without draining: a removed node no longer learns who the leader is, so its clients must use another node.
    const reason: StopReason = { kind: 'failed', code: 'MEMBER_REMOVED', message };
    this.#reason = reason;
    await this.#close(reason);
  }

  /**
   * Leadership transfer: hands over if this node is the leader, so that clients need not wait for an election (Raft
   * thesis, section 3.10). Gives up when no other voter is connected, for example when all nodes stop at the same time.
   */
  async #transferLeadership(): Promise<void> {
    const replica = this.#dependencies.core()?.replica;
    if (replica === undefined) return;
    const { self, hub, log } = this.#dependencies;
    for (let attempt = 0; attempt < HANDOVERS_MAX; attempt++) {
      if (replica.leader !== self || !this.#hasSuccessor(replica)) return;
      const transfer: { reply?: ReplicaReply } = {};
      void hub.requests
        .ask((caller) => ({ kind: 'transfer', caller, to: undefined, isForced: true }))
        .then((reply) => (transfer.reply = reply));
      while (transfer.reply === undefined && !this.isStopped && this.#hasSuccessor(replica)) await pause();
      const { reply } = transfer;
      if (reply?.kind === 'result') log.info('handed over', { leader: Number(reply.result) });
      else log.warn('not handed over', { reason: reply?.message ?? 'no other voter is available' });
    }
  }

  #hasSuccessor(replica: Replica): boolean {
    const { up } = this.#dependencies.peers;
    return replica.configuration.voters.some((id) => up.includes(id));
  }

  /** Stops accepting connections and requests, and waits at most `drainMs` for in-flight requests. */
  async #drain(reason: StopReason): Promise<void> {
    if (this.isStopped) return;
    this.#reason = reason;
    const { hub, limits, listener } = this.#dependencies;
    listener()?.close();
    const untilMs = performance.now() + limits.drainMs;
    while (hub.requests.size > 0 && performance.now() < untilMs && this.#reason === reason) await pause();
    await this.#close(reason);
  }

  async #close(reason: StopReason): Promise<void> {
    const { stopTicks, space, hub, peers, storages, audit, log } = this.#dependencies;
    const core = this.#dependencies.core();
    stopTicks();
    space.stop();
    core?.loop.stop();
    hub.close('SHUTTING_DOWN', 'this node is shutting down');
    peers.close();
    this.#dependencies.listener()?.close();
    const audited = audit.close();
    try {
      const storesAll = reason.kind === 'asked' && !isDiskSpaceLow(space.level);
      if (core !== undefined) await this.#store(core, storesAll);
    } catch (error) {
      this.fail(failureOf(error));
    }
    const { stopCloseMs } = this.#dependencies.limits;
    const closing = Promise.all([closeStorages(storages, log), audited]);
    const isClosed = await finishesWithin(closing, () => stopCloseMs);
    const final = isClosed ? (this.#reason ?? reason) : stuck(stopCloseMs);
    log.info('stopped', final.kind === 'asked' ? {} : { code: final.code });
    this.#stopped.resolve(final);
  }

  /**
   * Completes the final writes, unless the disk is full or too slow.
   *
   * @param storesAll - also persists the whole state, so that the next start need not read and replay a long log
   */
  async #store({ disk, replica }: Core, storesAll: boolean): Promise<void> {
    const { log, storages, limits } = this.#dependencies;
    const isFull = (): boolean => storages.log.diskLevel === 'full' || storages.state.isFull;
    const settled = storesAll ? disk.finish(replica) : disk.settle();
    if (await finishesWithin(settled, () => (isFull() ? DISK_FULL_TIMEOUT_MS : limits.stopStoreMs))) return;
    this.#hasGivenUp = true;
    log.warn('not all stored', { reason: isFull() ? 'the disk is full' : 'the disk is slow' });
  }
}

function stuck(ms: number): StopReason {
  const message = `the disk did not respond for ${ms} ms`;
  return { kind: 'failed', code: 'DISK_FAILED', message, isStuck: true };
}

/** Waits for `promise`, and returns whether it resolved within `limitMs()`. That timeout may change meanwhile. */
async function finishesWithin(promise: Promise<unknown>, limitMs: () => number): Promise<boolean> {
  const sinceMs = performance.now();
  const ended = promise.then(() => true);
  for (let isFinished = false; !isFinished; isFinished = performance.now() - sinceMs > limitMs()) {
    if (await Promise.race([ended, pause()])) return true;
  }
  return false;
}

function pause(): Promise<undefined> {
  return new Promise((resolve) => setTimeout(resolve, POLL_MS, undefined));
}
