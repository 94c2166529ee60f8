import type { Client } from '../../../client/client.ts';
import type { ClusterState } from '../../../client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../../client/cluster/evaluate-cluster.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { readableQueues } from '../../../client/readable.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { sleep } from '../../../lib/process/retry.ts';
import { followInstances } from '../../../service/registry/follow-instances.ts';
import { watchWithRetry } from '../../../service/watch-with-retry.ts';
import type { DashboardLimits } from '../dashboard-limits.ts';
import type { NodeRow, Summary, UnservedRow } from '../dashboard-update.ts';
import { type ScannedQueue, scanForFailingJobs, withFailingJobs } from '../sources/failing-jobs.ts';
import type { GatewayGuide } from '../sources/gateway-guide.ts';
import { openAlerts } from '../sources/open-alerts.ts';
import type { AlertRow } from '../sources/overview-data.ts';
import { lastCommit, nodeRows } from './node-rows.ts';
import { readEpoch } from './read-epoch.ts';
import { reuseIfEqual } from './reuse-if-equal.ts';
import { RouteTargets } from './route-targets.ts';
import { ServiceTable } from './service-table.ts';
import { summarize, type SummaryInput } from './summarize.ts';

/** Called with the names of the services that have changed. The nodes and the summary may have changed too. */
export type OnChange = (services: readonly string[]) => void;

/** The cluster as one client is permitted to see it. The view polls nodes and watches services until it is closed. */
export class ClusterView {
  /** Client with the viewer's permissions. */
  readonly client: Client;
  readonly #limits: DashboardLimits;
  /** The configured endpoints, without those that the client discovers later. */
  readonly #endpoints: readonly string[];
  readonly #targets: RouteTargets | undefined;
  readonly #stop = new AbortController();
  readonly #listeners = new Set<OnChange>();
  #timer: NodeJS.Timeout | undefined;
  #state: ClusterState | undefined;
  #alerts: readonly AlertRow[] = [];
  #queues: readonly ScannedQueue[] = [];
  /** The outcome of a read, if the viewer may not see the nodes. */
  #probe: SummaryInput['probe'];
  #knowsServices = false;
  /** Whether the client lacks permission to read the services. */
  #isDenied = false;
  readonly services: ServiceTable = new ServiceTable();
  nodes: readonly NodeRow[] = [];
  unserved: readonly UnservedRow[] = [];
  /** Undefined until the first poll of the nodes. */
  summary: Summary | undefined;
  /** See `readEpoch`. During an outage, it is the last known one. */
  epoch: string | undefined;
  /** Whether the cluster has ever refused the viewer's credentials. */
  wasRefused = false;

  /** @param guide - if omitted, the view does not check routes */
  constructor(client: Client, limits: DashboardLimits, guide?: GatewayGuide) {
    this.client = client;
    this.#limits = limits;
    this.#endpoints = [...client.endpoints];
    this.#targets = guide && new RouteTargets(guide);
    void this.#pollNodes();
    void watchWithRetry(
      this.#stop.signal,
      () => this.#followServices(),
      (error) => this.#onWatchError(error),
    );
  }

  /** Whether the services have been read, or access to them was denied. */
  get isComplete(): boolean {
    return this.#knowsServices || this.#isDenied;
  }

  /** Calls back after each change. Returns a function that unsubscribes. */
  onChange(listener: OnChange): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Waits until nodes and services are known, or until the timeout. */
  async untilKnown(timeoutMs: number): Promise<void> {
    const isKnown = (): boolean => this.summary !== undefined && this.isComplete;
    if (isKnown()) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        forget();
        resolve();
      };
      const timer = setTimeout(end, timeoutMs);
      const forget = this.onChange(() => isKnown() && end());
    });
  }

  get isClosed(): boolean {
    return this.#stop.signal.aborted;
  }

  /** Closes the view and its client. Pages are notified through their change listeners. */
  async close(): Promise<void> {
    this.#stop.abort();
    clearTimeout(this.#timer);
    this.#notify([]);
    this.#listeners.clear();
    await this.client.close();
  }

  async #pollNodes(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      await this.#pollOnce(signal);
      await sleep(this.#limits.pollMs, { signal });
    }
  }

  async #pollOnce(signal: AbortSignal): Promise<void> {
    const call = { signal, timeoutMs: this.#limits.responseTimeoutMs };
    const stale = { ...call, consistency: 'stale' } as const;
    const [epoch, reports, list, holds, alerts, queues] = await Promise.all([
      readEpoch(this.client, stale),
      this.client.statusAll(call),
      // These reads fail without a leader or without permission. The node rows then show fewer details.
      this.client.members.list(stale).catch(() => undefined),
      this.client.members.holds(stale).catch(() => []),
      this.client.alerts.list(stale).catch(() => undefined),
      ifAllowed(readableQueues(this.client, stale)).catch(() => this.#queues),
      this.#targets?.refresh(this.client, stale).catch(() => undefined),
    ]);
    // Only the leader knows whether it hears from a node, which may differ from what this host sees.
    const { leader } = evaluateCluster({ reports, members: list?.members });
    const asksLeader = leader !== undefined && list !== undefined && list.nodeId !== leader.id;
    const current = asksLeader ? await this.client.members.list(call).catch(() => list) : list;
    const state = evaluateCluster({ reports, members: current?.members });
    // A linearizable read needs a leader and a quorum, but no permission.
    const probe =
      state.fault?.code === 'DENIED'
        ? await this.client.auth.mode(call).then(
            () => ({}),
            (error: unknown) => ({ error }),
          )
        : undefined;
    if (signal.aborted) return;
    const isNewEpoch = epoch !== undefined && epoch !== this.epoch;
    if (isNewEpoch) this.epoch = epoch;
    this.#state = state;
    this.#probe = probe;
    this.wasRefused ||= this.#probe?.error instanceof StoreError && this.#probe.error.code === 'DENIED';
    this.#alerts =
      alerts === undefined
        ? []
        : openAlerts(alerts).filter(({ silentUntilMs }) => silentUntilMs === undefined);
    scanForFailingJobs(this.client, queues ?? []);
    this.#queues = withFailingJobs(this.client, queues ?? []);
    const before = this.nodes;
    this.nodes = reuseIfEqual(before, probe === undefined ? nodeRows(state, holds) : []);
    if (this.#summarize() || this.nodes !== before || isNewEpoch) this.#notify([]);
  }

  /** Updates the summary and the unserved services. Returns whether either has changed. */
  #summarize(): boolean {
    const state = this.#state;
    const nodes = this.nodes;
    const before = this.summary;
    if (state === undefined) return false;
    const unservedBefore = this.unserved;
    this.unserved = reuseIfEqual(
      unservedBefore,
      this.#knowsServices ? (this.#targets?.unserved(this.services) ?? []) : [],
    );
    const cluster = state.nodes.find(({ status }) => status !== undefined)?.status?.clusterId;
    const others = this.isComplete ? [] : ['the services are not known yet'];
    const denied = (['nodes', 'services'] as const).filter((part) =>
      part === 'nodes' ? this.#probe !== undefined : this.#isDenied,
    );
    this.summary = reuseIfEqual(before, {
      ...summarize({
        state,
        nodes,
        services: this.services.rows,
        unserved: this.unserved,
        others,
        alerts: this.#alerts,
        queues: this.#queues,
        probe: this.#probe,
      }),
      ...(denied.length > 0 && { denied }),
      ...(denied.includes('nodes') && { endpoints: this.#endpoints }),
      ...(state.fault?.code === 'UNREACHABLE' && { isUnreachable: true as const }),
      ...(cluster !== undefined && { cluster }),
      commitIndex: lastCommit(state),
    });
    return this.summary !== before || this.unserved !== unservedBefore;
  }

  async #followServices(): Promise<void> {
    await using followed = await followInstances(this.client.registry, { signal: this.#stop.signal });
    this.services.replace(followed.instances);
    this.#knowsServices = true;
    this.#isDenied = false;
    this.#update();
    for await (const event of followed) {
      this.services.apply(event);
      this.#scheduleUpdate();
    }
  }

  /** Handles a failed watch. Known services stay while the store is unavailable, but are cleared if permission is denied. */
  #onWatchError(error: unknown): void {
    if (!(error instanceof StoreError) || error.code !== 'DENIED') return;
    this.services.replace([]);
    this.#knowsServices = false;
    this.#isDenied = true;
    this.#update();
  }

  /** Schedules an update of the rows, batching the changes that arrive until then. */
  #scheduleUpdate(): void {
    this.#timer ??= setTimeout(() => this.#update(), this.#limits.collectMs);
  }

  #update(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const changed = this.services.update();
    if (this.#summarize() || changed.length > 0) this.#notify(changed);
  }

  #notify(services: readonly string[]): void {
    for (const listener of this.#listeners) listener(services);
  }
}
