import { hash } from 'node:crypto';
import type { ClusterState } from '../../client/cluster/cluster-state.ts';
import { HOUR_MS } from '../../lib/base/time-units.ts';
import { uniqueClusterId } from '../../lib/text/cluster-name.ts';
import { readStateFile, writeStateFile } from './state-file.ts';

/** What a process knows about its cluster. */
interface KnownCluster {
  readonly cluster: string;
  readonly clusterNumber: number | undefined;
  /** Term of the last leader. It is 0 before the first election. */
  readonly term: number;
  /** Term from which this process has last derived an outage's id. */
  readonly notifiedTerm: number | undefined;
  readonly endpoints: readonly string[];
}

/**
 * Generates the ids of notifications about a leader outage, because the store cannot assign ids without a leader.
 * All hosts derive the same id for one outage, so that a receiver pages once.
 */
export class OutageIds {
  readonly #path: string | undefined;
  /** What the file holds. It applies until a node responds, so that hosts agree after they all lost power. */
  #stored: KnownCluster | undefined;
  #current: KnownCluster | undefined;
  #hasResponse = false;
  #endpoints: readonly string[] = [];

  /** @param path - file that preserves the cluster's id and term across restarts */
  constructor(path?: string) {
    this.#path = path;
    this.#stored = readStateFile<KnownCluster>(
      path,
      ({ cluster, term, endpoints }) =>
        typeof cluster === 'string' && Number.isSafeInteger(term) && Array.isArray(endpoints),
    );
  }

  /** Id of the cluster; empty if no node has ever responded. */
  get cluster(): string {
    return this.#current?.cluster ?? '';
  }

  /** Globally unique id of the cluster. If no node has ever responded, it is derived from the endpoints. */
  get uniqueId(): string {
    if (this.#current !== undefined)
      return uniqueClusterId(this.#current.cluster, this.#current.clusterNumber);
    return uniqueClusterId('unknown', hash('sha256', this.#endpoints.join(), 'buffer').readUInt32BE());
  }

  observe({ leader, clusterId, nodes }: ClusterState): void {
    const endpoints = nodes.map(({ endpoint }) => endpoint).toSorted();
    this.#endpoints = endpoints;
    // The file may be left over from a different cluster.
    if (this.#stored?.endpoints.some((endpoint) => endpoints.includes(endpoint)))
      this.#current ??= this.#stored;
    if (clusterId === undefined) return;
    const statuses = nodes.flatMap(({ status }) => (status?.clusterId === clusterId ? status : []));
    const before = this.#current?.cluster === clusterId ? this.#current : undefined;
    // Without a leader, nodes stay in the last leader's term, so a process that has just started generates the same id.
    const seen = this.#hasResponse ? before?.term : undefined;
    const term = leader?.term ?? (seen || Math.max(...statuses.map((status) => status.term)));
    const clusterNumber =
      statuses.flatMap(({ counts }) => counts['clusterNumber'] ?? [])[0] ?? before?.clusterNumber;
    this.#hasResponse = true;
    this.#update({ cluster: clusterId, clusterNumber, term, notifiedTerm: before?.notifiedTerm, endpoints });
  }

  /**
   * Derives the outage's id from the last leader's term. Receivers drop messages with a known id, so a second outage in
   * one term (the leader was only unreachable) gets its id from `sinceWallMs` instead. Hosts that have never reached a
   * node use the hour in which the outage began.
   */
  next(sinceWallMs: number): number {
    const cluster = this.#current;
    if (cluster === undefined) return (sinceWallMs % HOUR_MS) - sinceWallMs;
    this.#update({ ...cluster, notifiedTerm: cluster.term });
    return cluster.term === cluster.notifiedTerm ? -sinceWallMs : 0 - cluster.term;
  }

  #update(cluster: KnownCluster): void {
    if (JSON.stringify(cluster) !== JSON.stringify(this.#stored)) writeStateFile(this.#path, cluster);
    this.#current = cluster;
    this.#stored = cluster;
  }
}
