/** Thresholds of the detection of slow nodes. They decide only when an alarm is raised and a transfer starts. */
export interface SlowNodeLimits {
  /**
   * A node is slow if it responds in more than this multiple of the time of a majority without it, plus `leaderSlowMs`.
   * With 0, this node never counts as slow.
   */
  readonly slowNodeFactor: number;
  /** Time in ms for which a node must be slow, or fast again, before that counts. */
  readonly slowNodeMs: number;
  /** Interval in ms at which a node probes its peers. Response times are those of the last six probes. */
  readonly slowProbeMs: number;
  /** Time in ms after a slow leader's handover in which no other slow leader hands over. */
  readonly slowHandoverMs: number;
  /** Time in ms without a completed state write after which a pending one counts as hanging. With 0, none does. */
  readonly stateStallMs: number;
}

export const SLOW_NODE_LIMITS: SlowNodeLimits = {
  // Group commit alone makes the waits for two equal disks differ by a factor of up to 2.
  slowNodeFactor: 4,
  slowNodeMs: 6_000,
  slowProbeMs: 500,
  slowHandoverMs: 600_000,
  stateStallMs: 10_000,
};
