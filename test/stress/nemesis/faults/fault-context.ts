import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import type { Random } from '../../../../src/lib/base/random.ts';
import type { FakedClock } from '../../faults/faked-clock.ts';
import type { Link } from '../../faults/fault-network.ts';
import type { InjectedDisk } from '../../faults/injected-disk.ts';
import type { LoopDisk } from '../../faults/loop-disk.ts';
import type { ThreadedFaultNetwork } from '../../faults/threaded-fault-network.ts';
import type { Authority } from '../authority.ts';
import type { SingleWriterKey } from '../single-writer-key.ts';
import type { Watchers } from '../workloads/watchers.ts';

/** A node that will join the cluster. */
export interface Newcomer {
  /** Member that it replaces once it has caught up. */
  readonly replaces: NodeId | undefined;
  /** Whether it becomes a voter; otherwise it stays a learner. */
  readonly wantsVote: boolean;
  /** Called with the node's id before any other component can know that id. */
  readonly onNamed: (id: NodeId) => void;
}

/** The cluster, with its proxies, disks and clocks, on which faults act. */
export interface FaultContext {
  readonly cluster: LocalCluster;
  readonly network: ThreadedFaultNetwork;
  /** Disks by node; empty if this host has no loop-mounted disks. */
  readonly disks: ReadonlyMap<NodeId, LoopDisk>;
  readonly clocks: ReadonlyMap<NodeId, FakedClock>;
  /** Injected disks by node; empty if disks can be made slow, full and faulty from outside. */
  readonly injected: ReadonlyMap<NodeId, InjectedDisk>;
  readonly watchers: Watchers | undefined;
  /** CA of the nodes; undefined if their connections are unencrypted. */
  readonly authority: Authority | undefined;
  /** Keys that faults put. The responses to their writers are checked at the end. */
  readonly ownKeys: SingleWriterKey[];
  /** Nodes whose process or disk already has a fault. A second fault would hide the first. */
  readonly taken: Set<NodeId>;
  /** Starts one more node, which joins the cluster, and returns its id. The node is in `taken` from the start. */
  readonly join: (newcomer: Omit<Newcomer, 'onNamed'>) => Promise<NodeId>;
  /** Gives a stopped node a new address from its next start on. Nothing responds at the old address any more. */
  readonly relocate: (id: NodeId) => Promise<void>;
  /** Swaps the addresses of two stopped nodes, from their next start on. */
  readonly swap: (one: NodeId, other: NodeId) => Promise<void>;
  /** Finds an address for a node that does not belong to the cluster. */
  readonly freeAddress: () => Promise<string>;
  /** Stops a node that is no longer a member, and forgets it. */
  readonly dismiss: (id: NodeId) => Promise<void>;
  /** Leader in the latest sample. */
  readonly leader: () => NodeId | undefined;
}

/** A fault that has been injected and not yet healed. */
export interface ActiveFault {
  /** Human-readable description of the fault and the nodes that it hits. */
  readonly description: string;
  /** The nodes on which the timeline shows the fault. */
  readonly nodes: readonly NodeId[];
  /** Heals the fault. */
  heal(): Promise<void> | void;
  /** Number of times that the fault had an effect; final once it is healed. */
  fired(): number;
  /** Whether the fault is extended if it has had no effect yet. */
  readonly lingers?: boolean;
}

/** A kind of fault, which can be injected repeatedly. */
export interface FaultKind {
  readonly name: string;
  /** The nodes that the fault reserves: some (`node`), all (`all`) or none (`network`). */
  readonly scope: 'network' | 'node' | 'all';
  /** Shortest and longest duration, in ms. */
  readonly lastsMs: readonly [min: number, max: number];
  /** Injects the fault; returns undefined if there is nothing left for it to hit. */
  strike(field: FaultContext, random: Random): Promise<ActiveFault | undefined> | ActiveFault | undefined;
}

/** Reserves a node that has no fault yet. The leader is chosen more often than the other nodes. */
export function reserveNode(field: FaultContext, random: Random): NodeId | undefined {
  const free = field.cluster.ids.filter((id) => !field.taken.has(id));
  const prefersLeader = random.chance(0.4);
  const position = random.integer(0, 1_000_000);
  const leader = field.leader();
  const id =
    prefersLeader && leader !== undefined && free.includes(leader) ? leader : free[position % free.length];
  if (id !== undefined) field.taken.add(id);
  return id;
}

/** Reserves every node; returns undefined if any of them already has a fault. */
export function reserveAllNodes(field: FaultContext): readonly NodeId[] | undefined {
  if (field.taken.size > 0) return undefined;
  for (const id of field.cluster.ids) field.taken.add(id);
  return field.cluster.ids;
}

/** Starts nodes, and waits until they respond. Only then do they count as healed. */
export async function startAgain({ cluster }: FaultContext, ids: readonly NodeId[]): Promise<void> {
  await cluster.start(ids);
  await Promise.all(ids.map((id) => cluster.readiness.waitUntilResponding(id)));
}

/** Makes nodes available to other faults again. */
export function release(field: FaultContext, ids: readonly NodeId[]): void {
  for (const id of ids) field.taken.delete(id);
}

/** Every link between two nodes. */
export function allLinks({ cluster: { ids } }: FaultContext): readonly Link[] {
  return ids.flatMap((from) => ids.filter((to) => to !== from).map((to): Link => [from, to]));
}

/** The links to and from a node. */
export function linksOf(field: FaultContext, id: NodeId): readonly Link[] {
  return allLinks(field).filter((link) => link.includes(id));
}

/** The links from the clients to every node. */
export function clientLinks({ cluster: { ids } }: FaultContext): readonly Link[] {
  return ids.map((id): Link => ['client', id]);
}

/** Draws a whole number between `min` and `max`. Each order of magnitude is equally likely. */
export function logarithmic(random: Random, min: number, max: number): number {
  const share = random.integer(0, 1_000_000) / 1_000_000;
  return Math.round(min * (max / min) ** share);
}
