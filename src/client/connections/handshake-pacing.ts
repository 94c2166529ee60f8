import { performance } from '../../lib/process/node-globals.ts';
import type { Link } from './link.ts';

/** Time in ms for which, after an outage, the first node that responds may take to report a leader. */
const ELECTION_WAIT_MS = 2_000;
/** Number of handshake timeouts after which even the dial to the reported leader is abandoned. */
const LEADER_TIMEOUTS_MAX = 3;

/**
 * Decides when a client waits instead of hedging. After a failover or an outage, all clients connect at once, so
 * handshakes are slow, and hedging them would multiply that load. A new client hedges, since it may need a relay.
 */
export class HandshakePacing {
  #lastRoute: 'direct' | 'relayed' | undefined;
  /** Whether all nodes have been tried without success since the client last had a leader. */
  #isOutage = false;
  #respondedMs: number | undefined;

  /** Whether the client needed a relay to its last leader. It then asks for one without waiting for its direct dial. */
  get wasRelayed(): boolean {
    return this.#lastRoute === 'relayed';
  }

  onLeader({ isRelayed }: Link): void {
    this.#lastRoute = isRelayed ? 'relayed' : 'direct';
    this.#isOutage = false;
  }

  onOutage(): void {
    this.#isOutage = true;
    this.#respondedMs = undefined;
  }

  /**
   * Whether the client should wait for its pending links or for an election, instead of opening another link.
   *
   * @param leader - address of the leader that the current node reports
   */
  waits(pending: Iterable<Link>, current: Link | undefined, leader: string | undefined): boolean {
    const accepted = [...pending].filter(({ addresses, timeouts }) => addresses.isAccepted && timeouts === 0);
    if (leader !== undefined) return accepted.some((link) => this.keeps(link, leader));
    if (!this.#isOutage) return false;
    if (accepted.length > 0) return true;
    if (current === undefined) return false;
    this.#respondedMs ??= performance.now();
    return performance.now() - this.#respondedMs < ELECTION_WAIT_MS;
  }

  /** Whether a pending link is an accepted dial to the reported leader. Such a link stays open after its timeout. */
  keeps({ endpoint, isRelayed, addresses, timeouts }: Link, leader: string | undefined): boolean {
    const expectsDirect = this.#lastRoute === undefined ? this.#isOutage : this.#lastRoute === 'direct';
    return (
      expectsDirect &&
      endpoint === leader &&
      !isRelayed &&
      addresses.isAccepted &&
      timeouts < LEADER_TIMEOUTS_MAX
    );
  }
}
