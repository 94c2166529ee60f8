import { clusterName, numberInId } from '../../lib/text/cluster-name.ts';

/** What a handshake, a login or a project's files say about a cluster. A missing field matches any value. */
export interface AnnouncedCluster {
  /** A node that refuses the client reveals only the number. */
  readonly clusterId?: string | undefined;
  /** See `CLUSTER_NUMBER_HEADER`. */
  readonly clusterNumber?: number | undefined;
  /** See `ANCESTORS_HEADER`. */
  readonly ancestors?: readonly number[] | undefined;
}

export type ClusterComparison =
  | 'same'
  | 'unknown' // the same ID, but only one side knows its number yet
  | 'recreated' // the same ID with another number: created again, or elsewhere
  | 'recovered' // recovered or restored from the expected cluster
  | 'related' // of the same origin, such as its parent or another restore of its backup
  | 'other';

/** Decides what a cluster is to the expected one. */
export function compareClusters(expected: AnnouncedCluster, seen: AnnouncedCluster): ClusterComparison {
  const byNumber = compareNumbers(expected.clusterNumber, seen.clusterNumber);
  if (expected.clusterId === undefined || seen.clusterId === undefined) return byNumber;
  if (expected.clusterId === seen.clusterId) return byNumber;
  // A recovery keeps the name and the number, and gets a new suffix.
  const keepsNumber = byNumber === 'same' || expected.clusterNumber === 0;
  if (!keepsNumber || clusterName(expected.clusterId) !== clusterName(seen.clusterId)) return 'other';
  // Another restore of the same backup also keeps the name and the number. Only its ancestors distinguish it.
  const suffix = numberInId(expected.clusterId);
  const descends = suffix === undefined || (seen.ancestors?.includes(suffix) ?? true);
  return descends && numberInId(seen.clusterId) !== undefined ? 'recovered' : 'related';
}

/** Whether two clusters are certainly not the same. */
export function areDistinct(one: AnnouncedCluster, other: AnnouncedCluster): boolean {
  const comparison = compareClusters(one, other);
  return comparison !== 'same' && comparison !== 'unknown';
}

function compareNumbers(expected: number | undefined, seen: number | undefined): ClusterComparison {
  if (expected === undefined || seen === undefined || expected === seen) return 'same';
  return expected === 0 || seen === 0 ? 'unknown' : 'recreated';
}
