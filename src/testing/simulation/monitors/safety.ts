import { STATE_KEY } from '../../../core/machine/framework/root-records.ts';
import type { Root } from '../../../core/machine/root/root.ts';
import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { AppendRequest, Message, SnapshotRequest } from '../../../core/raft/message.ts';
import type { SizedRecord } from '../../../core/records/record-view.ts';
import type { Replica } from '../../../core/replica/replica.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import type { Output } from '../../../core/replica/shared/output.ts';
import type { EncodedRecord } from '../../../core/replica/snapshots/snapshot-chunk.ts';
import { decodeAck, decodeChunk } from '../../../core/replica/snapshots/snapshot-chunk.ts';
import type { Codec } from '../../../lib/base/codec.ts';
import type { Index, NodeId, Term } from '../../../lib/base/flavor.ts';
import type { CallRecord, TimedReply } from '../calls.ts';
import { deepEqual } from '../deep-equal.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import { AcknowledgedIsSent } from '../properties/acknowledged-is-sent.ts';
import { AuditsAgree } from '../properties/audits-agree.ts';
import { CommitsCurrentTermOnly } from '../properties/commits-current-term-only.ts';
import { CommittedByAcknowledgement } from '../properties/committed-by-acknowledgement.ts';
import { CommittedByRequest } from '../properties/committed-by-request.ts';
import { CommittedIsDurable } from '../properties/committed-is-durable.ts';
import { ConfigurationSafety } from '../properties/configuration-safety.ts';
import { DurableBeforeResponse } from '../properties/durable-before-response.ts';
import { ElectedByMajority } from '../properties/elected-by-majority.ts';
import { ElectionRestriction } from '../properties/election-restriction.ts';
import { ElectionSafety } from '../properties/election-safety.ts';
import { LeaderAppendOnly } from '../properties/leader-append-only.ts';
import { LeaderCompleteness } from '../properties/leader-completeness.ts';
import { LeaseSafety } from '../properties/lease-safety.ts';
import { LogBounds } from '../properties/log-bounds.ts';
import { LogMatching } from '../properties/log-matching.ts';
import { NeverBackwards } from '../properties/never-backwards.ts';
import { NoVotePromisesHold } from '../properties/no-vote-promises-hold.ts';
import { OneVotePerTerm } from '../properties/one-vote-per-term.ts';
import { type ClusterView, Ledger, type Property } from '../properties/property.ts';
import { ReadsAreConfirmed } from '../properties/reads-are-confirmed.ts';
import { RepairRestores } from '../properties/repair-restores.ts';
import { checkReplicasEqual } from '../properties/replicas-equal.ts';
import { StateFollowsLog } from '../properties/state-follows-log.ts';
import { StateMachineSafety } from '../properties/state-machine-safety.ts';
import { TransferTargetIsCaughtUp } from '../properties/transfer-target-is-caught-up.ts';
import type { Coverage } from '../reports/coverage.ts';
import { claim } from '../violation.ts';
import { QuietTurns } from './quiet-turns.ts';
import { Reference } from './reference.ts';
import { SpareReplacementChecker } from './spare-replacement-checker.ts';

export interface SafetyOptions {
  readonly nodes: readonly SimulatedNode[];
  readonly cluster: ClusterView;
  readonly root: Root;
  readonly codec: Codec;
  readonly coverage: Coverage;
  /** Maximum number of in-flight append requests to one follower. */
  readonly inflightAppendsMax: number;
  /** Whether clock drift has been within the limit that leader leases assume, for at least the last lease duration. */
  readonly areClocksBound: () => boolean;
}

/** In-flight append requests from one leader to one follower. */
interface Requests {
  readonly term: Term;
  /** For each unacknowledged append request, the index of its last entry. */
  readonly open: readonly Index[];
}

/** The last snapshot chunk that was sent to a follower. */
interface Sent {
  readonly from: NodeId;
  readonly stream: number;
  readonly chunk: number;
  readonly last: boolean;
  /** The node that sent the previous snapshot stream. */
  readonly earlierFrom: NodeId | undefined;
}

/** Runs all safety checks that apply while a run is in progress. */
export class Safety {
  readonly ledger: Ledger = new Ledger();
  readonly elections: ElectionSafety = new ElectionSafety();
  readonly reference: Reference;
  readonly #nodes: readonly SimulatedNode[];
  readonly #cluster: ClusterView;
  readonly #root: Root;
  readonly #codec: Codec;
  readonly #coverage: Coverage;
  readonly #properties: readonly Property[];
  /** The `afterTurn` methods of all safety properties, bound in advance to avoid a method lookup on every call. */
  readonly #checks: readonly Property['afterTurn'][];
  readonly #heartbeatChecks: readonly Property['afterTurn'][];
  readonly #quiet = new QuietTurns();
  readonly #snapshotMarks: SnapshotMarks;
  readonly #appendMarks: AppendMarks;
  readonly #spareReplacement: SpareReplacementChecker;
  readonly #configurationIndex = new Map<NodeId, Index>();

  constructor({ nodes, cluster, root, codec, coverage, inflightAppendsMax, areClocksBound }: SafetyOptions) {
    this.#nodes = nodes;
    this.#cluster = cluster;
    this.#root = root;
    this.#codec = codec;
    this.#coverage = coverage;
    this.#snapshotMarks = new SnapshotMarks(codec, coverage);
    this.#appendMarks = new AppendMarks(inflightAppendsMax, coverage);
    this.#spareReplacement = new SpareReplacementChecker(coverage);
    this.reference = new Reference(root, codec, this.ledger);
    // Order matters: `StateMachineSafety` adds newly committed entries to the ledger, so properties that need these
    // entries must come after it.
    this.#properties = [
      this.elections,
      new OneVotePerTerm(),
      new ElectionRestriction(),
      new ElectedByMajority(),
      new LeaderAppendOnly(),
      new CommitsCurrentTermOnly(),
      new AcknowledgedIsSent(),
      new CommittedByAcknowledgement(),
      new CommittedByRequest(),
      new ReadsAreConfirmed(this.ledger),
      new LogMatching(),
      new StateMachineSafety(this.ledger),
      new StateFollowsLog(this.reference),
      new LeaderCompleteness(this.ledger),
      new CommittedIsDurable(this.ledger),
      new DurableBeforeResponse(),
      new NeverBackwards(),
      new LogBounds(),
      new RepairRestores(),
      new LeaseSafety(areClocksBound),
      new NoVotePromisesHold(areClocksBound),
      new TransferTargetIsCaughtUp(),
      new ConfigurationSafety(this.ledger),
      new AuditsAgree(),
    ];
    this.#checks = checksOf(this.#properties);
    this.#heartbeatChecks = checksOf(this.#properties.filter(({ hearsHeartbeats }) => hearsHeartbeats));
  }

  started(node: SimulatedNode): void {
    const raft = node.replica?.inspect();
    if (raft === undefined) return;
    this.#quiet.restarted(node.id);
    this.#configurationIndex.delete(node.id);
    for (const property of this.#properties) property.restarted?.(node.id, raft);
  }

  turned(node: SimulatedNode, inputs: readonly Input[], output: Output): void {
    const raft = node.replica?.inspect();
    if (raft === undefined) return;
    const stateIndex = raft.isStateLost ? undefined : node.replica?.applied.index;
    const turn = { id: node.id, raft, stateIndex, inputs, output, cluster: this.#cluster };
    this.#spareReplacement.turned(turn);
    const loudness = this.#quiet.classify(raft, inputs, output);
    if (loudness === 'quiet') return;
    if (node.replica?.needsTick === true) this.#coverage.count('thrifty read round');
    for (const { from, what } of output.contradictions) {
      claim(false, 'sound nodes contradict nobody', () => `node ${from} to node ${node.id}: ${what}`);
    }
    if (loudness === 'heartbeats') {
      for (const check of this.#heartbeatChecks) check(turn);
      return;
    }
    for (const check of this.#checks) check(turn);
    this.#markTurn(node, inputs, output);
  }

  /**
   * Compares a query's result with the reference model, if both are at the same log index.
   *
   * @param root - the state machines of the node that responded
   */
  checkReply(call: CallRecord['call'], reply: TimedReply, root: Root = this.#root): void {
    if (reply.kind !== 'result' || call.kind !== 'query' || reply.index !== this.reference.index) return;
    const expected = root.query(this.reference.tree, call.machine, call.body);
    const visible = (result: unknown): unknown =>
      root.builtIn.get(call.machine)?.hideExpired?.(result, reply.wallMs ?? 0) ?? result;
    claim(
      expected.kind === 'answered' && deepEqual(visible(expected.result), reply.result),
      'reads are right',
      () => `a query of ${call.machine} at index ${reply.index} gave ${JSON.stringify(reply.result)}`,
    );
    this.#coverage.count('query held to the reference');
  }

  /**
   * Checks that nodes with the same applied index have identical records, by comparing every record. Returns one
   * node for each distinct applied index.
   */
  compareReplicas(): readonly SimulatedNode[] {
    const states = [];
    for (const node of this.#nodes) {
      const { id, replica } = node;
      if (replica === undefined) continue;
      // Uses the replica's applied index, which may be lower than Raft's: a node of an outdated release does not apply
      // all the entries that Raft hands to it.
      const { appliedIndex } = replica.status();
      let records: Iterable<EncodedRecord> = encodedRecords(replica, this.#codec);
      // A node gets `Subject.startState` when it starts, but not when it discards its state for a snapshot.
      if (appliedIndex === 0) records = [...records].filter(([key]) => key !== STATE_KEY);
      states.push({ id, appliedIndex, node, records });
    }
    return checkReplicasEqual(states).map(({ node }) => node);
  }

  #markTurn(
    node: SimulatedNode,
    inputs: readonly Input[],
    { write, replaceState, replies, send }: Output,
  ): void {
    for (const reply of replies) {
      if (reply.kind !== 'error') continue;
      if (reply.code === 'LEADERSHIP_LOST')
        this.#coverage.count('command given up by a node that no longer leads');
    }
    for (const message of send) {
      this.#snapshotMarks.observe(message);
      if (message.kind === 'append-request') this.#appendMarks.sent(message, node.replica?.inspect());
      if (message.kind === 'state-hash') this.#coverage.count('state hash sent to a peer');
    }
    if (write?.truncateFrom !== undefined) {
      this.#coverage.count('conflicting entries cut');
      if (write.truncateFrom <= node.disk.lastIndex)
        this.#coverage.count('conflicting entries cut that were on disk');
    }
    const { configurationIndex = 0 } = node.replica?.inspect() ?? {};
    if (configurationIndex < (this.#configurationIndex.get(node.id) ?? 0))
      this.#coverage.count('configuration rolled back');
    this.#configurationIndex.set(node.id, configurationIndex);
    if (replaceState !== undefined) this.#coverage.count('snapshot installed');
    if (write?.compactTo !== undefined) this.#coverage.count('log compacted');
    if (inputs.length > 1) this.#coverage.count('turn of several inputs');
  }
}

/**
 * Yields a replica's encoded records. Reads them lazily, because reading forces the replica to perform its
 * deferred record writes.
 */
function* encodedRecords(replica: Replica, codec: Codec): Generator<SizedRecord> {
  const view = replica.records.view();
  yield* view.encoded('', codec);
  view.close();
}

function checksOf(properties: readonly Property[]): readonly Property['afterTurn'][] {
  return properties.map((property) => property.afterTurn.bind(property));
}

/** Counts how often a leader reaches its limit of in-flight append requests to a follower. */
class AppendMarks {
  readonly #max: number;
  readonly #coverage: Coverage;
  readonly #requests = new Map<string, Requests>();

  constructor(max: number, coverage: Coverage) {
    this.#max = max;
    this.#coverage = coverage;
  }

  sent({ from, to, term, entries }: AppendRequest, raft: RaftInspection | undefined): void {
    const last = entries.at(-1);
    // Skips a limit of one in-flight request, because every request would reach that limit.
    if (last === undefined || this.#max === 1) return;
    const name = `${from} to ${to}`;
    const before = this.#requests.get(name);
    const matchIndex = raft?.matchOf(to) ?? 0;
    const earlier = before?.term === term ? before.open.filter((index) => index > matchIndex) : [];
    // A leader that resends entries has abandoned its earlier requests for them.
    const open = [...earlier.filter((index) => index < last.index), last.index];
    this.#requests.set(name, { term, open });
    if (open.length === this.#max) this.#coverage.count('appends in flight at their limit');
  }
}

/** Counts interruptions, retransmissions and other events during snapshot transfers. */
class SnapshotMarks {
  readonly #codec: Codec;
  readonly #coverage: Coverage;
  readonly #sent = new Map<NodeId, Sent>();

  constructor(codec: Codec, coverage: Coverage) {
    this.#codec = codec;
    this.#coverage = coverage;
  }

  observe(message: Message): void {
    if (message.kind === 'snapshot-request') this.#request(message);
    if (message.kind !== 'snapshot-response') return;
    const response = decodeAck(this.#codec, message.data);
    if (response?.status === 'again') this.#coverage.count('snapshot chunk asked for again');
    if (response?.status === 'unusable') this.#coverage.count('snapshot stream refused');
    if (response?.holdsMore === true) this.#coverage.count('snapshot held of which a part was reported');
  }

  #request(request: SnapshotRequest): void {
    const chunk = decodeChunk(this.#codec, request.data);
    if (chunk === undefined) return;
    const before = this.#sent.get(request.to);
    const continues = before?.from === request.from && before.stream === chunk.stream;
    if (continues && request.chunk <= before.chunk) this.#coverage.count('snapshot chunk repeated');
    if (!continues && before !== undefined && before.chunk > 0 && !before.last) {
      this.#coverage.count('snapshot interrupted');
    }
    const earlierFrom = continues ? before.earlierFrom : before?.from;
    if (chunk.kind === 'range' && chunk.data === undefined) {
      const isSame = earlierFrom === request.from;
      this.#coverage.count(isSame ? 'snapshot resumed' : 'snapshot resumed under another leader');
    }
    const { from, last } = request;
    this.#sent.set(request.to, { from, stream: chunk.stream, chunk: request.chunk, last, earlierFrom });
  }
}
