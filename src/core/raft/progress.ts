import { assert } from '../../lib/base/assert.ts';
import type { Index } from '../../lib/base/flavor.ts';

/**
 * How the leader sends entries to a follower:
 * - `probe`: it is unknown where the logs match. One request is sent at a time, and each response narrows the search.
 * - `replicate`: the logs match. Requests are pipelined, up to a flow control limit.
 * - `snapshot`: the follower's next entry is compacted. It needs a snapshot, so no entries are sent.
 */
export type ProgressKind = 'probe' | 'replicate' | 'snapshot';

/**
 * Tracks what the leader knows about one follower, and what it may send next (Raft paper, section 5.3; pipelining and
 * flow control: thesis, section 10.2.1).
 *
 * Responses may be delayed, duplicated or reordered. `matchIndex` is certain and only grows, unless the follower
 * reports that it lost entries. `nextIndex` is a guess and may decrease, but always stays above `matchIndex`.
 */
export class Progress {
  readonly #windowMax: number;
  #kind: ProgressKind = 'probe';
  #matchIndex: Index = 0;
  #nextIndex: Index;
  /** Whether a probe is in flight. */
  #probing = false;
  /** Last index of each in-flight request, in order. */
  #inflight: Index[] = [];
  /** Lowest snapshot index that is useful to the follower. */
  #snapshotFrom: Index = 0;
  #snapshotWanted = false;
  /** Highest commit index that was sent to this follower. */
  commitIndexSent: Index = 0;
  /**
   * Thrifty replication: nothing is sent to this follower until the log grows beyond this index
   * (see `applyThriftyReplication`).
   */
  skippedTo: Index = 0;
  /**
   * Ranks followers by speed: the value of the counter `LeaderState.ackCount` when this follower last raised its
   * `matchIndex`. A lower value means an earlier response.
   */
  lastAckOrder = 0;
  /**
   * Whether to send an append request, even an empty one, to detect a lost earlier request. Set when a follower that
   * lacks entries responds to a heartbeat.
   */
  nudge = false;
  /** Newest ReadIndex round that this follower has confirmed. */
  readRound = 0;
  /** The last entry that the follower is known to have applied. */
  appliedIndex: Index = 0;
  /** Whether `appliedIndex` comes from a report on the current connection. Until then, it is 0 as a precaution. */
  hasReportedApplied = false;
  /** Whether the follower has more entries to apply than `RaftConfig.unappliedEntriesMax`, and so gets no further ones. */
  isBacklogFull = false;

  constructor(nextIndex: Index, windowMax: number) {
    this.#nextIndex = nextIndex;
    this.#windowMax = windowMax;
  }

  get kind(): ProgressKind {
    return this.#kind;
  }

  /** Index up to which the follower has the leader's log on its disk. */
  get matchIndex(): Index {
    return this.#matchIndex;
  }

  get nextIndex(): Index {
    return this.#nextIndex;
  }

  get inflight(): number {
    return this.#inflight.length;
  }

  /** Whether no request may be sent for now. */
  get isPaused(): boolean {
    switch (this.#kind) {
      case 'probe':
        return this.#probing;
      case 'replicate':
        return this.#inflight.length >= this.#windowMax || this.isBacklogFull;
      case 'snapshot':
        return true;
    }
  }

  /** Records that a request with `count` entries up to `lastIndex` was sent. */
  sent(lastIndex: Index, count: number): void {
    this.nudge = false;
    // Stop withholding entries, so that any that did not fit into this request are sent immediately.
    this.skippedTo = 0;
    if (this.#kind === 'probe') this.#probing = true;
    if (this.#kind !== 'replicate' || count === 0) return;
    assert(lastIndex === this.#nextIndex - 1 + count, 'requests follow each other');
    this.#nextIndex = lastIndex + 1;
    this.#inflight.push(lastIndex);
  }

  /** Records that the follower has the log up to `matchIndex`. The leader's log starts after `baseIndex`. */
  accepted(matchIndex: Index, baseIndex: Index): void {
    this.#matchIndex = Math.max(this.#matchIndex, matchIndex);
    this.#nextIndex = Math.max(this.#nextIndex, matchIndex + 1);
    switch (this.#kind) {
      case 'probe':
        // A response below the known match index is stale, and is not the response to the probe.
        if (matchIndex === this.#matchIndex) this.#becomeReplicate();
        break;
      case 'replicate':
        this.#inflight = this.#inflight.filter((lastIndex) => lastIndex > matchIndex);
        break;
      case 'snapshot':
        if (this.#matchIndex >= baseIndex) this.#becomeReplicate();
        else if (matchIndex === this.#matchIndex) this.#snapshotWanted = true;
        break;
    }
  }

  /**
   * Records that the follower does not have the entry at `previousIndex`. The logs may match at `agreement`.
   *
   * Stale and duplicate rejections refer to an earlier request, and are ignored. A rejection at or below `matchIndex` is
   * ignored too: if the follower really lost that entry, it reports the loss, and `lost` is called. Retrying before that
   * report would loop forever.
   */
  rejected(previousIndex: Index, agreement: Index): void {
    switch (this.#kind) {
      case 'probe':
        if (previousIndex !== this.#nextIndex - 1 || previousIndex <= this.#matchIndex) return;
        this.#nextIndex = Math.max(Math.min(previousIndex, agreement + 1), this.#matchIndex + 1);
        this.#probing = false;
        return;
      case 'replicate':
        if (previousIndex > this.#matchIndex) this.becomeProbe();
        return;
      case 'snapshot':
        return;
    }
  }

  /**
   * Handles a heartbeat response. The follower is alive, so unanswered append requests may have been lost: unpauses
   * sending so that the leader retries.
   */
  onHeartbeatResponse(lastIndex: Index): void {
    this.#probing = false;
    if (this.#kind === 'replicate' && this.isPaused) this.#inflight.shift();
    if (this.#kind === 'probe' || this.#matchIndex < lastIndex) this.nudge = true;
  }

  /** Records that the follower has lost the entries from index `first` on, even if it acknowledged them earlier. */
  lost(first: Index): void {
    if (this.#matchIndex < first) return;
    this.#matchIndex = first - 1;
    if (this.#kind !== 'snapshot') this.becomeProbe();
  }

  becomeProbe(): void {
    this.#kind = 'probe';
    this.#probing = false;
    this.#inflight = [];
    this.#nextIndex = this.#matchIndex + 1;
  }

  /** Returns to probing, because a snapshot could not be sent. The first probe waits for the next heartbeat response. */
  snapshotFailed(): void {
    if (this.#kind !== 'snapshot') return;
    this.becomeProbe();
    this.#probing = true;
  }

  /** Stops sending entries, because the follower needs a snapshot at or after `from`. */
  becomeSnapshot(from: Index): void {
    if (this.#kind === 'snapshot' && from <= this.#snapshotFrom) return;
    this.#kind = 'snapshot';
    this.#inflight = [];
    this.#snapshotFrom = from;
    this.#snapshotWanted = true;
  }

  /** Whether to send a snapshot, now that the state contains the log up to `appliedIndex`. */
  isSnapshotDue(appliedIndex: Index): boolean {
    return this.#kind === 'snapshot' && this.#snapshotWanted && appliedIndex >= this.#snapshotFrom;
  }

  /** Records that a snapshot at `appliedIndex` was requested. It also satisfies every request for an older snapshot. */
  snapshotRequested(appliedIndex: Index): void {
    this.#snapshotWanted = false;
    this.#snapshotFrom = Math.max(this.#snapshotFrom, appliedIndex);
  }

  #becomeReplicate(): void {
    this.#kind = 'replicate';
    this.#inflight = [];
    this.#nextIndex = this.#matchIndex + 1;
    this.#probing = false;
  }
}
