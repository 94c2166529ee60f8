import { performance } from 'node:perf_hooks';
import type { ClientHub } from './clients/client-hub.ts';
import type { NodeConfig } from './config.ts';
import type { Core } from './core.ts';
import type { EventLog } from './event-log.ts';
import { StatusMonitor } from './node-status.ts';
import type { NodeView } from './node-view.ts';
import type { Readiness } from './readiness.ts';
import { describeSlowness } from './slow-alarm.ts';

export interface TickerDependencies {
  readonly config: NodeConfig;
  readonly log: EventLog;
  readonly view: NodeView;
  readonly hub: ClientHub;
  readonly readiness: Readiness;
  /** Sends the clients the members, the leader, and whether this node is slow. */
  readonly announce: () => void;
}

/** Drives the periodic work of a node's components on each tick. */
export class Ticker {
  readonly #dependencies: TickerDependencies;
  readonly #monitor: StatusMonitor;
  #timer: NodeJS.Timeout | undefined;
  #tickedMs = 0;
  /** Total idle time of the event loop at the last tick. */
  #idleMs = 0;
  /** Total CPU time of the process at the last tick. */
  #cpuMs = 0;

  constructor(dependencies: TickerDependencies) {
    this.#dependencies = dependencies;
    this.#monitor = new StatusMonitor(dependencies.log, 2 * dependencies.config.electionTicksMax);
  }

  start(): void {
    this.#timer = setInterval(() => this.#tick(), this.#dependencies.config.tickMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Handles one tick. A stall produces only one tick, since a late timer does not catch up on missed intervals. */
  #tick(): void {
    const { config, view, hub, readiness } = this.#dependencies;
    this.#tickedMs = performance.now();
    hub.tick(this.#tickedMs);
    const { core } = view;
    if (core === undefined) return;
    const idleMs = performance.nodeTiming.idleTime;
    core.loop.push({
      kind: 'tick',
      idleTicks: Math.min(1, (idleMs - this.#idleMs) / config.tickMs),
      hasStateBacklog: core.disk.stateWrites > 1,
    });
    this.#idleMs = idleMs;
    const status = core.replica.raftStatus();
    this.#monitor.tick(status, core.replica.stateShare, core.replica.snapshotRefusal);
    readiness.tick(status);
    this.#detectSlowness(core);
    if (this.#monitor.leaderless) hub.endWatches('NO_LEADER', 'this node has no leader: try another one');
  }

  #detectSlowness({ detector }: Core): void {
    const { log, hub } = this.#dependencies;
    const { user, system } = process.cpuUsage();
    const cpuMs = (user + system) / 1000;
    detector.tick({ monotonicMs: this.#tickedMs, wallMs: Date.now() }, cpuMs - this.#cpuMs);
    this.#cpuMs = cpuMs;
    const { slowness } = detector;
    if (hub.isSlow === (slowness !== undefined)) return;
    hub.isSlow = slowness !== undefined;
    if (slowness === undefined) log.info('node no longer slow');
    else log.warn('node slow', { reason: describeSlowness(slowness) });
    this.#dependencies.announce();
  }

  /**
   * Makes a leader send an overdue heartbeat without waiting for the timer. When thousands of clients disconnect at
   * once, Node.js handles all their sockets before any timer. That takes a second, in which the followers would elect
   * another leader.
   */
  heartbeatIfLate(): void {
    const { config, view } = this.#dependencies;
    const { id, tickMs, heartbeatTicks } = config;
    const { core } = view;
    const nowMs = performance.now();
    if (core?.replica.leader !== id || nowMs - this.#tickedMs < heartbeatTicks * tickMs) return;
    this.#tickedMs = nowMs;
    process.nextTick(() => {
      for (let tick = 0; tick < heartbeatTicks; tick++) core.loop.push({ kind: 'tick', idleTicks: 0 });
      core.loop.runNow();
    });
  }
}
