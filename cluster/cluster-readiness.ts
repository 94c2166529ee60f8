import type { NodeId } from '../src/lib/base/flavor.ts';
import type { ProcessState } from '../src/lib/platform/process-identity.ts';
import type { NodeStatus } from '../src/wire/client-frames.ts';
import type { ClusterDirectory } from './cluster-file.ts';
import { lastLines } from './last-lines.ts';
import { fetchStatus } from './node-http.ts';
import { type WaitOptions, waitUntil } from './wait-until.ts';

/** Timeout in ms for a node's first response. On a busy host, five nodes that start together need more than 15 s. */
const RESPONSIVE_TIMEOUT_MS = 60_000;

/** The subset of `LocalCluster` that gives access to its nodes. */
export interface LocalNodes {
  readonly directory: ClusterDirectory;
  readonly ids: readonly NodeId[];
  readonly living: readonly NodeId[];
  tokenOf(id: NodeId): string | undefined;
  processState(id: NodeId): ProcessState;
  listenOf(id: NodeId): string;
  requireLiving(id: NodeId): void;
  forgetRemoved(ids: readonly NodeId[]): Promise<readonly NodeId[]>;
  leader(): Promise<NodeId | undefined>;
}

/** Waits until the nodes of a local cluster respond, or have a leader. */
export class ClusterReadiness {
  readonly #cluster: LocalNodes;

  constructor(cluster: LocalNodes) {
    this.#cluster = cluster;
  }

  /** Describes each loading node's progress, such as `node 2 has loaded 1000 of 5000 records`. Empty if none is loading. */
  get loading(): string {
    const parts = this.#cluster.ids.flatMap((id) => {
      const line = lastLines(this.#cluster.directory.logPath(id), 1);
      const [, records, all] = /\bloading\b.*\brecords\W+(\d+).*\bof\W+(\d+)/.exec(line) ?? [];
      return records === undefined ? [] : [`node ${id} has loaded ${records} of ${all} records`];
    });
    return parts.join(', ');
  }

  /**
   * Waits for a leader that a majority follows, and returns its id. Time that nodes spend loading their records does
   * not count towards the timeout. Throws `node-failed` if a node exits. A node that exits because the cluster removed
   * it is not an error: it is dropped from the cluster file.
   *
   * @param ids - nodes that must be running. Name those just started, since they may have exited already.
   */
  waitUntilLed(
    timeoutMs: number,
    signal?: AbortSignal,
    ids: readonly NodeId[] = this.#cluster.living,
  ): Promise<NodeId> {
    return this.#waitWhileRunning({ what: 'a leader with quorum', timeoutMs, signal }, ids, () =>
      this.#cluster.leader(),
    );
  }

  /** Waits for the first response from one of these nodes. It fails like {@link ClusterReadiness.waitUntilLed}. */
  async waitUntilAnyResponds(ids: readonly NodeId[], signal?: AbortSignal): Promise<void> {
    const options = { what: 'a response from a node', timeoutMs: RESPONSIVE_TIMEOUT_MS, signal };
    await this.#waitWhileRunning(options, ids, async (running) =>
      (await Promise.all(running.map((id) => this.#fetchStatus(id)))).find((status) => status !== undefined),
    );
  }

  async waitUntilResponding(id: NodeId, signal?: AbortSignal): Promise<void> {
    const what = `a response from node ${id}`;
    await waitUntil({ what, timeoutMs: RESPONSIVE_TIMEOUT_MS, signal, progress: () => this.loading }, () => {
      this.#cluster.requireLiving(id);
      return this.#fetchStatus(id);
    });
  }

  #waitWhileRunning<T>(
    options: WaitOptions,
    ids: readonly NodeId[],
    probe: (running: readonly NodeId[]) => Promise<T | undefined>,
  ): Promise<T> {
    const running = new Set(ids);
    return waitUntil({ ...options, progress: () => this.loading }, async () => {
      for (const id of await this.#cluster.forgetRemoved([...running])) running.delete(id);
      for (const id of running) this.#cluster.requireLiving(id);
      return probe([...running]);
    });
  }

  #fetchStatus(id: NodeId): Promise<NodeStatus | undefined> {
    return fetchStatus(this.#cluster.listenOf(id), this.#cluster.tokenOf(id));
  }
}
