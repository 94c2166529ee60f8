import type { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import { hostOfNode } from '../../../support/virtual/virtual-node.ts';
import { VirtualProxy } from '../../../support/virtual/virtual-proxy.ts';
import { World } from '../../../support/virtual/world.ts';

/** How an application with one address reaches the cluster. */
export interface Topology {
  /** A tunnel leads to the last of the founding members. */
  readonly front: 'tunnel' | 'balancer';
  /** What happens to its connections to the members' own addresses. */
  readonly members: 'open' | 'reset' | 'drop';
}

export const TOPOLOGIES: readonly Topology[] = (['tunnel', 'balancer'] as const).flatMap((front) =>
  (['open', 'reset', 'drop'] as const).map((members) => ({ front, members })),
);

/** Covers the nodes that join later. */
const NODES_MAX = 10;

export function hostOfApp(at: number): string {
  return `127.0.1.${at + 1}`;
}

/** Starts an application's proxy and firewall. */
export function buildTopology(
  { front, members }: Topology,
  at: number,
  { nodes }: VirtualCluster,
): VirtualProxy {
  if (members !== 'open')
    for (let id = 1; id <= NODES_MAX; id++) World.current.network.cut(hostOfApp(at), hostOfNode(id), members);
  return new VirtualProxy(`127.0.2.${at + 1}`, front === 'tunnel' ? nodes.slice(-1) : nodes);
}
