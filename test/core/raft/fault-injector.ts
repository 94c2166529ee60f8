import { decodeConfiguration } from '../../../src/core/raft/configuration-codec.ts';
import type { Configuration, MemberChange } from '../../../src/core/raft/configuration.ts';
import type { Entry } from '../../../src/core/raft/entry.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import type { Raft } from '../../../src/core/raft/raft.ts';
import { present } from '../../../src/lib/base/assert.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import type { Cluster, Disk, Member } from '../../../src/testing/simulation/scenario/cluster.ts';
import type { SafetyChecker } from './safety-checker.ts';

/** Probability of each event, from 0 to 1. */
export interface FaultRates {
  readonly loss: number;
  readonly repeat: number;
  readonly reorder: number;
  readonly crash: number;
  readonly partition: number;
  readonly propose: number;
  /** Probability that an entry is lost from the disk when its node restarts. */
  readonly rot?: number;
  /** Probability of a membership change. There are none if undefined. */
  readonly change?: number;
  /** Probability of a leadership transfer. There are none if undefined. */
  readonly transfer?: number;
}

/** At most this many nodes join the cluster. */
const MEMBERS_MAX = 7;

/** Injects random faults and events into a cluster, one at a time, and then heals it so that it must recover. */
export class FaultInjector {
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #rates: FaultRates;
  readonly #witness: SafetyChecker;
  /** Links that lose every message, as `from>to`. */
  readonly #cuts = new Set<string>();

  constructor(cluster: Cluster, random: SeededRandom, weather: FaultRates, witness: SafetyChecker) {
    this.#cluster = cluster;
    this.#random = random;
    this.#rates = weather;
    this.#witness = witness;
  }

  step(): void {
    const random = this.#random;
    const member = random.pick(this.#cluster.members);
    if (random.chance(this.#rates.partition)) this.#partition();
    if (!member.isUp) {
      if (random.chance(0.05)) this.#restart(member);
    } else if (random.chance(this.#rates.crash)) {
      // Some of the unfinished writes reach the disk, although the node never learns of it.
      for (const write of member.writes.splice(0, random.integer(0, member.writes.length)))
        member.disk.apply(write);
      member.crash();
    } else {
      this.#use(member);
      for (let n = 0; n < 3; n++) this.#deliverOne();
      if (random.chance(0.5)) member.complete(random.integer(0, member.writes.length));
      if (random.chance(0.7)) this.#cluster.turn(member);
    }
  }

  /** Heals all faults: every message is delivered, and every write completes. */
  heal(): void {
    const { members, network } = this.#cluster;
    for (const member of members) if (!member.isUp) this.#restart(member);
    for (let round = 0; round < 400; round++) {
      for (const member of members) {
        if (round % 4 === 0) member.raft.tick();
        // A snapshot may have been lost before the faults were healed.
        if (round % 100 === 0) for (const { config } of members) member.raft.snapshotFailed(config.id);
        member.complete(member.writes.length);
        if (member.raft.hasReady) this.#cluster.turn(member);
      }
      for (const message of network.splice(0)) this.#cluster.deliver(message);
    }
  }

  #use(member: Member): void {
    const { raft, disk } = member;
    const random = this.#random;
    if (random.chance(0.15)) raft.tick();
    if (random.chance(this.#rates.propose)) raft.propose([new Uint8Array(random.integer(0, 40))]);
    if (this.#rates.change !== undefined) {
      raft.recordConfiguration();
      if (random.chance(this.#rates.change)) this.#change(raft);
    }
    if (random.chance(this.#rates.transfer ?? 0)) {
      const to = random.integer(0, this.#cluster.members.length);
      raft.transferLeadership(to === 0 ? undefined : to);
    }
    if (random.chance(0.01)) raft.peerUnreachable(random.integer(1, this.#cluster.members.length));
    if (random.chance(0.01)) raft.peerSending(random.integer(1, this.#cluster.members.length));
    if (random.chance(0.02)) raft.readIndex(this.#witness.readRequested());
    if (random.chance(0.02)) raft.snapshotFailed(random.integer(1, this.#cluster.members.length));
    if (random.chance(0.01) && !this.#isAnyDamaged(member))
      raft.compact(Math.max(0, disk.applied.index - random.integer(0, 3)));
  }

  /**
   * Whether another node has lost entries. It can get them only from a log that is not compacted, since only
   * a leader sends snapshots.
   */
  #isAnyDamaged(except: Member): boolean {
    return this.#cluster.members.some((member) => member !== except && member.disk.lost.size > 0);
  }

  /** Requests a random membership change that is usually valid. */
  #change(raft: Raft): void {
    const random = this.#random;
    if (raft.role !== 'leader') return;
    const { configuration } = raft;
    const { nextId } = configuration;
    const ids = [...configuration.members.keys()];
    const changes = Array.from({ length: random.integer(1, 3) }, (): MemberChange => {
      const kind = random.pick([
        'add-learner',
        'add-voter',
        'promote',
        'promote',
        'demote',
        'remove',
      ] as const);
      if (kind !== 'add-learner' && kind !== 'add-voter') return { kind, id: random.pick(ids) };
      return { kind, member: { id: nextId, address: '', incarnation: '' } };
    });
    if (nextId > MEMBERS_MAX && changes.some(({ kind }) => kind.startsWith('add'))) return;
    if (nextId > this.#cluster.members.length) this.#cluster.join();
    raft.changeMembers({ changes, transition: random.pick(['auto', 'joint']) });
  }

  #deliverOne(): void {
    const random = this.#random;
    const { network } = this.#cluster;
    if (network.length === 0) return;
    const at = random.chance(this.#rates.reorder) ? random.integer(0, network.length - 1) : 0;
    const message: Message = present(network[at], 'the network holds the message');
    if (!random.chance(this.#rates.repeat)) network.splice(at, 1);
    if (random.chance(this.#rates.loss) || this.#cuts.has(`${message.from}>${message.to}`)) return;
    this.#cluster.deliver(message);
  }

  #restart(member: Member): void {
    const { members } = this.#cluster;
    // One of three nodes may lose its state. The other nodes hold everything that is committed, and can lead.
    const isFixed = this.#rates.change === undefined;
    if (isFixed && members.length >= 3 && member === members[0] && this.#random.chance(0.3))
      member.loseState();
    this.#rot(member);
    member.restart();
  }

  /**
   * Drops random entries from the disk, but only those that another node still holds. No cluster could recover any others.
   */
  #rot(member: Member): void {
    const { disk } = member;
    const { rot = 0 } = this.#rates;
    // If a gap reaches into the state, the log restarts after the gap. Like a compaction, this must wait while another
    // node has lost entries.
    const protectedTo = this.#isAnyDamaged(member) ? disk.applied.index : 0;
    // Members from which the node will request an entry, according to the preceding configurations, which it has
    // recovered by then.
    let { members } = disk.configuration;
    for (const entry of disk.entries) {
      const mayRot = entry.index > protectedTo && this.#isElsewhere(disk, entry, members);
      if (mayRot && this.#random.chance(rot)) disk.lost.add(entry.index);
      const counts = entry.kind === 'configuration' && entry.index > disk.configurationIndex;
      if (counts) ({ members } = decodeConfiguration(entry.data));
    }
  }

  #isElsewhere(own: Disk, { index, term }: Entry, members: Configuration['members']): boolean {
    return this.#cluster.members.some(({ config, disk, isUp, raft }) => {
      if (disk === own || !members.has(config.id)) return false;
      // An entry that is compacted in memory will soon be gone from the disk too.
      if (isUp && index < raft.firstIndex) return false;
      return disk.entries[index - disk.base.index - 1]?.term === term && !disk.lost.has(index);
    });
  }

  /** Cuts some links and heals the others, in one direction or in both. */
  #partition(): void {
    this.#cuts.clear();
    const rate = this.#random.pick([0, 0.2, 0.5]);
    for (const { config: one } of this.#cluster.members) {
      for (const { config: other } of this.#cluster.members) {
        if (!this.#random.chance(rate)) continue;
        this.#cuts.add(`${one.id}>${other.id}`);
        if (this.#random.chance(0.7)) this.#cuts.add(`${other.id}>${one.id}`);
      }
    }
  }
}
