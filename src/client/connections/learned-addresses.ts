import type { ClusterIdentity } from '../../core/machine/features/backup/backup-requests.ts';
import { clusterName, numberInId } from '../../lib/text/cluster-name.ts';

/** The message of the UNREACHABLE error for a learned address at which another cluster responds. */
export const OTHER_CLUSTER = 'from here, this address leads to another cluster';

/** What a node's handshake says about its cluster. A node that refuses the client reveals only the number. */
export interface AnnouncedCluster {
  readonly clusterId: string | undefined;
  readonly clusterNumber: number | undefined;
  /** See `ANCESTORS_HEADER`. */
  readonly ancestors: readonly number[] | undefined;
}

/**
 * Remembers which cluster has reported each address. Behind a published port or a tunnel, a member's address may lead to
 * any other cluster. Configured endpoints never count as learned.
 */
export class LearnedAddresses {
  readonly #given: readonly string[];
  /** The cluster that serves the client's calls. */
  #own: ClusterIdentity | undefined;
  readonly #ownAddresses = new Set<string>();
  /** Reports from status probes, which may reach several clusters. */
  readonly #probed = new Map<string, ClusterIdentity>();

  constructor(given: readonly string[]) {
    this.#given = given;
  }

  /** The addresses that the client's cluster has reported for its members. */
  get advertised(): readonly string[] {
    return [...this.#ownAddresses];
  }

  /** Records a report of the node that serves the client's calls. */
  learn(node: AnnouncedCluster, members: readonly { readonly address: string }[]): void {
    this.#own = updateIdentity(this.#own, node);
    for (const { address } of members) this.#ownAddresses.add(address);
  }

  /** Records the addresses that a status probe has found, or that a login has saved. */
  learnFromProbe(node: Partial<AnnouncedCluster>, addresses: readonly string[]): void {
    for (const address of addresses)
      this.#probed.set(address, updateIdentity(this.#probed.get(address), node));
  }

  /** Returns the cluster that must respond at an address; undefined unless the address was learned. */
  reporterOf(address: string): ClusterIdentity | undefined {
    if (this.#given.includes(address)) return undefined;
    return this.#ownAddresses.has(address) ? this.#own : this.#probed.get(address);
  }

  /** Whether the node at a learned address belongs to another cluster than the node that reported the address. */
  isForeign(address: string, node: AnnouncedCluster): boolean {
    const reporter = this.reporterOf(address);
    if (reporter === undefined) return false;
    return (node.clusterId ?? reporter.clusterId) !== reporter.clusterId || numbersDiffer(reporter, node);
  }

  /** Whether the node at a learned address has yet to load the number that would show its cluster, as after a start. */
  isUnidentified(address: string, { clusterNumber }: AnnouncedCluster): boolean {
    return clusterNumber === 0 && Boolean(this.reporterOf(address)?.clusterNumber);
  }

  /** Whether the node at a learned address was recovered or restored from the cluster that reported the address. */
  isRecovery(address: string, node: AnnouncedCluster): boolean {
    const [reporter, { clusterId = '', ancestors }] = [this.reporterOf(address), node];
    if (reporter === undefined || clusterId === reporter.clusterId) return false;
    // A recovery keeps the name and the number, and gets a new suffix.
    if (clusterName(clusterId) !== clusterName(reporter.clusterId) || numberInId(clusterId) === undefined)
      return false;
    if (numbersDiffer(reporter, node) || this.isUnidentified(address, node)) return false;
    // So does another restore of the same backup, which only its ancestors reveal.
    const suffix = numberInId(reporter.clusterId);
    return suffix === undefined || (ancestors?.includes(suffix) ?? true);
  }
}

/** Keeps a known number, since a node that has just restarted announces 0. */
function updateIdentity(
  known: ClusterIdentity | undefined,
  { clusterId = '', clusterNumber }: Partial<AnnouncedCluster>,
): ClusterIdentity {
  return known?.clusterId === clusterId && !clusterNumber ? known : { clusterId, clusterNumber };
}

function numbersDiffer(
  { clusterNumber: one }: ClusterIdentity,
  { clusterNumber: other }: AnnouncedCluster,
): boolean {
  return Boolean(one) && Boolean(other) && one !== other;
}
