import { alerts } from '../../../src/core/machine/features/alerts/alerts.ts';
import { leaderPreference } from '../../../src/core/machine/features/leader/leader-preference.ts';
import { maintenanceMode } from '../../../src/core/machine/features/maintenance/maintenance-mode.ts';
import { queue } from '../../../src/core/machine/features/queue/queue.ts';
import { spare } from '../../../src/core/machine/features/spare/spare.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import { createRoot } from '../../../src/core/machine/root/root.ts';
import type { TimeLimit } from '../../../src/core/machine/root/time-limit/time-limit.ts';
import { createTimedRoot } from '../../../src/core/machine/root/time-limit/timed-root.ts';
import { createKv } from '../../../src/core/machine/store/kv/kv.ts';
import { lease } from '../../../src/core/machine/store/lease/lease.ts';
import {
  bootstrapConfiguration,
  type Configuration,
  NO_CONFIGURATION,
} from '../../../src/core/raft/configuration.ts';
import type { Entry, HardState, Position } from '../../../src/core/raft/entry.ts';
import type { LogWrite } from '../../../src/core/raft/log-writer.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { OverrunNote } from '../../../src/core/replica/apply/overruns/timed-apply.ts';
import { Replica } from '../../../src/core/replica/replica.ts';
import type { ReplicaConfig } from '../../../src/core/replica/shared/config.ts';
import type { Consistency, Input, Now } from '../../../src/core/replica/shared/input.ts';
import type { Output, ReplicaReply, WatchOutput } from '../../../src/core/replica/shared/output.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { sha256Digest } from '../../../src/lib/codec/sha256-digest.ts';
import { PACKING } from '../../node/storage/contract/stored-records.ts';

export const members: readonly NodeId[] = [1, 2, 3];

const FORMED: Configuration = bootstrapConfiguration(
  members.map((member) => ({ id: member, address: `node-${member}`, incarnation: '' })),
);

export const HEARTBEAT_TICKS = 3;

function configOf(id: NodeId, protocol: number, applyEntriesMin: number): ReplicaConfig {
  return {
    raft: {
      id,
      electionTicksMin: 10,
      electionTicksMax: 20,
      heartbeatTicks: HEARTBEAT_TICKS,
      tickMs: 10,
      clockDriftMax: 0.1,
      holdsCommitNotice: false,
      loneBytesMax: 0,
      appendEntriesMax: 100,
      appendBytesMax: 10_000,
      inflightAppendsMax: 8,
      uncommittedBytesMax: 100_000,
      logPackEntries: 3,
      committedBytesMax: 100_000,
      pendingReadsMax: 100,
      readTicksMax: 40,
      promoteLagEntriesMax: 10,
      unappliedEntriesMax: 1_000,
      unappliedBytesMax: 1_000_000,
      diskStallTicks: 10,
    },
    protocol,
    applyEntriesMin,
    pendingCommandsMax: 100,
    txnChunkBytes: 500,
    pendingQueriesMax: 100,
    queryWorkPerTurn: 8,
    queriesOpenMax: 2,
    queryTicksMax: 5,
    queryHeldBytesMax: 100_000,
    machineTimeMs: 1_000,
    machineDryRunsPerSecond: 100,
    watchesMax: 10,
    watchBytesPerTurnMax: 10_000,
    stateBytesMax: 1_000_000,
    idempotencyBytesMax: 0,
    diskValueBytesMax: 1_024 ** 3,
    blockingReadsMax: 0,
    auditTicks: 20,
    auditRecordsPerTick: 64,
    stateWriteTicks: 3,
    stateWriteEntriesMax: 100,
    logEntriesMax: 50,
    logCompactionBytes: 1_000_000,
    logBytesMax: 1_000_000,
    logEntriesKept: 5,
    stateWriteChangesMax: 1000,
    stateOpenRecordsMax: 8,
    stateWriteBytesMax: 1_000_000,
    snapshotChunkBytes: 200,
    snapshotWindowChunks: 4,
    snapshotBytesPerSecond: 1_000_000,
    snapshotBytesPerTurn: 1000,
    snapshotRetryTicks: 5,
  };
}

/** A state machine with a command that the last release does not know. */
const growing: AnyMachine = {
  name: 'growing',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: () => ({ result: null, events: [] }),
  query: () => null,
  since: (command) => (command === 'new' ? PROTOCOL_VERSION : PROTOCOL_VERSION_MIN),
};

/** A node with a disk that stores everything immediately. It records its replies. */
export class TestNode {
  replica: Replica;
  readonly replies: ReplicaReply[] = [];
  readonly watches: WatchOutput[] = [];
  #hardState: HardState = { term: 0, vote: undefined };
  #base: Position = { index: 0, term: 0 };
  #entries: Entry[] = [];
  #applied: Position = { index: 0, term: 0 };
  readonly #records = new Map<string, unknown>();
  readonly #staged = new Map<string, Uint8Array>();

  /** Members of the newest configuration that the replica reported. */
  talksTo: readonly NodeId[] = [];
  removed = false;
  outdated = false;

  /** The latest protocol version that the node supports, effective from its next start. */
  protocol: number;

  /** Memory of the node, effective from its next start. Without it, the store's size limit comes from the configuration. */
  memoryBytes: number | undefined;

  /** State machines besides `kv`, effective from the next start. */
  machines: readonly AnyMachine[] = [growing, alerts, lease, maintenanceMode, queue, spare, leaderPreference];

  /** Limits that differ from the usual ones, effective from the next start. */
  limits: Partial<ReplicaConfig> = {};

  /** Error of this node's wall clock. */
  wallAheadMs = 0;

  /** Time limit for custom state machines, effective from the next start. */
  timeLimit: (() => TimeLimit) | undefined;
  #overrunNote: OverrunNote | undefined;

  /** While set, the disk confirms neither a received snapshot nor any later write. */
  holdsSnapshot = false;
  #unconfirmed: Input[] | undefined;

  readonly #id: NodeId;
  readonly #applyEntriesMin: number;

  /**
   * @param configuration - the configuration that the cluster was formed with; `NO_CONFIGURATION` for a node that joins
   *   later
   */
  constructor(
    id: NodeId,
    configuration: Configuration = FORMED,
    protocol: number = PROTOCOL_VERSION,
    applyEntriesMin = 1,
  ) {
    this.#id = id;
    this.protocol = protocol;
    this.#applyEntriesMin = applyEntriesMin;
    this.replica = this.#start(id, configuration);
  }

  /** Restarts the node, as after a crash, with the contents of its disk. */
  restart(configuration: Configuration = FORMED): void {
    this.replica = this.#start(this.#id, configuration);
  }

  #start(id: NodeId, configuration: Configuration): Replica {
    const machines = [createKv(), ...this.machines];
    return new Replica({
      config: {
        ...configOf(id, this.protocol, this.#applyEntriesMin),
        ...this.limits,
        memoryBytes: this.memoryBytes,
        fitsMemory: this.memoryBytes !== undefined,
      },
      root: this.timeLimit === undefined ? createRoot(machines) : createTimedRoot(machines, this.timeLimit),
      overrunNotes: { restored: this.#overrunNote, save: (note) => (this.#overrunNote = note) },
      codec: msgpackCodec,
      digest: sha256Digest,
      random: new SeededRandom(id),
      restored: {
        hardState: this.#hardState,
        base: this.#base,
        entries: [...this.#entries],
        tree: this.#tree(),
        applied: this.#applied,
        configuration,
      },
    });
  }

  #tree(): RecordTree {
    const tree = RecordTree.untracked(PACKING);
    for (const [key, value] of this.#records) tree.put(key, value);
    return tree;
  }

  /** Runs turns until there is nothing left to do. Returns the messages to send. */
  run(inputs: readonly Input[], now: Now): Message[] {
    const send: Message[] = [];
    let next = inputs;
    do {
      const output = this.replica.turn(next, { ...now, wallMs: now.wallMs + this.wallAheadMs });
      send.push(...output.send);
      this.replies.push(...output.replies);
      this.watches.push(...output.watches);
      if (output.configuration !== undefined) this.talksTo = [...output.configuration.members.keys()];
      this.removed = output.removed;
      this.outdated = output.outdated;
      next = this.#confirm(output, this.#store(output));
    } while (next.length > 0 || this.replica.hasMore);
    return send;
  }

  /** Returns the completed writes that the replica is notified of now. */
  #confirm(output: Output, done: Input[]): Input[] {
    if (this.holdsSnapshot && output.replaceState !== undefined) this.#unconfirmed ??= [];
    if (this.#unconfirmed === undefined) return done;
    const all = [...this.#unconfirmed, ...done];
    this.#unconfirmed = this.holdsSnapshot ? all : undefined;
    return this.holdsSnapshot ? [] : all;
  }

  #store(output: Output): Input[] {
    const done: Input[] = [];
    for (const { key, value } of output.state?.changes ?? []) {
      if (value === undefined) this.#records.delete(key);
      else this.#records.set(key, value);
    }
    output.state?.changes.close();
    if (output.state !== undefined) this.#applied = output.state.applied;
    for (const step of output.stage) {
      if (step.kind === 'discard') {
        this.#staged.clear();
        continue;
      }
      for (const { key, encoded } of step.changes) {
        if (encoded === undefined) this.#staged.delete(key);
        else this.#staged.set(key, encoded);
      }
      done.push({ kind: 'staged', id: step.id });
    }
    if (output.replaceState !== undefined) {
      this.#records.clear();
      for (const [key, encoded] of this.#staged) this.#records.set(key, msgpackCodec.decode(encoded));
      this.#staged.clear();
      this.#applied = output.replaceState.applied;
    }
    if (output.write !== undefined) {
      this.#writeLog(output.write);
      done.push({ kind: 'written', write: output.write.id });
    }
    if (output.syncState) done.push({ kind: 'state-synced', index: this.#applied.index });
    return done;
  }

  #writeLog(write: LogWrite): void {
    if (write.hardState !== undefined) this.#hardState = write.hardState;
    if (write.reset !== undefined) {
      this.#base = write.reset;
      this.#entries = [];
    }
    const { truncateFrom, compactTo } = write;
    if (truncateFrom !== undefined) this.#entries = this.#entries.filter(({ index }) => index < truncateFrom);
    this.#entries.push(...write.entries);
    if (compactTo !== undefined) {
      const last = this.#entries.find(({ index }) => index === compactTo)!;
      this.#base = { index: last.index, term: last.term };
      this.#entries = this.#entries.filter(({ index }) => index > compactTo);
    }
  }

  /** Contents of the disk, to be compared with those of the replica. */
  get stored(): { hardState: HardState; base: Position; entries: Entry[]; records: Map<string, unknown> } {
    return { hardState: this.#hardState, base: this.#base, entries: this.#entries, records: this.#records };
  }
}

const versionOf = ({ replica }: TestNode): Input => {
  const { id: peer, protocol: version } = replica.status();
  return { kind: 'peer-version', peer, version };
};

/** Nodes that exchange messages instantly, under a clock that only `tick` and `stop` advance. */
export class ReplicaCluster {
  readonly nodes: Map<NodeId, TestNode>;
  readonly cut: Set<NodeId> = new Set();
  #nowMs = 0;
  /** Time for which the hosts were suspended, during which only their wall clocks advanced. */
  #sleptMs = 0;
  #caller = 0;

  /** @param protocols - the protocol version that each node initially supports; by default that of this build */
  constructor(protocols: readonly number[] = [], applyEntriesMin = 1) {
    this.nodes = new Map(
      members.map((id, at) => [id, new TestNode(id, FORMED, protocols[at], applyEntriesMin)]),
    );
    for (const id of members) this.introduce(id);
  }

  /** Exchanges the supported protocol versions between this node and all others, as the connection handshake does. */
  introduce(id: NodeId): void {
    for (const [other, node] of this.nodes) {
      if (other === id) continue;
      this.turn(node, versionOf(this.node(id)));
      this.turn(this.node(id), versionOf(node));
    }
  }

  node(id: NodeId): TestNode {
    return this.nodes.get(id)!;
  }

  get leader(): TestNode {
    return [...this.nodes.values()].find(({ replica }) => replica.status().serving)!;
  }

  give(node: TestNode, ...inputs: Input[]): void {
    let messages = node.run(inputs, this.#now);
    while (messages.length > 0) messages = messages.flatMap((message) => this.#deliver(message));
  }

  /** Runs the turns of one node. The messages that it sends are returned, but not delivered. */
  turn(node: TestNode, ...inputs: readonly Input[]): Message[] {
    return node.run(inputs, this.#now);
  }

  #deliver(message: Message): Message[] {
    if (this.cut.has(message.from) || this.cut.has(message.to)) return [];
    return this.node(message.to).run([{ kind: 'message', message }], this.#now);
  }

  tick(times: number, idleTicks = 1): void {
    for (let n = 0; n < times; n++) {
      this.#nowMs += 10;
      for (const node of this.nodes.values()) this.give(node, { kind: 'tick', idleTicks });
    }
  }

  /** Adds a node with an empty disk, which knows no members. */
  join(id: NodeId): TestNode {
    const node = new TestNode(id, NO_CONFIGURATION);
    this.nodes.set(id, node);
    this.introduce(id);
    return node;
  }

  /** Gives the node an input that expects a reply. Returns a function that reads the replies to it. */
  ask(node: TestNode, makeInput: (caller: number) => Input): () => readonly ReplicaReply[] {
    const caller = ++this.#caller;
    this.give(node, makeInput(caller));
    return () => node.replies.filter((reply) => reply.caller === caller);
  }

  command(
    machine: string,
    body: unknown,
    session?: { id: number; sequence: number; ackedBelow: number },
  ): ReplicaReply {
    const caller = ++this.#caller;
    const { leader } = this;
    this.give(leader, { kind: 'command', caller, command: { machine, session, body }, by: 'internal' });
    return leader.replies.find((reply) => reply.caller === caller)!;
  }

  /** The time on the clock of all nodes. */
  get nowMs(): number {
    return this.#nowMs;
  }

  get #now(): Now {
    return { monotonicMs: this.#nowMs, wallMs: this.#nowMs + this.#sleptMs };
  }

  sleep(ms: number): void {
    this.#sleptMs += ms;
  }

  /** Lets time pass without any tick, as if every process were stopped. */
  stop(ms: number): void {
    this.#nowMs += ms;
  }

  query(
    node: TestNode,
    key: string,
    consistency: Consistency,
    maxStaleMs?: number,
  ): ReplicaReply | undefined {
    const caller = ++this.#caller;
    const body = { kind: 'get', key };
    this.give(node, { kind: 'query', caller, machine: 'kv', body, consistency, maxStaleMs, by: 'internal' });
    return node.replies.find((reply) => reply.caller === caller);
  }

  open(): number {
    const reply = this.command('sessions', { kind: 'open', ttlMs: 60_000 });
    if (reply.kind !== 'result') throw new Error(reply.message);
    return (reply.result as { readonly id: number }).id;
  }
}

/** A cluster of three nodes, one of which leads. */
export function started(): ReplicaCluster {
  const cluster = new ReplicaCluster();
  cluster.tick(60);
  return cluster;
}

export const put = (key: string): unknown => ({ kind: 'put', key, value: new Uint8Array([1, 2, 3]) });
