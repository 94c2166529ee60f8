import type { RaftStatus, ReplicaStatus } from '../core/replica/shared/status.ts';
import type { PendingPromotion } from './running-node.ts';

/**
 * Readiness check: decides whether a node should get traffic. A node is not ready while it awaits promotion to voter,
 * while it is far behind, or until it has caught up after a period without a leader. The reason: once this node is ready, an
 * operator may stop the next one.
 */
export class Readiness {
  readonly #readLatest: () => Promise<boolean>;
  #isProbing = false;
  #hasCaughtUp = false;

  /** @param readLatest - performs a local linearizable read, which needs all committed entries. Returns true on success */
  constructor(readLatest: () => Promise<boolean>) {
    this.#readLatest = readLatest;
  }

  tick({ leader }: RaftStatus): void {
    if (leader === undefined) this.#hasCaughtUp = false;
    else if (!this.#hasCaughtUp && !this.#isProbing) void this.#probe();
  }

  async #probe(): Promise<void> {
    this.#isProbing = true;
    this.#hasCaughtUp = await this.#readLatest();
    this.#isProbing = false;
  }

  /** Returns why the node is not ready; undefined if it is ready. */
  missing(status: ReplicaStatus | undefined, promotion: PendingPromotion | undefined): string | undefined {
    if (status?.leader === undefined) return 'there is no leader';
    if (status.damagedTo !== undefined) return `the log is being repaired up to entry ${status.damagedTo}`;
    if (status.role === 'leader')
      return status.serving ? undefined : 'the leader has not applied its first entry yet';
    if (!this.#hasCaughtUp || status.isFarBehind)
      return `this node is catching up: it has applied entry ${status.appliedIndex}`;
    return promotion === undefined ? undefined : 'this node is not a voter yet';
  }
}
