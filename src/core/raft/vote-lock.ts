import type { NodeId } from '../../lib/base/flavor.ts';
import type { PreVoteRequest, VoteRequest } from './message.ts';
import type { RaftConfig } from './raft-config.ts';

/** A pre-vote or vote request. */
export type AnyVoteRequest = PreVoteRequest | VoteRequest;

/**
 * The promise not to vote, on which a leader lease depends (thesis, section 6.4.1). A node whose leader has asked for it
 * grants no vote, not even to itself, for one election timeout by its own monotonic clock. A broken or refused connection
 * does not release it, since the leader may still be serving reads.
 *
 * The promise remains valid when the node forgets the leader or the term, and when its process restarts. So a restarted node
 * grants no vote at first, as if it had just heard from a leader. Only a node that has never been in a term has promised
 * nothing. A leadership transfer bypasses the lock, since the leader that starts it has given up its lease.
 *
 * Vote requests that arrive while the lock is held are queued here until it expires. If they were dropped, a cluster whose
 * nodes all restart would need one more election timeout to elect a leader.
 */
export class VoteLock {
  /** Duration of the promise not to vote, in ms; 0 if leader leases are disabled. */
  readonly promiseMs: number;
  #untilMs: number;
  readonly #heldRequests = new Map<NodeId, AnyVoteRequest>();

  constructor(config: RaftConfig, { isFresh }: { readonly isFresh: boolean }) {
    this.promiseMs = config.clockDriftMax > 0 ? config.electionTicksMin * config.tickMs : 0;
    this.#untilMs = isFresh ? 0 : this.promiseMs;
  }

  isHeld(nowMs: number): boolean {
    return nowMs < this.#untilMs;
  }

  /** Renews the promise, because this node is about to send it to the leader. */
  renew(nowMs: number): void {
    this.#untilMs = nowMs + this.promiseMs;
  }

  /** Drops the held requests, because this node has heard from a leader. */
  dropHeld(): void {
    if (this.#heldRequests.size > 0) this.#heldRequests.clear();
  }

  /** Releases the lock, because this node was elected. No earlier leader relies on the promise any more. */
  release(): void {
    this.#untilMs = 0;
    this.#heldRequests.clear();
  }

  /** Holds the newest request of each candidate until the lock expires. */
  hold(request: AnyVoteRequest): void {
    this.#heldRequests.set(request.from, request);
  }

  /** Removes and returns the held requests, once the lock has expired. */
  takeHeld(nowMs: number): readonly AnyVoteRequest[] {
    if (this.#heldRequests.size === 0 || this.isHeld(nowMs)) return [];
    const requests = [...this.#heldRequests.values()];
    this.#heldRequests.clear();
    return requests;
  }
}
