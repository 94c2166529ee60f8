import type { ReplicaReply } from '../../../core/replica/shared/output.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { partitionPoint } from '../../../lib/base/partition-point.ts';
import type { SimulatedCall, CallRecord } from '../calls.ts';
import type { EventQueue } from '../event-queue.ts';
import type { NodeClock } from '../nodes/node-clock.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import type { Coverage } from '../reports/coverage.ts';
import type { Swarm } from '../swarm.ts';
import { claim } from '../violation.ts';

const ROUNDING = 1e-9;

const NAME = 'stale reads keep their bound';

/** Checks each query result against its consistency guarantees, which depend on clock drift. */
export class ReadGuarantees {
  readonly #swarm: Swarm;
  readonly #events: EventQueue;
  readonly #coverage: Coverage;
  readonly #clockBound: ClockBound;
  readonly #staleness = new Staleness();

  constructor(nodes: readonly SimulatedNode[], swarm: Swarm, events: EventQueue, coverage: Coverage) {
    this.#swarm = swarm;
    this.#events = events;
    this.#coverage = coverage;
    const clocks = (): readonly NodeClock[] => nodes.map(({ clock }) => clock);
    this.#clockBound = new ClockBound(clocks, swarm.clockDriftMax, swarm.electionTicksMin * swarm.tickMs);
  }

  /** Whether clock drift has been within the limit that leader leases assume, for at least the last lease duration. */
  get areClocksBound(): boolean {
    return this.#clockBound.holds(this.#events.nowUs);
  }

  /** Records that the rate of a clock has changed. */
  clockChanged(): void {
    this.#clockBound.changed(this.#events.nowUs);
    if (!this.areClocksBound) this.#coverage.count('clocks differ by more than leases allow');
  }

  /**
   * Records the result of a write or a linearizable read. Later reads must reflect that result; stale reads must do
   * so within their staleness bound.
   */
  settled({ call, answer, returnUs }: CallRecord): void {
    const isUpToDate = call.kind === 'command' || call.consistency === 'linearizable';
    if (answer.kind === 'ok' && isUpToDate) this.#staleness.acknowledged(returnUs, answer.index);
  }

  /**
   * Checks a reply against its consistency guarantees, and returns it. While clock drift exceeds the limit that
   * leases assume, a lease read guarantees nothing, so its reply is returned with `staleMs` undefined.
   *
   * @throws Violation
   */
  judge(node: SimulatedNode, call: SimulatedCall, receivedUs: number, reply: ReplicaReply): ReplicaReply {
    if (call.kind !== 'query' || reply.kind !== 'result') return reply;
    const raft = node.replica?.inspect();
    if (reply.index < (node.replica?.applied.index ?? 0))
      this.#coverage.count('query answered after later entries were applied');
    const slowness = Math.max(1, (1 - this.#swarm.clockDriftMax) / node.clock.slowest);
    if (this.#staleness.check(call, receivedUs, reply, slowness))
      this.#coverage.count('stale read held to its bound');
    if (call.consistency === 'linearizable' && raft?.role !== 'leader')
      this.#coverage.count('linearizable read answered by a node that does not lead');
    if (call.consistency !== 'lease') return reply;
    if (raft?.holdsLease === true) this.#coverage.count('read answered by a leader with a lease');
    return this.areClocksBound ? reply : { ...reply, staleMs: undefined };
  }
}

/**
 * Tracks whether the clock drift in a cluster stays within the bound that leader leases assume. After the bound has
 * been exceeded, leases guarantee nothing until all leases acquired in that period have expired.
 */
export class ClockBound {
  readonly #clocks: () => readonly NodeClock[];
  readonly #driftMax: number;
  readonly #leaseUs: number;
  #isBeyond = false;
  #beyondUntilUs = 0;

  /** @param leaseMs duration of the longest lease, measured by its node's clock */
  constructor(clocks: () => readonly NodeClock[], driftMax: number, leaseMs: number) {
    this.#clocks = clocks;
    this.#driftMax = driftMax;
    this.#leaseUs = leaseMs * 1000;
  }

  /** Records that the rate of a clock has changed. */
  changed(nowUs: number): void {
    if (this.#driftMax === 0) return;
    const rates = this.#clocks().map(({ rate }) => rate);
    const slowest = Math.min(...rates);
    if (this.#isBeyond) this.#beyondUntilUs = nowUs + this.#leaseUs / slowest;
    this.#isBeyond = slowest < Math.max(...rates) * (1 - this.#driftMax) * (1 - ROUNDING);
  }

  /** Whether the lease guarantee currently holds. */
  holds(nowUs: number): boolean {
    return !this.#isBeyond && nowUs >= this.#beyondUntilUs;
  }
}

/**
 * Checks bounded staleness: a read that reports `staleMs` must reflect every log index that any client had seen
 * earlier than `staleMs` before the read.
 */
export class Staleness {
  /** Each new highest log index that a client has seen, with the time. Both fields increase monotonically. */
  readonly #acknowledgements: { readonly atUs: number; readonly index: Index }[] = [];

  /** Records that a client has learned of this index, through a write or an up-to-date read. */
  acknowledged(nowUs: number, index: Index): void {
    const last = this.#acknowledgements.at(-1);
    if (last === undefined || index > last.index) this.#acknowledgements.push({ atUs: nowUs, index });
  }

  /**
   * Checks the staleness reported in a reply. Returns false if none is reported, or if the query was not a stale read.
   *
   * @param receivedUs when the query reached the node
   * @param slowness factor by which the node's clock may have been slower than the node's drift allowance assumes
   * @throws Violation
   */
  check(call: SimulatedCall, receivedUs: number, reply: ReplicaReply, slowness: number): boolean {
    if (call.kind !== 'query' || call.consistency !== 'stale' || reply.kind !== 'result') return false;
    const { maxStaleMs } = call;
    const { staleMs, index } = reply;
    claim(
      maxStaleMs === undefined || (staleMs !== undefined && staleMs <= maxStaleMs),
      NAME,
      () => `a read that may be ${maxStaleMs} ms old got an answer that is ${staleMs} ms old`,
    );
    if (staleMs === undefined) return false;
    const due = this.#acknowledgedBefore(receivedUs - staleMs * 1000 * slowness);
    claim(
      index >= due,
      NAME,
      () => `an answer said to be ${staleMs} ms old reflects index ${index}; by then clients knew of ${due}`,
    );
    return true;
  }

  #acknowledgedBefore(atUs: number): Index {
    const count = partitionPoint(this.#acknowledgements, (each) => each.atUs < atUs);
    return this.#acknowledgements[count - 1]?.index ?? 0;
  }
}
