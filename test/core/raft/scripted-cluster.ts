import type {
  Configuration,
  ConfigurationChange,
  MemberChange,
} from '../../../src/core/raft/configuration.ts';
import type { RaftInspection } from '../../../src/core/raft/inspection.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import type { RaftConfig } from '../../../src/core/raft/raft-config.ts';
import type { Raft } from '../../../src/core/raft/raft.ts';
import type { ChangeResult } from '../../../src/core/raft/reconfiguration.ts';
import { assert, present } from '../../../src/lib/base/assert.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import type { Random } from '../../../src/lib/base/random.ts';
import { Cluster } from '../../../src/testing/simulation/scenario/cluster.ts';

/**
 * A test cluster that runs to quiescence after each step, except for the links that a test cuts. Time passes only when
 * a test ticks it.
 */
export class ScriptedCluster {
  readonly cluster: Cluster;
  readonly #cuts = new Set<string>();
  readonly #slow = new Set<NodeId>();
  /** Kinds of messages that are lost. */
  readonly lost: Set<Message['kind']> = new Set();

  constructor(size: number, config: Partial<RaftConfig> = {}) {
    this.cluster = new Cluster(size, () => LONGEST_TIMEOUT_RANDOM, config);
  }

  /** Returns a cluster that node 1 leads in term 1, with its first entry committed. */
  static withLeader(size: number, config: Partial<RaftConfig> = {}): ScriptedCluster {
    const play = new ScriptedCluster(size, config);
    play.elect(1);
    return play;
  }

  raft(id: NodeId): Raft {
    return this.cluster.member(id).raft;
  }

  /** Returns the current state of a node, for a test to compare. */
  stateOf(
    id: NodeId,
  ): Omit<
    RaftInspection,
    | 'matchOf'
    | 'entries'
    | 'lastIndex'
    | 'entryAt'
    | 'termAt'
    | 'holdsLeaseAt'
    | 'isStateLost'
    | 'leadsByTransfer'
    | 'roleCause'
  > {
    const raft = this.raft(id).inspect();
    const { role, term, vote, leader, commitIndex, appliedIndex, stableIndex } = raft;
    const { base, holdsLease, configuration, configurationIndex, transfer } = raft;
    const progress = { commitIndex, appliedIndex, stableIndex, base, transfer };
    return { id, role, term, vote, leader, ...progress, holdsLease, configuration, configurationIndex };
  }

  configuration(id: NodeId): Pick<Configuration, 'voters' | 'outgoing' | 'learners'> {
    const { voters, outgoing, learners } = this.raft(id).configuration;
    return { voters, outgoing, learners };
  }

  get leader(): Raft {
    const leaders = this.cluster.members.filter(({ raft, isUp }) => isUp && raft.role === 'leader');
    const newest = leaders.toSorted((one, other) => other.raft.term - one.raft.term)[0];
    return present(newest, 'somebody leads').raft;
  }

  elect(id: NodeId): void {
    this.raft(id).campaign();
    this.settle();
    assert(this.raft(id).role === 'leader', `node ${id} is elected`);
  }

  /** Adds a node with an empty disk as a learner, and returns its id. */
  addLearner(): NodeId {
    const { nextId } = this.leader.configuration;
    while (this.cluster.members.length < nextId) this.cluster.join();
    this.mustChange({ kind: 'add-learner', member: memberOf(nextId) });
    return nextId;
  }

  change(
    changes: readonly MemberChange[],
    transition: ConfigurationChange['transition'] = 'auto',
  ): ChangeResult {
    const result = this.leader.changeMembers({ changes, transition });
    this.settle();
    return result;
  }

  mustChange(...changes: readonly MemberChange[]): void {
    const result = this.change(changes);
    assert(result.kind === 'accepted', `the change is taken: ${JSON.stringify(result)}`);
  }

  propose(id: NodeId, count = 1): string {
    const proposed = this.raft(id).propose(Array.from({ length: count }, () => new Uint8Array(1)));
    this.settle();
    return proposed.kind === 'accepted' ? 'accepted' : proposed.code;
  }

  crash(id: NodeId): void {
    this.cluster.member(id).crash();
  }

  restart(id: NodeId): void {
    this.cluster.member(id).restart();
    this.settle();
  }

  isolate(id: NodeId): void {
    for (const { config } of this.cluster.members) this.cut(id, config.id);
  }

  cut(one: NodeId, other: NodeId): void {
    if (one !== other) this.#cuts.add(`${one}>${other}`).add(`${other}>${one}`);
  }

  heal(): void {
    this.#cuts.clear();
    this.settle();
  }

  /** Keeps the node's writes from completing. */
  stallDisk(id: NodeId): void {
    this.#slow.add(id);
  }

  freeDisk(id: NodeId): void {
    this.#slow.delete(id);
    this.settle();
  }

  tick(times: number, ids: readonly NodeId[] = this.cluster.members.map(({ config }) => config.id)): void {
    for (let n = 0; n < times; n++) {
      for (const id of ids) if (this.cluster.member(id).isUp) this.raft(id).tick();
      this.settle();
    }
  }

  settle(): void {
    for (let round = 0; round < 1_000; round++) {
      let isQuiet = true;
      for (const message of this.cluster.network.splice(0)) {
        isQuiet = false;
        const isLost = this.#cuts.has(`${message.from}>${message.to}`) || this.lost.has(message.kind);
        if (!isLost) this.cluster.deliver(message);
      }
      for (const member of this.cluster.members) {
        const isStalled = this.#slow.has(member.config.id);
        const writes = isStalled ? 0 : member.writes.length;
        if (!member.isUp || (writes === 0 && !member.raft.hasReady)) continue;
        isQuiet = false;
        member.complete(writes);
        this.cluster.turn(member);
      }
      if (isQuiet) return;
    }
    throw new Error('the cluster does not settle');
  }
}

/** Returns a member with a unique address and incarnation. */
export function memberOf(id: NodeId): {
  readonly id: NodeId;
  readonly address: string;
  readonly incarnation: string;
} {
  return { id, address: `node-${id}`, incarnation: `i${id}` };
}

/** Always picks the longest election timeout, since each test decides which node campaigns. */
const LONGEST_TIMEOUT_RANDOM: Random = {
  integer: (_min, max) => max,
  chance: () => false,
  pick: (items) => present(items[0], 'there is an item to pick'),
};
