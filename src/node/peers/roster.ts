import type { Configuration, Member } from '../../core/raft/configuration.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { MemberAddress } from '../../wire/client-frames.ts';
import { isAddress } from '../address.ts';
import type { Identity } from '../storage/identity.ts';
import type { KnownAddresses } from '../storage/known-addresses.ts';
import type { PeerAddresses } from '../transport/peer-handshake.ts';

/** The membership status of another node, as this node knows it. */
export type MembershipStatus =
  /** A current member. `incarnation` (its data directory id) is undefined until this node has learned it. */
  | { readonly kind: 'member'; readonly incarnation: string | undefined }
  /** A former member. It cannot return, since ids are never reused. */
  | { readonly kind: 'removed' }
  /** A node that this node has not heard of. A log entry that has not arrived here yet may have added it. */
  | { readonly kind: 'unknown' };

/**
 * The members and their addresses. Until the log defines the membership, both come from the operator, the other
 * founding members, or the cluster that this node joined. Nodes that dial this node add their own addresses.
 *
 * Any address may be outdated, because its node has moved. The address that a node reports for itself may be
 * unreachable from this host, as behind a NAT. So no address replaces another: all are dialled one after another, and
 * the hello frame identifies the node that responds.
 *
 * A new member may request the vote of a node that has not heard of that member yet, and needs a response (Raft thesis,
 * section 4.1). So this node dials every accepted caller back, at the address that the caller gave.
 */
export class Roster {
  readonly #self: MemberAddress;
  /** Addresses from the operator, which are tried first. */
  readonly #configured: ReadonlyMap<NodeId, string>;
  /** Initial addresses of the members, used until the log defines the membership. */
  readonly #first: ReadonlyMap<NodeId, string>;
  /** Incarnation (data directory id) of each member, from its hello while the cluster formed, or from the join response. */
  #met: ReadonlyMap<NodeId, string>;
  /** Whether this node has completed a handshake with all founding members, or joined the cluster later. */
  #isFormed: boolean;
  /** Addresses that callers reported for themselves. */
  readonly #callerAddresses = new Map<NodeId, string>();
  /** Addresses at which this node has reached other nodes. */
  readonly #reached = new Map<NodeId, string>();
  /**
   * Member addresses that persist across restarts: where each member was reached, and what any node reported for it.
   * This node's own past addresses are included, since another node may have taken one over.
   */
  #learned: KnownAddresses;
  #active: Configuration | undefined;
  #applied: Configuration | undefined;

  /**
   * @param configured - the founding members; once the cluster is formed, addresses to try first
   * @param learned - the value of `learned` before the last restart
   */
  constructor(
    identity: Identity,
    address: string,
    configured: readonly MemberAddress[],
    learned: KnownAddresses = new Map(),
  ) {
    const { nodeId, peers, joined } = identity;
    this.#self = { id: nodeId, address };
    this.#configured = addressesOf(configured);
    this.#first =
      joined === undefined ? founders(nodeId, peers, this.#configured) : addressesOf(joined.members);
    this.#met = peers ?? new Map();
    this.#isFormed = peers !== undefined;
    this.#learned = learned;
    this.#learn(nodeId, address);
  }

  /** Addresses to persist for the next start. Every change produces a new map. */
  get learned(): KnownAddresses {
    return this.#learned;
  }

  /** Every address at which a member may be, except that of this node. */
  get candidateAddresses(): readonly string[] {
    const ids = [...this.#learned.keys(), ...this.members.map(({ id }) => id)];
    const candidateAddresses = new Set(ids.flatMap((id) => this.#addressesOf(id)));
    candidateAddresses.delete(this.#self.address);
    return [...candidateAddresses];
  }

  get self(): MemberAddress {
    return this.#self;
  }

  /** The founding members. Only meaningful if this node is itself a founding member. */
  get founders(): readonly MemberAddress[] {
    return [...this.#first.keys()].map((id) => ({ id, address: this.#addressOf(id) }));
  }

  /** All members, as far as this node knows, including this node while it is a member. */
  get members(): readonly MemberAddress[] {
    const ids = [...(this.#active?.members ?? this.#first).keys()];
    return ids.map((id) => ({ id, address: this.#addressOf(id) }));
  }

  /**
   * Nodes to dial, with their possible addresses: the other members, nodes that an unfinished membership change adds or
   * removes, and nodes that dialed this one but are not in the log yet.
   */
  get peers(): readonly PeerAddresses[] {
    const known = [this.#active, this.#applied].flatMap((configuration) => [
      ...(configuration?.members ?? this.#first).keys(),
    ]);
    const callers = [...this.#callerAddresses.keys()].filter((id) => this.statusOf(id).kind === 'unknown');
    const ids = [...new Set([...known, ...callers])];
    return ids
      .filter((id) => id !== this.#self.id)
      .map((id) => ({ id, addresses: this.#addressesOf(id) }))
      .filter(({ addresses }) => addresses.length > 0);
  }

  /** Returns the membership status of another node. */
  statusOf(id: NodeId): MembershipStatus {
    const member = this.#memberOf(id);
    if (member !== undefined) {
      // Prefer the incarnation (data directory id) from the handshake or join: a node that joins a recovered cluster
      // first replays the old cluster's log, in which members had other incarnations.
      return { kind: 'member', incarnation: this.#met.get(id) ?? (member.incarnation || undefined) };
    }
    const applied = this.#applied;
    if (applied !== undefined) return { kind: id < applied.nextId ? 'removed' : 'unknown' };
    return this.#first.has(id) ? { kind: 'member', incarnation: this.#met.get(id) } : { kind: 'unknown' };
  }

  /**
   * Updates the members from the configurations in the log, and forgets the addresses of removed ones.
   *
   * @param active - the latest configuration in the log
   * @param applied - the latest configuration that is committed and applied
   */
  follow(active: Configuration, applied: Configuration): void {
    this.#active = active.members.size === 0 ? undefined : active;
    this.#applied = applied.members.size === 0 ? undefined : applied;
    const retained = [...this.#learned].filter(([id]) => this.statusOf(id).kind !== 'removed');
    if (retained.length < this.#learned.size) this.#learned = new Map(retained);
  }

  /** Records the members' incarnations (data directory ids) when the cluster is formed. */
  met(incarnations: ReadonlyMap<NodeId, string>): void {
    this.#met = incarnations;
    this.#isFormed = true;
  }

  /** Records the address that an accepted caller gave. Returns whether it is new. */
  recordCallerAddress(id: NodeId, address: string): boolean {
    if (!isAddress(address) || this.#callerAddresses.get(id) === address) return false;
    this.#callerAddresses.set(id, address);
    if (this.#reached.get(id) !== address) this.#reached.delete(id);
    this.#learn(id, address);
    return true;
  }

  /** Records a member's address that another node has reported. Returns whether it is new. */
  recordReportedAddress(id: NodeId, address: string): boolean {
    const isOther = id !== this.#self.id && this.statusOf(id).kind === 'member';
    if (!isOther || !isAddress(address) || this.#addressesOf(id).includes(address)) return false;
    this.#reached.delete(id);
    this.#learn(id, address);
    return true;
  }

  /**
   * Records the address at which a node responded. Returns whether its best known address changed, so that clients must
   * be notified.
   */
  reached(id: NodeId, address: string): boolean {
    const isChanged = this.#addressOf(id) !== address;
    this.#reached.set(id, address);
    this.#learn(id, address);
    return isChanged;
  }

  /** Returns the address that the operator configured for a node. */
  configuredAddress(id: NodeId): string | undefined {
    return this.#configured.get(id);
  }

  /** Forgets the address of a disconnected caller, unless the log knows that node. Returns whether it was forgotten. */
  forgetCaller(id: NodeId): boolean {
    return this.statusOf(id).kind === 'unknown' && this.#callerAddresses.delete(id);
  }

  /** Moves an address to the front of a member's learned addresses. */
  #learn(id: NodeId, address: string): void {
    const before = this.#learned.get(id) ?? [];
    if (before[0] === address || (id !== this.#self.id && this.statusOf(id).kind !== 'member')) return;
    const addresses = [...new Set([address, ...before])].slice(0, LEARNED_MAX);
    this.#learned = new Map([...this.#learned, [id, addresses]]);
  }

  #memberOf(id: NodeId): Member | undefined {
    return this.#active?.members.get(id) ?? this.#applied?.members.get(id);
  }

  /** The best known address of a node; empty if none is known. */
  #addressOf(id: NodeId): string {
    if (id === this.#self.id) return this.#self.address;
    return this.#addressesOf(id)[0] ?? '';
  }

  /**
   * Returns the addresses at which to dial a node, best first. While the cluster forms, only the operator's address is
   * used, so that a caller cannot impersonate a founding member by giving another address.
   */
  #addressesOf(id: NodeId): readonly string[] {
    const configured = this.#configured.get(id);
    if (configured !== undefined && !this.#isFormed) return [configured];
    const all = [
      this.#reached.get(id),
      configured,
      this.#callerAddresses.get(id),
      ...(this.#learned.get(id) ?? []),
      this.#memberOf(id)?.address,
      this.#first.get(id),
    ];
    const known = new Set(all.filter((address) => address !== undefined).filter((address) => address !== ''));
    // If the other node is recorded at this node's own address, it has most likely moved, so try that address last.
    const { address: own } = this.#self;
    return known.delete(own) ? [...known, own] : [...known];
  }
}

const LEARNED_MAX = 8;

/**
 * Returns the founding members. Once the cluster is formed, they come from the stored identity, not from the current
 * configuration.
 */
function founders(
  self: NodeId,
  peers: ReadonlyMap<NodeId, string> | undefined,
  configured: ReadonlyMap<NodeId, string>,
): ReadonlyMap<NodeId, string> {
  if (peers === undefined) return configured;
  const ids = [self, ...peers.keys()].toSorted((one, other) => one - other);
  return new Map(ids.map((id) => [id, configured.get(id) ?? '']));
}

function addressesOf(members: readonly MemberAddress[]): ReadonlyMap<NodeId, string> {
  return new Map(members.map(({ id, address }) => [id, address]));
}
