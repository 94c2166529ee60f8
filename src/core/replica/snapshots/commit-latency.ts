import type { Index } from '../../../lib/base/flavor.ts';

/** Commit latency counts as high ("late") when it exceeds this multiple of the usual (long-term average) latency. */
const LATE_FACTOR = 2;
/** Commit latency below this many ms never counts as high, since no client notices the difference. */
const LATE_MS = 4;
/**
 * Maximum age of a latency sample, in ms. Older samples are ignored, and so is an entry that has waited longer than
 * this for its commit, since it is stuck for a reason other than load.
 */
const SAMPLE_AGE_MS_MAX = 1000;
/** Weight of the newest sample in the moving average of recent latency. */
const RECENT_SHARE = 1 / 8;
/** Weight of the newest sample in the moving average of usual latency. */
const USUAL_SHARE = 1 / 64;

/** Last entry of the log, and the last one that is committed. */
export interface LogEnds {
  readonly lastIndex: Index;
  readonly commitIndex: Index;
}

/**
 * Measures a leader's commit latency, both usual and recent. This one metric covers everything that can keep clients
 * waiting: the CPU, disks and network of all nodes that a commit needs. One entry is sampled at a time.
 */
export class CommitLatency {
  #followed: { readonly index: Index; readonly sinceMs: number } | undefined;
  #usualMs: number | undefined;
  #recentMs = 0;
  #recentAtMs = 0;

  /**
   * Samples the commit latency; call once per `Replica.turn`. The long-term average is updated only if `isUsual` is true.
   */
  follow(
    { lastIndex, commitIndex }: LogEnds,
    nowMs: number,
    { isUsual }: { readonly isUsual: boolean },
  ): void {
    const followed = this.#followed;
    if (followed === undefined) {
      if (lastIndex > commitIndex) this.#followed = { index: lastIndex, sinceMs: nowMs };
      return;
    }
    if (commitIndex < followed.index) return;
    this.#followed = undefined;
    const durationMs = nowMs - followed.sinceMs;
    if (nowMs - this.#recentAtMs > SAMPLE_AGE_MS_MAX) this.#recentMs = durationMs;
    this.#recentMs += (durationMs - this.#recentMs) * RECENT_SHARE;
    this.#recentAtMs = nowMs;
    this.#usualMs ??= durationMs;
    if (isUsual) this.#usualMs += (durationMs - this.#usualMs) * USUAL_SHARE;
  }

  /** Whether clients wait for their commits longer than usual. */
  isLate(nowMs: number): boolean {
    if (this.#usualMs === undefined) return false;
    const limitMs = Math.max(LATE_MS, this.#usualMs * LATE_FACTOR);
    const waitsMs = this.#followed === undefined ? 0 : nowMs - this.#followed.sinceMs;
    if (waitsMs > SAMPLE_AGE_MS_MAX) return false;
    return waitsMs > limitMs || (this.#recentMs > limitMs && nowMs - this.#recentAtMs <= SAMPLE_AGE_MS_MAX);
  }

  /** Whether no entry waits to be committed, and none was committed recently. */
  isIdle(nowMs: number): boolean {
    return this.#followed === undefined && nowMs - this.#recentAtMs > SAMPLE_AGE_MS_MAX;
  }

  /** Resets the measurements when this node stops leading, since a later term may have other members. */
  clear(): void {
    this.#followed = undefined;
    this.#usualMs = undefined;
    this.#recentMs = 0;
  }
}
