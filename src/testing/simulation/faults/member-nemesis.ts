import {
  applyChange,
  type Configuration,
  type ConfigurationChange,
  isJoint,
  type MemberChange,
} from '../../../core/raft/configuration.ts';
import type { TransferOptions } from '../../../core/raft/transfer.ts';
import type { CallerId, Input } from '../../../core/replica/shared/input.ts';
import type { ReplicaReply } from '../../../core/replica/shared/output.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { shuffled } from '../../../lib/base/shuffled.ts';
import type { EventQueue } from '../event-queue.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import type { Coverage } from '../reports/coverage.ts';
import type { MemberAction } from './actions.ts';

export interface MemberNemesisDependencies {
  readonly coverage: Coverage;
  readonly events: EventQueue;
  /** Whether the faults have stopped. */
  readonly calmed: boolean;
  readonly leader: SimulatedNode | undefined;
  node(id: NodeId): SimulatedNode;
  /** Starts a node with an empty disk, unless a node with this id exists. */
  addNode(id: NodeId): void;
  /** Sends a node an administrative request, such as a membership change. */
  administer(
    id: NodeId,
    makeInput: (caller: CallerId) => Input,
    onReply: (reply: ReplicaReply) => void,
  ): void;
}

/** Maximum number of members in a run. With more, each member would see too little activity. */
const MEMBERS_MAX = 8;
const VOTERS_MAX = 7;
const TRANSFER_TIMEOUT_MS = 1000;
const POLL_INTERVAL_MS = 2;

/** Injects membership changes and leadership transfers into a simulated cluster, concurrently with everything else. */
export class MemberNemesis {
  readonly #dependencies: MemberNemesisDependencies;
  readonly #random: SeededRandom;
  readonly #isAlive: (configuration: Configuration) => boolean;

  /** @param isAlive returns whether a majority of a configuration's voters still have their data */
  constructor(
    dependencies: MemberNemesisDependencies,
    random: SeededRandom,
    isAlive: (configuration: Configuration) => boolean,
  ) {
    this.#dependencies = dependencies;
    this.#isAlive = isAlive;
    this.#random = random;
  }

  perform(action: MemberAction): void {
    if (action.when === 'new-leader') {
      this.#changeUnderNewLeader(action);
      return;
    }
    this.#perform(action);
    if (action.when === 'twice')
      this.#perform({ ...action, change: this.#random.pick(['add', 'promote', 'demote', 'replace']) });
  }

  /** Transfers leadership, then sends the change to the new leader. */
  #changeUnderNewLeader(action: MemberAction): void {
    const { leader, events } = this.#dependencies;
    const voters = leader?.replica?.configuration.voters ?? [];
    if (leader === undefined || voters.length === 0) return;
    this.transfer(leader, this.#random.pick(voters));
    const untilUs = events.nowUs + TRANSFER_TIMEOUT_MS * 1000;
    const poll = (): void => {
      if (this.#dependencies.calmed || events.nowUs > untilUs) return;
      const next = this.#dependencies.leader;
      if (next === undefined || next === leader) events.after(POLL_INTERVAL_MS * 1000, poll);
      else this.#perform(action);
    };
    poll();
  }

  #perform({ change, count, transition }: MemberAction): void {
    const { leader } = this.#dependencies;
    const configuration = leader?.replica?.configuration;
    if (leader === undefined || configuration === undefined) return;
    if (change === 'transfer')
      return this.transfer(
        leader,
        this.#random.chance(0.3) ? undefined : this.#random.pick(configuration.voters),
      );
    if (isJoint(configuration) && !configuration.autoLeave) return this.leaveJoint(leader);
    const changes = this.#changesFor(change, count, leader.id, configuration);
    // Skips a change after which no majority of voters would have their data. The leader itself detects such data loss
    // only after a while.
    const next = applyChange(configuration, { changes, transition });
    if ('refused' in next || this.#isAlive(next))
      this.#requestChange(leader, change, { changes, transition });
  }

  /** Transfers leadership to node `to`. If it is undefined, the leader chooses a node. */
  transfer(leader: SimulatedNode, to: NodeId | undefined, options: TransferOptions = {}): void {
    this.#dependencies.administer(
      leader.id,
      (caller) => ({ kind: 'transfer', caller, to, ...options }),
      (reply) => {
        this.#dependencies.coverage.count(
          reply.kind === 'result' ? 'leadership transferred' : 'leader transfer failed',
        );
      },
    );
  }

  leaveJoint(leader: SimulatedNode): void {
    this.#dependencies.administer(
      leader.id,
      (caller) => ({ kind: 'leave-joint', caller }),
      (reply) => {
        if (reply.kind === 'result') this.#dependencies.coverage.count('joint configuration left by hand');
      },
    );
  }

  #changesFor(
    change: MemberAction['change'],
    count: number,
    leader: NodeId,
    configuration: Configuration,
  ): readonly MemberChange[] {
    const { voters, learners } = configuration;
    const others = voters.filter((id) => id !== leader);
    switch (change) {
      case 'promote':
        if (learners.length === 0) return this.#additions(count, configuration);
        return voters.length >= VOTERS_MAX
          ? []
          : this.#some(learners, Math.min(count, VOTERS_MAX - voters.length)).map((id) => ({
              kind: 'promote',
              id,
            }));
      case 'demote':
        return this.#some(others, Math.min(count, others.length - 1)).map((id) => ({ kind: 'demote', id }));
      case 'remove':
        return this.#some([...others, ...learners], Math.min(count, voters.length - 1)).map((id) => ({
          kind: 'remove',
          id,
        }));
      case 'remove-leader':
        return voters.length > 1 ? [{ kind: 'remove', id: leader }] : [];
      case 'replace': {
        const coming = this.#some(learners, count);
        if (coming.length === 0) return this.#additions(count, configuration);
        const going = this.#some(voters, coming.length);
        return [
          ...coming.map((id) => ({ kind: 'promote', id }) as const),
          ...going.map((id) => ({ kind: 'remove', id }) as const),
        ];
      }
      default:
        return this.#additions(count, configuration);
    }
  }

  #additions(count: number, { members, nextId, voters }: Configuration): readonly MemberChange[] {
    const capacity = Math.min(count, MEMBERS_MAX - members.size);
    const kind = voters.length < VOTERS_MAX && this.#random.chance(0.2) ? 'add-voter' : 'add-learner';
    return Array.from({ length: Math.max(0, capacity) }, (_, at): MemberChange => {
      const id = nextId + at;
      this.#dependencies.addNode(id);
      return { kind, member: { id, address: `node-${id}`, incarnation: `incarnation-${id}` } };
    });
  }

  #some(ids: readonly NodeId[], count: number): readonly NodeId[] {
    return shuffled(this.#random, ids).slice(0, count);
  }

  #requestChange(leader: SimulatedNode, what: string, change: ConfigurationChange): void {
    const { coverage } = this.#dependencies;
    if (change.changes.length === 0) return;
    coverage.count(`asked for: ${what}`);
    this.#dependencies.administer(
      leader.id,
      (caller) => ({ kind: 'change-members', caller, change }),
      (reply) => {
        if (reply.kind === 'error') {
          coverage.count(`member change answered by ${reply.code}`);
          return;
        }
        coverage.count('members changed');
        for (const each of change.changes) this.#markDone(each, leader.id);
      },
    );
  }

  #markDone(change: MemberChange, leader: NodeId): void {
    const { coverage } = this.#dependencies;
    if (change.kind === 'promote') coverage.count('learner promoted');
    if (change.kind !== 'remove') return;
    if (change.id === leader) coverage.count('leader removed');
    if (!this.#dependencies.node(change.id).up) coverage.count('node removed while down');
  }
}
