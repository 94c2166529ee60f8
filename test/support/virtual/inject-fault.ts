import { unreachable } from '../../../src/lib/base/assert.ts';
import type { VirtualCluster } from './virtual-cluster.ts';
import type { LinkFault } from './virtual-network.ts';
import { type Shutdown, SYNC_MS } from './virtual-node.ts';
import type { VirtualProcess } from './virtual-process.ts';
import { World } from './world.ts';

/** The two sides of a cut. */
export type Sides =
  | 'client | node'
  | 'client | cluster'
  | 'node | peer'
  | 'node | peers'
  | 'node | all'
  | 'two nodes | peers'
  | 'client and node | peers';

export interface Cut {
  readonly kind: 'cut';
  readonly sides: Sides;
  readonly node: number;
  readonly how: LinkFault;
  /** As seen from the first side. */
  readonly direction: 'both' | 'in' | 'out';
}

/** In each fault, `node` is an offset from the leader. */
export type Fault =
  | Cut
  | { readonly kind: 'pause-node' | 'slow-disk'; readonly node: number }
  | { readonly kind: 'pause-client' }
  | { readonly kind: 'restart-node'; readonly node: number; readonly how: Shutdown }
  | { readonly kind: 'restart-cluster'; readonly how: Shutdown };

export interface FaultTargets {
  readonly cluster: VirtualCluster;
  /** The client that the fault is aimed at. */
  readonly client: VirtualProcess;
  /** That client's proxy, which is cut off from the nodes together with it. */
  readonly proxy?: VirtualProcess | undefined;
  readonly clients: readonly VirtualProcess[];
}

type Heal = () => void;
type Hosts = readonly { readonly host: string }[];

const SLOW_SYNC_MS = 400;

/** Starts a fault, and returns the function that heals it. */
export function injectFault(fault: Fault, targets: FaultTargets): Heal {
  const { cluster, client } = targets;
  switch (fault.kind) {
    case 'cut':
      return cut(fault, targets);
    case 'pause-node':
      return pause(cluster.fromLeader(fault.node).process);
    case 'pause-client':
      return pause(client);
    case 'slow-disk': {
      const node = cluster.fromLeader(fault.node);
      node.syncMs = SLOW_SYNC_MS;
      return () => void (node.syncMs = SYNC_MS);
    }
    case 'restart-node':
      return shutDown(fault.node, fault.how, targets);
    case 'restart-cluster':
      return combine(cluster.nodes.map((_, node) => shutDown(node, fault.how, targets)));
    default:
      return unreachable(fault);
  }
}

function cut(fault: Cut, targets: FaultTargets): Heal {
  const { network } = World.current;
  const [near, far] = sidesOf(fault, targets);
  const heals: Heal[] = [];
  for (const one of near) {
    for (const other of far) {
      if (fault.direction !== 'in') heals.push(network.cut(one.host, other.host, fault.how));
      if (fault.direction !== 'out') heals.push(network.cut(other.host, one.host, fault.how));
    }
  }
  return combine(heals);
}

function sidesOf(fault: Cut, { cluster, client, proxy, clients }: FaultTargets): readonly [Hosts, Hosts] {
  const node = cluster.fromLeader(fault.node);
  const peer = cluster.fromLeader(fault.node + 1);
  const peers = cluster.nodes.filter((other) => other !== node);
  const callers = proxy === undefined ? [client] : [client, proxy];
  const sides: Record<Sides, readonly [Hosts, Hosts]> = {
    'client | node': [callers, [node]],
    'client | cluster': [callers, cluster.nodes],
    'node | peer': [[node], [peer]],
    'node | peers': [[node], peers],
    'node | all': [[node], [...peers, ...clients]],
    'two nodes | peers': [[node, peer], peers.filter((other) => other !== peer)],
    'client and node | peers': [[...callers, node], peers],
  };
  return sides[fault.sides];
}

function pause(process: VirtualProcess): Heal {
  process.pause();
  return () => process.resume();
}

function shutDown(node: number, how: Shutdown, targets: FaultTargets): Heal {
  const start = targets.cluster.fromLeader(node).shutDown(how);
  if (how !== 'power cut') return start;
  return combine([
    cut({ kind: 'cut', sides: 'node | all', node, how: 'drop', direction: 'both' }, targets),
    start,
  ]);
}

function combine(heals: readonly Heal[]): Heal {
  return () => heals.forEach((heal) => heal());
}
