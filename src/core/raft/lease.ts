import type { NodeId } from '../../lib/base/flavor.ts';
import type { HeartbeatResponse } from './message.ts';
import type { RaftConfig } from './raft-config.ts';

/** The voters of the cluster. The leader lease is valid while a majority of them has promised not to elect another node. */
interface Voters {
  /** Returns the highest value of `reached` that a majority of voters has attained; in joint consensus, both majorities. */
  reachedByMajority(reached: (id: NodeId) => number): number;
}

/** A reading of another node's clock, taken between the times `afterMs` and `beforeMs` of this node's clock. */
export interface ClockReading {
  readonly afterMs: number;
  readonly beforeMs: number;
  readonly theirsMs: number;
}

/** Allowance for readings that are rounded to whole ms. */
const ROUNDING_MS = 2;
/** Default of `RaftConfig.leaseIdleMs`. */
const LEASE_IDLE_MS = 60_000;

/**
 * The leader lease (thesis, section 6.4.1). While a majority has promised to elect no other node, this leader knows
 * everything that is committed, so a read needs no round of heartbeats.
 *
 * A heartbeat carries its send time by the leader's monotonic clock. A voter that responds promises not to vote for
 * `promiseMs` after the heartbeat arrived, by the voter's own clock. By the leader's clock, the promise lasts at least until
 * `sentMs + promiseMs * (1 - clockDriftMax)`.
 *
 * Promises delay a failover, so the leader asks for them only while there are lease reads. The first one uses ReadIndex.
 *
 * This assumes bounded clock drift: a voter's clock runs at most 1 / (1 - clockDriftMax) times as fast as the leader's, and
 * neither clock stops. CLOCK_MONOTONIC continues while a process is stopped, but not while a virtual machine is suspended.
 *
 * A voter's promise does not count while its clock is observed to run too fast. After a pause of this process, there is no
 * lease until new promises arrive. A leadership transfer cancels the lease for the rest of the term, since voters may vote
 * for the transfer's target despite their promises.
 */
export class Lease {
  readonly #driftMax: number;
  readonly #pauseMs: number;
  readonly #idleMs: number;
  readonly #rates: ClockRates;
  /** Time until which each voter will not vote, by the leader's clock. */
  readonly #promisedUntilMs = new Map<NodeId, number>();
  /** Responses to heartbeats sent before this time do not extend the lease. In whole ms, like the times in messages. */
  #sinceMs: number;
  #lastTurnMs: number;
  #lastReadMs = -Infinity;
  #isRelinquished = false;

  constructor(config: RaftConfig, nowMs: number) {
    const { clockDriftMax, electionTicksMin, heartbeatTicks, tickMs } = config;
    this.#driftMax = clockDriftMax;
    this.#pauseMs = Math.min(electionTicksMin, 2 * heartbeatTicks + 2) * tickMs;
    this.#idleMs = config.leaseIdleMs ?? LEASE_IDLE_MS;
    this.#rates = new ClockRates(clockDriftMax, electionTicksMin * tickMs);
    this.#sinceMs = Math.floor(nowMs);
    this.#lastTurnMs = nowMs;
  }

  /**
   * Detects process pauses; called by every `Raft.setTime`. If the last call was more than `#pauseMs` ago, drops all
   * promises of the voters, which ends the lease.
   */
  turn(nowMs: number): void {
    if (nowMs - this.#lastTurnMs > this.#pauseMs) {
      this.#promisedUntilMs.clear();
      this.#sinceMs = Math.floor(nowMs);
    }
    this.#lastTurnMs = nowMs;
  }

  /** Records that a lease read has arrived. */
  requested(nowMs: number): void {
    this.#lastReadMs = nowMs;
  }

  /** Whether heartbeats should ask for promises. */
  isWanted(nowMs: number): boolean {
    return nowMs - this.#lastReadMs <= this.#idleMs;
  }

  /** Extends the lease with a heartbeat response of this term: records until when the voter promises not to vote. */
  onHeartbeatResponse(response: HeartbeatResponse, nowMs: number): void {
    if (this.#driftMax === 0 || response.sentMs === 0) return;
    const { from, sentMs, clockMs, promiseMs } = response;
    this.#rates.observe(from, { afterMs: sentMs, beforeMs: nowMs, theirsMs: clockMs });
    if (sentMs < this.#sinceMs) return;
    const untilMs = sentMs + promiseMs * (1 - this.#driftMax);
    this.#promisedUntilMs.set(from, Math.max(untilMs, this.#promisedUntilMs.get(from) ?? 0));
  }

  /** Cancels the lease for the rest of the term, because leadership is being transferred. */
  giveUp(): void {
    this.#isRelinquished = true;
  }

  /** Whether the lease is valid now, so that `self` is certainly the only leader. */
  isHeld(self: NodeId, voters: Voters, nowMs: number): boolean {
    if (this.#driftMax === 0 || this.#isRelinquished) return false;
    const untilMs = voters.reachedByMajority((id) => {
      if (id === self) return Number.MAX_SAFE_INTEGER;
      return this.#rates.isFast(id) ? 0 : (this.#promisedUntilMs.get(id) ?? 0);
    });
    return nowMs < untilMs;
  }
}

/**
 * Clock drift detection: finds nodes whose clocks run faster than allowed, relative to this node's. Such a node's
 * promise not to vote expires too early for the leader lease. A clock counts as fast only if message delays cannot
 * explain the readings.
 */
export class ClockRates {
  readonly #rateMax: number;
  readonly #windowMs: number;
  readonly #anchors = new Map<NodeId, ClockReading>();
  readonly #fast = new Set<NodeId>();

  /**
   * @param driftMax - maximum clock drift, as the difference in rate between two nodes' clocks, from 0 to 1
   * @param windowMs - time over which rates are compared
   */
  constructor(driftMax: number, windowMs: number) {
    this.#rateMax = 1 / (1 - driftMax);
    this.#windowMs = windowMs;
  }

  isFast(id: NodeId): boolean {
    return this.#fast.has(id);
  }

  observe(id: NodeId, reading: ClockReading): void {
    const anchor = this.#anchors.get(id);
    // The other node's clock went backward, so that node has restarted.
    if (anchor === undefined || reading.theirsMs < anchor.theirsMs) {
      this.#anchors.set(id, reading);
      return;
    }
    const theirsMs = reading.theirsMs - anchor.theirsMs;
    const oursMostMs = reading.beforeMs - anchor.afterMs;
    const isFast = theirsMs > oursMostMs * this.#rateMax + ROUNDING_MS;
    if (isFast) this.#fast.add(id);
    if (reading.afterMs - anchor.beforeMs < this.#windowMs) return;
    if (!isFast) this.#fast.delete(id);
    this.#anchors.set(id, reading);
  }
}
