import type { NodeId } from '../../lib/base/flavor.ts';
import { fetchWelcomeFrame } from '../transport/fetch-welcome-frame.ts';
import type { PeerSecurity } from '../transport/peer-security.ts';
import type { Roster } from './roster.ts';

export interface PeerDiscoveryOptions {
  readonly clusterId: string;
  readonly roster: Roster;
  /** Nodes to which this one can send now. */
  readonly up: () => readonly NodeId[];
  /** Interval between two rounds of queries, in ms. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Called when a new possible address of a member is found. */
  readonly onAddressFound: () => void;
  /** See `PeerLinksOptions`. */
  readonly security?: PeerSecurity | undefined;
  /** Value of the `authorization` header for the queried nodes. */
  readonly authorization?: () => string | undefined;
}

const ADDRESSES_PER_ROUND = 4;

/**
 * Peer discovery: finds the addresses of members that this node cannot reach. A member may have moved while this node
 * was down, or both may have moved at once, so that neither knows the other's new address.
 *
 * Discovery queries every address that any member ever had. A node that responds gives its id and the addresses that it
 * knows for the other members. So two nodes that moved find each other through a third, and nodes that swapped
 * addresses find each other directly.
 */
export class PeerDiscovery {
  readonly #options: PeerDiscoveryOptions;
  #timer: NodeJS.Timeout | undefined;
  #round = 0;

  constructor(options: PeerDiscoveryOptions) {
    this.#options = options;
  }

  start(): void {
    const { intervalMs } = this.#options;
    this.#timer ??= setInterval(() => void this.#poll(), intervalMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  async #poll(): Promise<void> {
    const { roster, up, timeoutMs, onAddressFound } = this.#options;
    const reached = up();
    if (roster.peers.every(({ id }) => reached.includes(id))) return;
    const { candidateAddresses } = roster;
    const first = (this.#round++ * ADDRESSES_PER_ROUND) % Math.max(1, candidateAddresses.length);
    const addresses = [...candidateAddresses.slice(first), ...candidateAddresses.slice(0, first)].slice(
      0,
      ADDRESSES_PER_ROUND,
    );
    const results = await Promise.all(addresses.map((address) => this.#query(address, timeoutMs)));
    if (this.#timer !== undefined && results.includes(true)) onAddressFound();
  }

  /** Queries one address. Returns whether the response contained a new address. */
  async #query(address: string, timeoutMs: number): Promise<boolean> {
    const { clusterId, roster, up, security, authorization } = this.#options;
    const welcome = await fetchWelcomeFrame(address, timeoutMs, {
      security,
      authorization: authorization?.(),
    });
    if (welcome === undefined || welcome.clusterId !== clusterId) return false;
    const reached = up();
    const reported = [...welcome.members, { id: welcome.nodeId, address }];
    return reported
      .filter(({ id }) => !reached.includes(id))
      .map(({ id, address }) => roster.recordReportedAddress(id, address))
      .includes(true);
  }
}
