import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { entriesBehind } from '../../raft/member-status.ts';
import type { MemberStatus, Straggler } from '../shared/status.ts';

/** A lagging follower, with the best progress that it has reached since it fell behind. */
interface LaggingFollower extends Straggler {
  /** Smallest number of entries by which the follower was behind. */
  readonly lacked: number;
  /** Highest number of snapshot bytes that were sent to the follower in one transfer. */
  readonly sentBytes: number;
  /** Number of polls since `lacked` or `sentBytes` last improved. */
  readonly looks: number;
}

const POLL_INTERVAL_TICKS = 50;
/** Number of polls without progress after which a follower is reported as unable to catch up: 30 s by default. */
const STALLED_POLLS_MAX = 30;

/**
 * Detects followers that cannot catch up, for the leader's alarms. Such a follower is sent one snapshot after another,
 * or stores or applies entries more slowly than clients write them. It then cannot take over without a pause.
 */
export class Stragglers {
  #ticks = 0;
  #behind: ReadonlyMap<NodeId, LaggingFollower> = new Map();

  /**
   * Counts one tick. Every `POLL_INTERVAL_TICKS`, compares the followers' progress with the previous poll.
   *
   * @param members - reads the members with their progress, which only the leader knows
   * @param lastIndex - last entry of the leader's log
   */
  tick(members: () => readonly MemberStatus[], lastIndex: Index): void {
    this.#ticks += 1;
    if (this.#ticks % POLL_INTERVAL_TICKS === 0) this.#poll(members(), lastIndex);
  }

  get current(): readonly Straggler[] {
    return [...this.#behind.values()].filter(({ looks }) => looks >= STALLED_POLLS_MAX);
  }

  #poll(members: readonly MemberStatus[], lastIndex: Index): void {
    const lagging = new Map<NodeId, LaggingFollower>();
    for (const member of members) {
      const { id: node, behind, recentlyActive, snapshot } = member;
      if (behind === undefined || recentlyActive !== true) continue;
      const lacked = entriesBehind(member, lastIndex);
      const best = this.#behind.get(node) ?? { lacked: Infinity, sentBytes: -1, looks: 0 };
      const sentBytes = snapshot?.done.bytes ?? 0;
      const isBetter = lacked < best.lacked || sentBytes > best.sentBytes;
      lagging.set(node, {
        node,
        behind,
        lacked: Math.min(lacked, best.lacked),
        sentBytes: Math.max(sentBytes, best.sentBytes),
        looks: isBetter ? 0 : best.looks + 1,
      });
    }
    this.#behind = lagging;
  }
}
