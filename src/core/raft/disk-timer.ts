import type { RaftConfig } from './raft-config.ts';

/** Limit to which slow writes extend a timeout, as a multiple of the longest election timeout. */
const DISK_TIMEOUTS_MAX = 5;

/** Counts the ticks for which a node has waited for its log, to tell a stalled disk from equally slow ones. */
export class DiskTimer {
  /** The longest wait that a timeout allows for. */
  readonly ticksMax: number;
  readonly #stallTicks: number;
  /** Ticks since a write completed, while another is pending. */
  #ticks = 0;
  /** Those of the `#ticks` in which another voter had synced more. */
  #behindTicks = 0;
  /** Duration of the previous write. An equally slow disk may be ahead by that much. */
  #previousTicks = 0;

  constructor({ diskStallTicks, electionTicksMax }: RaftConfig) {
    this.#stallTicks = diskStallTicks;
    this.ticksMax = diskStallTicks > 0 ? DISK_TIMEOUTS_MAX * electionTicksMax : 0;
  }

  /** Whether the pending write has taken more than a tick. */
  get isSlow(): boolean {
    return this.#ticks > 1;
  }

  get isStalled(): boolean {
    return this.#stallTicks > 0 && this.#ticks >= this.#stallTicks;
  }

  /** Whether this disk is stalled while that of another voter works. */
  get isStalledAlone(): boolean {
    return this.isStalled && this.#behindTicks >= this.#stallTicks - 1 + this.#previousTicks;
  }

  /** Counts a tick with a pending write. */
  waited({ isBehind }: { readonly isBehind: boolean }): void {
    if (this.#stallTicks === 0) return;
    this.#ticks += 1;
    if (isBehind) this.#behindTicks += 1;
  }

  /** Records a completed write. Those that complete together with an earlier one say nothing about the disk's speed. */
  written({ isIdle }: { readonly isIdle: boolean }): void {
    if (this.#ticks > 0 || isIdle) this.#previousTicks = Math.min(this.#ticks, this.ticksMax);
    this.#ticks = 0;
    this.#behindTicks = 0;
  }
}
