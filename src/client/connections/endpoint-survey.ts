/**
 * A new client checks that its endpoints all belong to one cluster. Endpoints that are member addresses need no probe,
 * so most clients contact only one node. These functions take the links whose nodes have responded.
 */

import { StoreError } from '../../lib/base/errors.ts';
import { areDistinct } from '../target/compare-clusters.ts';
import type { Link } from './link.ts';

/** Advice for endpoints that belong to several clusters. */
export const ONE_CLUSTER_ADVICE: string =
  'List the nodes of one cluster only. If one backup was started on several hosts, keep one of these nodes, and let the others join it with empty directories.';

/** Returns an error that names each endpoint's cluster, if the endpoints belong to several clusters. */
export function findConflict(links: readonly Link[]): StoreError | undefined {
  if (!links.some((one) => links.some((other) => areDistinct(one, other)))) return undefined;
  const hasOneId = new Set(links.map(({ clusterId }) => clusterId)).size === 1;
  const clusters = links.map(
    (link) =>
      `${nameOf(link)} to ${link.clusterId}${hasOneId ? ` with number ${link.clusterNumber ?? 0}` : ''}`,
  );
  const message = `the endpoints belong to different clusters: ${clusters.join(', ')}`;
  return new StoreError('CLUSTER_MISMATCH', message, { outcome: 'not-applied', advice: ONE_CLUSTER_ADVICE });
}

/**
 * Returns whether a node lists the endpoint as a member. Lists from nodes that know no leader are ignored, since the
 * operator may have recovered the cluster from another node.
 */
export function isListed(links: readonly Link[], endpoint: string): boolean {
  return links.some(
    ({ cluster }) =>
      cluster.leader !== undefined && cluster.members.some(({ address }) => address === endpoint),
  );
}

/** Returns the endpoints that have not responded, and are not member addresses. */
export function findUnsurveyed(links: readonly Link[], endpoints: readonly string[]): readonly string[] {
  return endpoints.filter(
    (each) => !isListed(links, each) && links.every(({ endpoint }) => endpoint !== each),
  );
}

/**
 * Sorts the links in the order in which the client accepts them. Links whose node has announced a cluster number come
 * first, and among equal ones the link to the leader.
 */
export function sortByPreference(links: readonly Link[]): readonly Link[] {
  return links.toSorted((one, other) => rank(other) - rank(one));
}

function rank({ clusterNumber, cluster, nodeId }: Link): number {
  return (clusterNumber === 0 ? 0 : 2) + Number(cluster.leader === nodeId);
}

/** Formats the endpoint together with the resolved address that was connected to. */
function nameOf({ endpoint, addresses }: Link): string {
  const [address] = addresses.reached ?? [];
  return address === undefined ? endpoint : `${endpoint} (${address})`;
}
