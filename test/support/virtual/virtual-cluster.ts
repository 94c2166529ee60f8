import type { Client } from '../../../src/client/client.ts';
import { DEFAULT_TIMING, type NodeSettings, type Timing } from '../../../src/node/config.ts';
import { identityOfJoinedNode } from '../../../src/node/peers/join-directory.ts';
import { hostOfNode, VirtualNode } from './virtual-node.ts';
import type { World } from './world.ts';

const TICK_FACTOR = 5;

/** The default election timeout in fewer ticks and heartbeats, which are most of a run's cost. Other limits in ticks stretch. */
const COARSE_TIMING: Timing = {
  tickMs: DEFAULT_TIMING.tickMs * TICK_FACTOR,
  heartbeatTicks: 3,
  electionTicksMin: DEFAULT_TIMING.electionTicksMin / TICK_FACTOR,
  electionTicksMax: DEFAULT_TIMING.electionTicksMax / TICK_FACTOR,
};

/** What all virtual nodes have in common. */
export const VIRTUAL_SETTINGS: Omit<NodeSettings, 'id'> = {
  ...COARSE_TIMING,
  clusterId: 'virtual',
  directory: '/nonexistent/virtual',
  memoryBytes: 2 ** 33,
  version: 'virtual',
  trustedNetwork: true,
};

/** Real nodes in a virtual world. They start as soon as the world runs. */
export class VirtualCluster {
  /** All nodes by id, including removed ones. */
  readonly nodes: VirtualNode[];
  /** Addresses of the founding members. */
  readonly endpoints: readonly string[];
  readonly #world: World;
  readonly #settings: Omit<NodeSettings, 'id'>;

  /** @param settings - overrides for every node, such as `limits` or `DEFAULT_TIMING` */
  constructor(world: World, size: number, settings: Partial<NodeSettings> = {}) {
    const members = Array.from({ length: size }, (_, at) => ({ id: at + 1, address: addressOf(at + 1) }));
    this.#world = world;
    this.#settings = { ...VIRTUAL_SETTINGS, ...settings };
    this.endpoints = members.map(({ address }) => address);
    this.nodes = members.map(({ id }) => new VirtualNode(world, { ...this.#settings, id, members }));
  }

  /** The node that was elected last. */
  get leader(): VirtualNode {
    return this.nodes.reduce((latest, node) => (node.ledTerm > latest.ledTerm ? node : latest));
  }

  /** Whether a former leader still runs, so that clients may take it for the leader. */
  get hasFormerLeader(): boolean {
    return this.nodes.some((node) => node !== this.leader && node.hasLed && !node.process.isDead);
  }

  /** Returns the leader for 0, and the nodes after it for higher offsets. Roles survive shrinking better than ids. */
  fromLeader(offset: number): VirtualNode {
    return this.nodes[(this.leader.id - 1 + offset) % this.nodes.length]!;
  }

  /** Starts a new node as a learner. Call it in the client's process, and again if it fails. */
  async addLearner(client: Client): Promise<VirtualNode> {
    const id = this.nodes.length + 1;
    const candidate = { address: addressOf(id), incarnation: `incarnation-${id}`, replaces: undefined };
    const slot = await client.members.join(candidate);
    const node = new VirtualNode(this.#world, { ...this.#settings, id, address: candidate.address });
    node.disk.identity = identityOfJoinedNode(slot, { ...candidate, wantsVote: false });
    this.nodes.push(node);
    return node;
  }
}

function addressOf(id: number): string {
  return `${hostOfNode(id)}:1`;
}
