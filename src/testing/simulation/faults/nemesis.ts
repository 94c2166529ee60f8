import { type Configuration, isJoint } from '../../../core/raft/configuration.ts';
import { present, unreachable } from '../../../lib/base/assert.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { Requests } from '../clients/requests.ts';
import type { SimulatedClient } from '../clients/simulated-client.ts';
import type { WatchReader } from '../clients/watcher.ts';
import type { SimulatedNetwork } from '../nodes/simulated-network.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import type { FaultAction, Target } from './actions.ts';
import { type NodeLink, linksBetween, linksOf } from './links.ts';
import { MemberNemesis, type MemberNemesisDependencies } from './member-nemesis.ts';

export interface NemesisDependencies extends MemberNemesisDependencies {
  readonly requests: Pick<Requests, 'administering'>;

  readonly network: SimulatedNetwork;
  readonly nodes: readonly SimulatedNode[];
  readonly clients: readonly SimulatedClient[];
  readonly readers: readonly WatchReader[];

  drift(node: SimulatedNode, rate: number): void;
  retire(node: SimulatedNode): void;
  /** Every configuration that may be in force: the last committed one, and those of the running nodes. */
  configurations(): readonly Configuration[];
}

type Fault<Kind extends FaultAction['kind']> = Extract<FaultAction, { readonly kind: Kind }>;
type Degradation = Fault<'pause' | 'stall' | 'slow-disk' | 'slow-cpu' | 'full-disk' | 'drift'>;

const POLL_INTERVAL_MS = 10;

/** Fault injection: applies faults to a cluster, and undoes each one when its duration has elapsed. */
export class Nemesis {
  readonly #dependencies: NemesisDependencies;
  readonly #random: SeededRandom;
  readonly #members: MemberNemesis;
  readonly #stateless = new Set<NodeId>();
  /** Nodes whose logs may lack entries. */
  readonly #damaged = new Set<NodeId>();

  constructor(dependencies: NemesisDependencies, random: SeededRandom) {
    this.#dependencies = dependencies;
    this.#random = random;
    this.#members = new MemberNemesis(dependencies, random, (next) => isMinority(this.#lost(), next));
  }

  perform(action: FaultAction): void {
    switch (action.kind) {
      case 'crash':
      case 'lose-state': {
        const loss = { losesState: action.kind === 'lose-state' };
        return this.#crash(this.#resolveTarget(action.target), action.downMs, loss);
      }
      case 'crash-loop':
        return this.#crashLoop(this.#resolveTarget(action.target), action);
      case 'power-cut':
        return this.#cutPower(action.downMs);
      case 'pause':
      case 'stall':
      case 'slow-disk':
      case 'slow-cpu':
      case 'full-disk':
      case 'drift': {
        const undo = this.#degrade(this.#resolveTarget(action.target), action);
        this.#dependencies.events.after(action.lastsMs * 1000, undo);
        return;
      }
      case 'stalled-disk':
        return this.#resolveTarget(action.target).stallDisk(action.lastsMs);
      case 'clock-jump':
        this.#resolveTarget(action.target).clock.jumpWall(action.byMs);
        return;
      case 'client-crash':
        this.#dependencies.clients[action.client % this.#dependencies.clients.length]?.crash();
        return;
      case 'membership':
        return this.#members.perform(action);
      case 'rolling-restart':
        return this.#restartAll(action.stepMs, action.downMs);
      case 'rot':
        return this.#rot(this.#resolveTarget(action.target), action);
      case 'disk-error': {
        const node = this.#resolveTarget(action.target);
        if (node.up) node.disk.failSoon();
        return;
      }
      case 'wipe':
        return this.#wipe(this.#resolveTarget(action.target));
      default:
        return this.#partition(action);
    }
  }

  #partition(
    action: Fault<'partition' | 'isolate' | 'half-dead' | 'dying-leader' | 'swizzle' | 'depose'>,
  ): void {
    switch (action.kind) {
      case 'partition':
        return this.#cut(action.links, action.lastsMs);
      case 'isolate':
        return this.#cut(this.#linksOf(this.#resolveTarget(action.target), action.direction), action.lastsMs);
      case 'half-dead': {
        const leader = this.#resolveTarget('leader').id;
        return this.#cut(linksBetween(leader, this.#resolveTarget(action.other).id), action.lastsMs);
      }
      case 'dying-leader':
        return this.#loseLinks(action);
      case 'swizzle':
        return this.#swizzle(action.order, action.stepMs, action.lastsMs);
      case 'depose':
        return this.#depose(action, action.times);
    }
  }

  #loseLinks({ other, afterMs, downMs, lastsMs }: Fault<'dying-leader'>): void {
    const { nodes, events } = this.#dependencies;
    const leader = this.#resolveTarget('leader');
    const first = this.#resolveTarget(other);
    this.#cut(linksBetween(leader.id, first.id), lastsMs);
    events.after(afterMs * 1000, () => {
      if (this.#dependencies.calmed) return;
      this.#cut(this.#linksOf(leader, 'both'), lastsMs - afterMs);
      for (const node of nodes) {
        if (downMs === undefined || node === leader || node === first) continue;
        this.#crash(node, downMs);
      }
    });
  }

  /**
   * Isolates `times` leaders in a row. Each old leader is reconnected only after the next one is isolated, so it learns
   * of the new term from the other nodes.
   */
  #depose(action: Fault<'depose'>, times: number): void {
    const { leader, network, events } = this.#dependencies;
    if (leader === undefined || times === 0) return;
    const links = this.#linksOf(leader, 'both');
    for (const [from, to] of links) network.cut(from, to);
    if (action.stallsDisk) leader.stallDisk(action.lastsMs);
    const untilUs = events.nowUs + action.lastsMs * 1000;
    const poll = (): void => {
      const isFinished = this.#dependencies.calmed || events.nowUs > untilUs;
      if (!isFinished && (this.#dependencies.leader ?? leader) === leader) {
        events.after(POLL_INTERVAL_MS * 1000, poll);
        return;
      }
      events.after(isFinished ? 0 : action.leadsMs * 1000, () => {
        if (!isFinished && !this.#dependencies.calmed) this.#depose(action, times - 1);
        for (const [from, to] of links) network.join(from, to);
      });
    };
    poll();
  }

  /** Cuts nodes off one after another, and reconnects them in the same order. */
  #swizzle(order: readonly NodeId[], stepMs: number, lastsMs: number): void {
    const ids = this.#dependencies.nodes.map(({ id }) => id);
    for (const [at, id] of order.entries()) {
      this.#dependencies.events.after(at * stepMs * 1000, () => {
        if (!this.#dependencies.calmed) this.#cut(linksOf(ids, id, 'both'), lastsMs);
      });
    }
  }

  #linksOf(node: SimulatedNode, direction: Fault<'isolate'>['direction']): readonly NodeLink[] {
    const ids = this.#dependencies.nodes.map(({ id }) => id);
    return linksOf(ids, node.id, direction);
  }

  #resolveTarget(target: Target): SimulatedNode {
    const { leader, nodes } = this.#dependencies;

    const aimed = target === 'leader' ? leader : nodes[Math.min(target, nodes.length) - 1];
    return present(aimed ?? nodes[0], 'a cluster has a node');
  }

  /** Restarts all nodes in turn. A leader transfers leadership first, as in a graceful shutdown. */
  #restartAll(stepMs: number, downMs: number): void {
    const { nodes, events } = this.#dependencies;
    for (const [at, node] of nodes.entries()) {
      events.after(at * stepMs * 1000, () => {
        if (this.#dependencies.calmed || !node.up) return;
        if (node === this.#dependencies.leader) this.#members.transfer(node, undefined, { isForced: true });
        events.after((stepMs / 2) * 1000, () => {
          if (!this.#dependencies.calmed) this.#crash(node, downMs);
        });
      });
    }
  }

  #rot(node: SimulatedNode, { downMs, endsAll }: Fault<'rot'>): void {
    if (!node.up) return;
    // Crashes the processes without losing writes. After a power failure, the corruption might be mistaken for a torn
    // write at the end of the log.
    for (const each of endsAll ? this.#dependencies.nodes.filter(({ up }) => up) : [node])
      this.#crash(each, downMs, { keepsWrites: true });
    if (!this.#mayLose(node) || !node.disk.rot()) return;
    this.#damaged.add(node.id);
    this.#dependencies.coverage.count('part of a log spoiled');
  }

  /** Destroys the node's disk permanently. Only a minority may lose their disks, or acknowledged writes would be lost. */
  #wipe(node: SimulatedNode): void {
    const { coverage, nodes, requests } = this.#dependencies;
    // Skips the wipe unless all configurations are known. A node that is down, or has a membership change in its inbox,
    // may use a configuration that is not known here.
    const isKnown = nodes.every(
      ({ up, isRetired, hasPendingChange }) => isRetired || (up && !hasPendingChange),
    );
    if (node.isRetired || !isKnown || requests.administering > 0 || !this.#mayLose(node)) return;
    coverage.count('node lost its disk');
    this.#dependencies.retire(node);
  }

  /**
   * Whether this node may lose its disk, its state or part of its log. All nodes with such losses must remain a
   * minority of every configuration that may be in force.
   */
  #mayLose(node: SimulatedNode): boolean {
    const ids = this.#lost().add(node.id);
    return this.#dependencies.configurations().every((each) => isMinority(ids, each));
  }

  #lost(): Set<NodeId> {
    this.#updateStateless();
    const gone = this.#dependencies.nodes.filter((each) => each.isRetired).map(({ id }) => id);
    return new Set([...gone, ...this.#stateless, ...this.#damaged]);
  }

  #crashLoop(node: SimulatedNode, { upMs, downMs, lastsMs }: Fault<'crash-loop'>): void {
    const { events } = this.#dependencies;
    const untilUs = events.nowUs + lastsMs * 1000;
    const again = (): void => {
      if (this.#dependencies.calmed || node.isRetired || events.nowUs > untilUs) return;
      this.#crash(node, downMs);
      events.after((downMs + upMs) * 1000, again);
    };
    again();
  }

  /** Restarts a node that could not read a cold value. */
  reload(node: SimulatedNode, { losesState }: { readonly losesState: boolean }): void {
    this.#dependencies.coverage.count(losesState ? 'cold value damaged' : 'cold value unreadable');
    this.#crash(node, this.#random.integer(1, 1_000), { losesState, keepsWrites: true });
  }

  #cutPower(downMs: number): void {
    for (const node of this.#dependencies.nodes) {
      this.#crash(node, downMs * (1 + this.#random.integer(0, 10) / 10));
    }
  }

  /** Notifies the reachable nodes that `peer` has crashed, as its operating system would by closing its connections. */
  #breakConnections(peer: SimulatedNode): void {
    const { nodes, network } = this.#dependencies;
    network.distant?.disconnect(peer.id);
    for (const { id, up } of nodes)
      if (up && !network.isCut(peer.id, id)) network.reset(id, peer.id, () => peer.up);
  }

  #crash(node: SimulatedNode, downMs: number, { losesState = false, keepsWrites = false } = {}): void {
    const { coverage, readers, events } = this.#dependencies;
    const raft = node.replica?.inspect();
    if (raft === undefined) return;
    if (raft.role === 'leader') {
      coverage.count('leader crashed');
      if (isJoint(raft.configuration)) coverage.count('leader crashed in a joint configuration');
      if (raft.commitIndex < raft.base.index + raft.entries.length)
        coverage.count('leader crashed with uncommitted entries');
    }
    if (raft.isStateLost && node.disk.stateIndex > 0) coverage.count('crash after a state was given up');
    node.crash({ keepsWrites });
    if (losesState && this.#mayLose(node)) {
      node.disk.state.lose();
      this.#stateless.add(node.id);
      coverage.count('stored state lost');
    }
    for (const reader of readers) reader.nodeDown(node.id);
    this.#breakConnections(node);
    const { incarnation } = node;
    events.after(downMs * 1000, () => {
      if (!node.up && node.incarnation === incarnation) node.start();
    });
  }

  /**
   * Removes recovered nodes from the sets of nodes that lack data. A node has recovered its lost state once its stored
   * state reaches the start of its log.
   */
  #updateStateless(): void {
    for (const { id, disk, replica } of this.#dependencies.nodes) {
      if (replica !== undefined && replica.status().damagedTo === undefined && this.#damaged.delete(id))
        this.#dependencies.coverage.count('log whole again after damage');
      if (disk.stateIndex > 0 && disk.stateIndex >= disk.base.index) this.#stateless.delete(id);
    }
  }

  /** Begins a temporary fault of one node, and returns the function that ends it. */
  #degrade(node: SimulatedNode, action: Degradation): () => void {
    switch (action.kind) {
      case 'pause':
      case 'stall':
        node.pause();
        return () => node.resume({ bunched: action.kind === 'stall' });
      case 'slow-disk':
        node.slowDisk(action.times);
        return () => node.slowDisk(1);
      case 'slow-cpu':
        node.cpu.slow(action.runMs);
        return () => node.cpu.slow(undefined);
      case 'full-disk':
        node.setCapacity(action.room);
        return () => node.setCapacity('ample');
      case 'drift':
        this.#dependencies.drift(node, action.rate);
        return () => this.#dependencies.drift(node, 1);
      default:
        return unreachable(action);
    }
  }

  #cut(links: readonly NodeLink[], lastsMs: number): void {
    const { network, events } = this.#dependencies;
    for (const [from, to] of links) network.cut(from, to);
    events.after(lastsMs * 1000, () => {
      for (const [from, to] of links) network.join(from, to);
    });
  }
}

/** Whether these nodes are fewer than half of the voters, in both configurations of a joint consensus. */
function isMinority(ids: ReadonlySet<NodeId>, { voters, outgoing }: Configuration): boolean {
  return [voters, outgoing].every(
    (side) => side.length === 0 || 2 * side.filter((id) => ids.has(id)).length < side.length,
  );
}
