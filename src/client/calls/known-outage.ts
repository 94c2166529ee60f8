import { StoreError } from '../../lib/base/errors.ts';
import { pause } from '../../lib/process/node-globals.ts';
import { adviceOnTarget } from '../target/resolve-target.ts';
import type { CallLinks } from './call-links.ts';
import { describeUnreachable } from './call-outcome.ts';
import { type Call, isForAnyNode } from './call.ts';

/** Delay of each rejection in ms, so that a caller that retries at once cannot starve the search for a leader. */
const REJECTION_MS = 10;

/** Implements the option `failFastAfterMs`. */
export class KnownOutage {
  readonly #afterMs: number;
  readonly #links: CallLinks;
  #sinceMs = Infinity;

  constructor(afterMs: number, links: CallLinks) {
    this.#afterMs = afterMs;
    this.#links = links;
  }

  /** @param waiting - number of calls that could not be sent */
  update(waiting: number, nowMs: number): void {
    if (this.#links.leader !== undefined) this.#sinceMs = Infinity;
    else if (waiting > 0) this.#sinceMs = Math.min(this.#sinceMs, nowMs);
  }

  /** Returns the error for a new call that must not wait; undefined if it may. */
  refusalOf(call: Call, nowMs: number): Promise<StoreError> | undefined {
    if (nowMs - this.#sinceMs < this.#afterMs || call.kind === 'ready' || call.deadlineMs === Infinity)
      return undefined;
    const { current, leader, failures } = this.#links;
    if ((isForAnyNode(call) ? current : leader) !== undefined) return undefined;
    // If the nodes refuse this client, the call must report that refusal instead of an outage.
    if (failures.isRefused === true) return undefined;
    this.#links.open();
    const reason = current === undefined ? describeUnreachable(this.#links) : 'no leader was found';
    const code = current === undefined ? 'UNREACHABLE' : 'NO_LEADER';
    const advice = current === undefined ? adviceOnTarget(this.#links.target) : undefined;
    return pause(
      REJECTION_MS,
      new StoreError(code, `${reason} (failFastAfterMs)`, { outcome: 'not-applied', advice }),
    );
  }
}
