import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../src/lib/base/flavor.ts';
import { removeFileSync } from '../src/lib/files/persist-file.ts';
import { ClusterError } from './cluster-error.ts';
import type { Partition } from './cluster-file.ts';
import { withClusterLock } from './cluster-lock.ts';
import type { ClusterReadiness, LocalNodes } from './cluster-readiness.ts';
import { readJson, writeJson } from './json-file.ts';
import { postCut } from './node-http.ts';
import { cutFrom, type Groups } from './partition.ts';

/** A heal that has not reached all nodes. */
interface Healing {
  readonly groups: Groups;
  /** The processes that may still have their cuts. A restarted node has none. */
  readonly pids: readonly (number | undefined)[];
}

/** Injects network partitions into a local cluster, and heals them. */
export class ClusterNetwork {
  readonly #cluster: LocalNodes;
  readonly #readiness: ClusterReadiness;

  constructor(cluster: LocalNodes, readiness: ClusterReadiness) {
    this.#cluster = cluster;
    this.#readiness = readiness;
  }

  /** Makes the nodes close their connections between the groups, until {@link heal}. */
  async partition(groups: Groups): Promise<void> {
    const { directory } = this.#cluster;
    await withClusterLock(directory.path, () => {
      directory.writePartition(groups);
      this.#recordUnhealed([]);
    });
    await this.#cut(this.#cluster.living);
  }

  /** Heals the running nodes. The paused ones remain {@link unhealed}. */
  async heal(): Promise<void> {
    const { directory } = this.#cluster;
    await withClusterLock(directory.path, () => {
      if (directory.readPartition() !== undefined) this.#recordUnhealed(this.#cluster.living);
      directory.writePartition(undefined);
    });
    await this.#cut(this.#cluster.living);
  }

  /** The groups, for as long as a node may be cut off. */
  get partitioned(): Partition {
    return (
      this.#cluster.directory.readPartition() ??
      (this.unhealed.length > 0 ? this.#healing?.groups : undefined)
    );
  }

  /** The nodes that have missed the last heal. */
  get unhealed(): readonly NodeId[] {
    const pids = this.#healing?.pids;
    return pids === undefined ? [] : this.#cluster.living.filter((id) => pids.includes(this.#pidOf(id)));
  }

  /** Heals those of the {@link unhealed} nodes that run again. */
  async finishHeal(signal: AbortSignal): Promise<void> {
    if (this.#cluster.directory.readPartition() === undefined) await this.#cut(this.unhealed, signal);
  }

  /** Gives nodes that have just been started or resumed the partition or the heal that they have missed. */
  async reapplyPartition(ids: readonly NodeId[]): Promise<void> {
    if (this.partitioned !== undefined) await this.#cut(ids);
  }

  async #cut(ids: readonly NodeId[], signal?: AbortSignal): Promise<void> {
    const running = this.#running(ids);
    await Promise.all(
      running.map(async (id) => {
        if (!(await this.#cutNode(id, signal))) await this.#cutFromOtherSide(id, signal);
      }),
    );
    if (!this.unhealed.some((id) => running.includes(id))) return;
    await withClusterLock(this.#cluster.directory.path, () =>
      this.#recordUnhealed(this.unhealed.filter((id) => !running.includes(id))),
    );
  }

  /**
   * A restarted node accepts no fault until it has caught up, which the partition itself may prevent. It has no cut that a
   * heal must end, and one end of a link suffices to cut both directions.
   */
  async #cutFromOtherSide(id: NodeId, signal: AbortSignal | undefined): Promise<void> {
    const { directory, ids } = this.#cluster;
    for (const other of this.#running(cutFrom(id, directory.readPartition() ?? [ids], ids)))
      if (!(await this.#cutNode(other, signal)))
        throw new ClusterError(
          'node-failed',
          `nodes ${id} and ${other} have not caught up; repeat the command`,
        );
  }

  #running(ids: readonly NodeId[]): readonly NodeId[] {
    return ids.filter((id) => this.#cluster.processState(id) === 'running');
  }

  /** Returns whether the node has accepted its cut. */
  async #cutNode(id: NodeId, signal: AbortSignal | undefined): Promise<boolean> {
    await this.#readiness.waitUntilResponding(id, signal);
    const { directory, ids } = this.#cluster;
    const groups = directory.readPartition();
    const cut = cutFrom(id, groups ?? [ids], ids);
    const isAccepted = await postCut(this.#cluster.listenOf(id), cut, this.#cluster.tokenOf(id));
    // If another command has changed the partition meanwhile, this request may have overwritten that command's. Send
    // the current partition again.
    return isDeepStrictEqual(groups, directory.readPartition()) ? isAccepted : this.#cutNode(id, signal);
  }

  #recordUnhealed(ids: readonly NodeId[]): void {
    if (ids.length === 0) removeFileSync(this.#healingPath);
    else writeJson(this.#healingPath, { groups: this.partitioned, pids: ids.map((id) => this.#pidOf(id)) });
  }

  #pidOf(id: NodeId): number | undefined {
    return this.#cluster.directory.readProcess(id)?.pid;
  }

  get #healing(): Healing | undefined {
    return readJson(this.#healingPath) as Healing | undefined;
  }

  get #healingPath(): string {
    return join(this.#cluster.directory.path, 'healing.json');
  }
}
