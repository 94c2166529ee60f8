import { decodeConfiguration, encodeConfiguration } from '../../../core/raft/configuration-codec.ts';
import {
  bootstrapConfiguration,
  type Configuration,
  NO_CONFIGURATION,
} from '../../../core/raft/configuration.ts';
import type { Entry, HardState, Position } from '../../../core/raft/entry.ts';
import type { LogWrite } from '../../../core/raft/log-writer.ts';
import type { Message } from '../../../core/raft/message.ts';
import type { RaftConfig } from '../../../core/raft/raft-config.ts';
import { Raft } from '../../../core/raft/raft.ts';
import type { ReadyRead } from '../../../core/raft/read-rounds.ts';
import type { Ready } from '../../../core/raft/ready.ts';
import { assert, present } from '../../../lib/base/assert.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import { type RebasedLog, rebaseDamagedLog } from '../../../node/disk/damaged-log.ts';
import { fit } from '../../../node/disk/restore.ts';

/** Raft configuration with round numbers: an election timeout of 10 to 19 ticks, a heartbeat every tick, no leases. */
export const RAFT_CONFIG: Omit<RaftConfig, 'id'> = {
  electionTicksMin: 10,
  electionTicksMax: 19,
  heartbeatTicks: 1,
  tickMs: 10,
  clockDriftMax: 0,
  leaseIdleMs: Infinity,
  holdsCommitNotice: false,
  loneBytesMax: 0,
  appendEntriesMax: 100,
  appendBytesMax: 1_000,
  inflightAppendsMax: 4,
  uncommittedBytesMax: 1_000,
  logPackEntries: 3,
  committedBytesMax: 1_000,
  pendingReadsMax: 10,
  readTicksMax: 30,
  promoteLagEntriesMax: 5,
  unappliedEntriesMax: 1_000,
  unappliedBytesMax: 1_000_000,
  diskStallTicks: 10,
};

/** Returns a configuration in which every member votes. */
export function votersOnly(ids: readonly NodeId[]): Configuration {
  return bootstrapConfiguration(ids.map((id) => ({ id, address: '', incarnation: '' })));
}

/** Contents of a node's disk: exactly the writes that were applied to it. */
export class Disk {
  hardState: HardState = { term: 0, vote: undefined };
  base: Position = { index: 0, term: 0 };
  entries: Entry[] = [];
  /** Position of the last applied entry. The state is held in memory, but is treated as stored here. */
  applied: Position = { index: 0, term: 0 };
  /** Configuration as of `applied`. */
  configuration: Configuration;
  configurationIndex: Index = 0;

  constructor(configuration: Configuration) {
    this.configuration = configuration;
  }

  /** Indexes of entries that can no longer be read. */
  readonly lost: Set<Index> = new Set();

  get lastIndex(): Index {
    return this.base.index + this.entries.length;
  }

  /** Returns the log that a starting node reads from this disk, given that its applied state is intact. */
  open(): RebasedLog {
    const { hardState, base, lost, applied } = this;
    const intact = this.entries.filter(({ index }) => !lost.has(index));
    const gap = this.entries.findIndex(({ index }) => lost.has(index));
    if (gap < 0) return { contents: { hardState, base, entries: intact }, rebase: undefined };
    const starts = [base, ...this.entries].filter(({ term }, at, all) => all[at - 1]?.term !== term);
    const { index, term } = present(this.entries.at(-1), 'there is a gap');
    const damage = {
      first: base.index + gap + 1,
      anchor: { index, term },
      beyond: intact.slice(gap),
      terms: starts,
      what: '',
    };
    return rebaseDamagedLog({ hardState, base, entries: intact.slice(0, gap), damage }, applied);
  }

  apply(write: LogWrite): void {
    if (write.hardState !== undefined) this.hardState = write.hardState;
    const { reset } = write;
    if (reset !== undefined) {
      const kept = write.fills === true ? this.entries.filter(({ index }) => index > reset.index) : [];
      this.base = reset;
      this.entries = kept;
    }
    if (write.truncateFrom !== undefined) {
      assert(write.truncateFrom > this.base.index, 'a truncation is behind the base');
      assert(write.truncateFrom <= this.lastIndex, 'a truncation cuts something');
      this.entries.length = write.truncateFrom - this.base.index - 1;
    }
    for (const entry of write.entries) {
      this.lost.delete(entry.index);
      if (write.fills === true) {
        assert(entry.index <= this.lastIndex, 'what is filled lies within the log');
        assert(this.entries[entry.index - this.base.index - 1]?.term === entry.term, 'it is what was lost');
        this.entries[entry.index - this.base.index - 1] = entry;
        continue;
      }
      assert(entry.index === this.lastIndex + 1, 'a write leaves no gap on the disk');
      this.entries.push(entry);
    }
    if (write.compactTo !== undefined) {
      const dropped = this.entries.splice(0, write.compactTo - this.base.index);
      const last = present(dropped.at(-1), 'a compaction drops something');
      assert(last.index === write.compactTo, 'a compaction ends at an entry');
      this.base = { index: last.index, term: last.term };
    }
    for (const index of this.lost) {
      if (index <= this.base.index || index > this.lastIndex) this.lost.delete(index);
    }
  }
}

/** One member: a `Raft`, its disk, and its pending writes. */
export class Member {
  readonly config: RaftConfig;
  readonly disk: Disk;
  /** Writes that `ready` returned, and that are not on the disk yet. */
  writes: LogWrite[] = [];
  raft: Raft;
  isUp = true;
  /** Entries applied to the state since the member was created. A snapshot is listed by its position. */
  applied: (Entry | { readonly snapshot: Position })[] = [];
  reads: ReadyRead[] = [];
  abortedReads: number[] = [];
  #clockMs = 0;
  readonly #randoms: () => Random;
  readonly #core: typeof Raft;

  constructor(config: RaftConfig, configuration: Configuration, randoms: () => Random, core: typeof Raft) {
    this.config = config;
    this.disk = new Disk(configuration);
    this.#randoms = randoms;
    this.#core = core;
    this.raft = this.#start();
  }

  /** Crashes the node, losing its memory and every incomplete write. */
  crash(): void {
    this.isUp = false;
    this.writes = [];
  }

  /** Simulates the loss of the node's applied state. The log is kept. */
  loseState(): void {
    this.disk.applied = { index: 0, term: 0 };
  }

  /** Advances the node's clock. From now on, the node gets its time from this clock and not from ticks. */
  pass(ms: number): void {
    this.raft.setTime(this.#clockMs);
    this.#clockMs += ms;
    this.raft.setTime(this.#clockMs);
  }

  restart(): void {
    this.raft = this.#start();
    this.isUp = true;
  }

  /** Completes the `count` oldest writes. */
  complete(count: number): void {
    for (const write of this.writes.splice(0, count)) {
      this.disk.apply(write);
      this.raft.written(write.id);
    }
  }

  /** Replaces the whole state with a snapshot. */
  install(snapshot: Position, configuration: Configuration): void {
    this.applied.push({ snapshot });
    this.disk.applied = snapshot;
    this.disk.configuration = configuration;
    this.disk.configurationIndex = snapshot.index;
    this.raft.installSnapshot(snapshot, configuration);
  }

  #start(): Raft {
    const { contents, rebase } = this.disk.open();
    if (rebase !== undefined) this.disk.apply({ id: 0, reset: rebase, fills: true, entries: [] });
    const { applied, configuration } = this.disk;
    const found = fit(contents, applied);
    if (found.kind === 'reset') {
      this.disk.apply({ id: 0, hardState: found.hardState, reset: applied, entries: [] });
    }
    const restored =
      found.kind === 'fits' ? contents : { hardState: found.hardState, base: applied, entries: [] };
    return new this.#core(this.config, this.#randoms(), {
      ...restored,
      appliedIndex: applied.index,
      configuration,
      configurationIndex: Math.min(this.disk.configurationIndex, applied.index),
    });
  }
}

/** Members and their messages. Nothing is automatic: the test decides what is delivered, written and dropped, and when. */
export class Cluster {
  readonly members: Member[];
  network: Message[] = [];
  /** Whether members report committed entries as applied at once. A test of slow followers reports them itself. */
  reportsApplied = true;
  readonly #join: () => Member;

  /** @param randoms - returns a source of random numbers for each start of a member */
  constructor(
    size: number,
    randoms: () => Random,
    config: Partial<RaftConfig> = {},
    core: typeof Raft = Raft,
  ) {
    const ids = Array.from({ length: size }, (_, n) => n + 1);
    const configuration = votersOnly(ids);
    this.members = ids.map(
      (id) => new Member({ ...RAFT_CONFIG, ...config, id }, configuration, randoms, core),
    );
    this.#join = () => {
      const id = this.members.length + 1;
      return new Member({ ...RAFT_CONFIG, ...config, id }, NO_CONFIGURATION, randoms, core);
    };
  }

  /** Adds a node with the next id and an empty disk, which knows no other members. */
  join(): Member {
    const member = this.#join();
    this.members.push(member);
    return member;
  }

  member(id: NodeId): Member {
    return present(this.members[id - 1], 'the cluster has this member');
  }

  /** Takes a member's pending output from `raft.ready()`: puts its messages on the network and queues its write. */
  turn(member: Member): Ready {
    const ready = member.raft.ready();
    if (ready.write !== undefined) member.writes.push(ready.write);
    this.network.push(...ready.send);
    const { disk } = member;
    for (const entry of ready.committed) {
      assert(
        disk.entries[entry.index - disk.base.index - 1] === entry,
        'what is handed out is on the own disk',
      );
      assert(entry.index === member.disk.applied.index + 1, 'each entry is handed out once, in order');
      member.applied.push(entry);
      member.disk.applied = { index: entry.index, term: entry.term };
      if (entry.kind !== 'configuration') continue;
      disk.configuration = decodeConfiguration(entry.data);
      disk.configurationIndex = entry.index;
    }
    if (this.reportsApplied) member.raft.applying.applied(disk.applied.index);
    member.reads.push(...ready.reads);
    member.abortedReads.push(...ready.abortedReads);
    for (const to of ready.snapshotsWanted) {
      const envelope = { from: member.config.id, to, term: member.raft.term };
      const { applied } = member.disk;
      const data = encodeConfiguration(member.disk.configuration);
      this.network.push({
        kind: 'snapshot-request',
        ...envelope,
        snapshot: applied,
        chunk: 0,
        last: true,
        data,
      });
    }
    for (const { snapshot, data } of ready.snapshotChunks.slice(0, 1)) {
      // A snapshot forged by a test contains no configuration.
      member.install(snapshot, data.length === 0 ? disk.configuration : decodeConfiguration(data));
    }
    return ready;
  }

  deliver(message: Message): void {
    const member = this.member(message.to);
    const contradiction = member.isUp ? member.raft.step(message) : undefined;
    assert(contradiction === undefined, contradiction?.what ?? 'a correct node contradicts no peer');
  }
}
