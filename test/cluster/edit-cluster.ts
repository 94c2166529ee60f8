import type { LocalNodeAddress } from '../../cluster/cluster-file.ts';
import type { LocalCluster } from '../../cluster/local-cluster.ts';

/** Adds a flag for every node from its next start on, including nodes that are added later. */
export function addNodeFlag(cluster: LocalCluster, flag: string): void {
  cluster.tryFlags([...cluster.nodeFlags, flag]);
  cluster.saveFlags();
}

/** Gives a node a new address from its next start on. `--members` keeps the old one, so the others must discover it. */
export function relocateNode({ directory }: LocalCluster, address: LocalNodeAddress): void {
  const file = directory.read()!;
  const nodes = file.nodes.map((node) =>
    node.id === address.id ? { ...address, former: node.former ?? node.address } : node,
  );
  directory.write({ ...file, nodes });
}
