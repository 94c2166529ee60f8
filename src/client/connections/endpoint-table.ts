import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { clusterName } from '../../lib/text/cluster-name.ts';
import type { MemberAddress } from '../../wire/client-frames.ts';
import {
  type AnnouncedCluster,
  areDistinct,
  type ClusterComparison,
  compareClusters,
} from '../target/compare-clusters.ts';
import { isRefusal } from './refused-client.ts';

/** Maximum number of former members' addresses that a client still tries. */
const FORMER_ADDRESSES_MAX = 16;

/** What a link is for. Each purpose accepts more nodes than the one before it. */
export type LinkPurpose =
  | 'calls' // only the client's own cluster
  | 'search' // also a node without a number yet, at a configured endpoint where that cluster was
  | 'survey' // any cluster at a configured endpoint
  | 'status'; // also a node at a learned address whose number cannot be compared yet

/** Addresses that a login or another client has learned, each with the cluster that must respond there. */
export type InheritedAddresses = ReadonlyMap<string, AnnouncedCluster>;

/** The route to a member through the node at a configured endpoint. */
export interface MemberRoute {
  readonly endpoint: string;
  readonly member: MemberAddress;
}

interface Endpoint {
  /**
   * Where the address comes from. The client's own cluster has reported a `member`, any node's status has listed a
   * `probe`, and a login or another client has passed on an `inherited` one. These three are called learned. Behind a
   * published port or a tunnel, a learned address may lead to a different cluster.
   */
  source: 'configured' | 'member' | 'probe' | 'inherited';
  /** The cluster that has reported a `probe` or an `inherited` address. */
  reporter?: AnnouncedCluster | undefined;
  /** The identity that the client's cluster last announced here; undefined if it has never responded here. */
  seen?: AnnouncedCluster;
  /** The member that has this address. */
  member?: MemberAddress;
}

/** A node that has completed a handshake. */
interface RespondingNode extends AnnouncedCluster {
  readonly endpoint: string;
  readonly nodeId: NodeId | undefined;
  readonly isRelayed: boolean;
}

/** Every address that a client knows, and which cluster it accepts there. All connections of a client share it. */
export class EndpointTable {
  /** The entries by address. Those with `seen` are ordered by the time of their last response, with the latest last. */
  readonly #endpoints = new Map<string, Endpoint>();
  /** The cluster of a saved login, which must respond at the configured endpoints. */
  readonly #loginCluster: AnnouncedCluster | undefined;
  /** The configured and the inherited addresses. */
  readonly initial: readonly string[];
  /** The cluster that serves the client's calls; undefined until one has responded. */
  ownCluster: AnnouncedCluster | undefined;
  /** Addresses of the cluster's members by node id, as a node last reported them. */
  members: ReadonlyMap<NodeId, string> = new Map();

  constructor(initial: readonly string[], inherited: InheritedAddresses, loginCluster?: AnnouncedCluster) {
    this.initial = initial;
    this.#loginCluster = loginCluster;
    for (const address of initial) {
      const reporter = inherited.get(address);
      this.#endpoints.set(address, { source: reporter ? 'inherited' : 'configured', reporter });
    }
  }

  /** Addresses of the members, plus the initial ones. The nodes at any of them may have been replaced. */
  get endpoints(): readonly string[] {
    return [...new Set([...this.members.values(), ...this.initial])];
  }

  /** Whether a member has responded at its own address. Until then, only the other endpoints are known to work. */
  get hasReachedMember(): boolean {
    return [...this.members.values()].some((address) => this.hasServed(address));
  }

  get configured(): readonly string[] {
    return this.initial.filter((address) => this.#endpoints.get(address)?.source === 'configured');
  }

  /** The learned addresses among `endpoints`, which another client can inherit. */
  get learned(): InheritedAddresses {
    return new Map(
      this.endpoints.flatMap((address) => {
        const reporter = this.reporterOf(address);
        return reporter === undefined ? [] : [[address, reporter]];
      }),
    );
  }

  /**
   * All addresses to try, in order. A node that has just started may report outdated member addresses, so those at which
   * the cluster responded earlier are the fallback.
   */
  get candidates(): readonly string[] {
    const served = [...this.#endpoints.keys()].filter((address) => this.hasServed(address));
    const first = this.hasReachedMember ? [] : this.initial.filter((address) => served.includes(address));
    return [...new Set([...first, ...this.endpoints, ...served.toReversed().slice(0, FORMER_ADDRESSES_MAX)])];
  }

  /**
   * Returns one address for each node other than the link's. If the link does not use a member's address, these are the
   * configured endpoints, since only those reach nodes behind mapped ports. A single configured endpoint is itself
   * included, since it may be a load balancer that picks another node next time.
   */
  besides({ nodeId, endpoint, isRelayed }: RespondingNode): readonly string[] {
    const isOther = (address: string): boolean =>
      address !== this.members.get(nodeId ?? 0) && (isRelayed || address !== endpoint);
    const members = [...this.members.values()].filter(isOther);
    if (this.isMember(endpoint) || this.reporterOf(endpoint) !== undefined) return members;
    const configured = this.configured.filter(isOther);
    return configured.length > 0 ? configured : [endpoint, ...members];
  }

  isMember(address: string): boolean {
    return [...this.members.values()].includes(address);
  }

  hasServed(address: string): boolean {
    return this.#endpoints.get(address)?.seen !== undefined;
  }

  /**
   * Whether an address is a current member's, or an initial one at which the cluster has responded. A former member's
   * address does not count, since any other process may now use it.
   */
  belongsToCluster(address: string): boolean {
    return this.isMember(address) || (this.hasServed(address) && this.initial.includes(address));
  }

  /** Whether an address is a configured one, and either has certainly led to the client's cluster or is a member's. */
  wasClusterAt(address: string): boolean {
    const { source, seen } = this.#endpoints.get(address) ?? {};
    const wasOwn = seen !== undefined && compareClusters(this.ownCluster ?? {}, seen) === 'same';
    return source === 'configured' && (wasOwn || this.isMember(address));
  }

  /** Returns the cluster that must respond at an address; undefined unless the address was learned. */
  reporterOf(address: string): AnnouncedCluster | undefined {
    const endpoint = this.#endpoints.get(address);
    return endpoint?.source === 'member' ? this.ownCluster : endpoint?.reporter;
  }

  /** Returns the cluster that must respond at an address before it gets credentials; undefined if any may. */
  expectedAt(address: string): AnnouncedCluster | undefined {
    return this.reporterOf(address) ?? this.#loginCluster;
  }

  /**
   * Returns the relays to the member at an address. A configured address gets no relay, which would hide its failure.
   */
  relaysTo(address: string): readonly MemberRoute[] {
    const { source, member } = this.#endpoints.get(address) ?? {};
    if (source === 'configured' || member === undefined) return [];
    return this.configured.map((endpoint) => ({ endpoint, member }));
  }

  /**
   * Returns why the client must not use the node at an address; undefined if it may. The error's `reason` names the
   * result of `compareClusters`.
   */
  check(address: string, seen: AnnouncedCluster, purpose: LinkPurpose): StoreError | undefined {
    const learned = compareClusters(this.reporterOf(address) ?? {}, seen);
    if (learned === 'unknown' && purpose === 'status') return undefined;
    if (learned !== 'same') return unreachableCluster(learned);
    if (this.#loginCluster !== undefined && areDistinct(originOf(this.#loginCluster), originOf(seen)))
      return otherThanLogin(address, this.#loginCluster);
    if (this.ownCluster === undefined || purpose === 'survey' || purpose === 'status') return undefined;
    const comparison = compareClusters(this.ownCluster, seen);
    // A node announces cluster number 0 while it starts or rebuilds its state. The search still accepts it, since it
    // can already name the leader and relay to it.
    const mayBeOwn =
      this.ownCluster.clusterNumber === 0 || (purpose === 'search' && this.wasClusterAt(address));
    if (comparison === 'same' || (comparison === 'unknown' && mayBeOwn)) return undefined;
    if (comparison === 'unknown' || comparison === 'recreated') return unreachableCluster(comparison);
    const message = `the node belongs to cluster ${seen.clusterId}, not ${this.ownCluster.clusterId}`;
    return new StoreError('CLUSTER_MISMATCH', message, { reason: `${comparison}-cluster` });
  }

  /** Like `check`, for a node that has announced only its cluster's number, and would get the credentials next. */
  checkNumber(address: string, clusterNumber: number, purpose: LinkPurpose): StoreError | undefined {
    const isUnknown = compareClusters(this.expectedAt(address) ?? {}, { clusterNumber }) === 'unknown';
    if (isUnknown && clusterNumber === 0 && purpose !== 'status') return unreachableCluster('unknown');
    return this.check(address, { clusterNumber }, purpose);
  }

  /**
   * Returns the error to report for a failure at an address. The client's TLS options may be meant for a proxy in front
   * of the nodes. So a TLS failure at a learned address that has never served the client counts only as UNREACHABLE.
   */
  interpret(address: string, error: StoreError): StoreError {
    const isTlsFailure = isRefusal(error) && error.code !== 'DENIED';
    if (!isTlsFailure || this.reporterOf(address) === undefined || this.hasServed(address)) return error;
    return new StoreError('UNREACHABLE', `at a member's own address, ${error.message}`, { cause: error });
  }

  /** Records that the client's cluster has responded. The first response decides which cluster that is. */
  recordResponse(node: RespondingNode): void {
    const endpoint = this.#endpointAt(node.endpoint);
    const wasForming = this.ownCluster?.clusterNumber === 0;
    this.ownCluster = updateIdentity(this.ownCluster, node);
    // The cluster had no number when it responded at the earlier endpoints. This address was learned through them, so
    // the number that it announces applies to them too.
    if (wasForming && endpoint.source !== 'configured')
      for (const other of this.#endpoints.values())
        if (other.seen?.clusterNumber === 0) other.seen = this.ownCluster;
    endpoint.seen = updateIdentity(endpoint.seen, node);
    // Inserting the entry again moves it to the end, which keeps the map in the order of the last responses.
    this.#endpoints.delete(node.endpoint);
    this.#endpoints.set(node.endpoint, endpoint);
  }

  /**
   * Forgets the cluster number after the cluster was created again. The client then adopts the next number that a
   * configured endpoint announces.
   */
  forgetNumber(): void {
    this.ownCluster = { ...this.ownCluster, clusterNumber: 0 };
  }

  /** Replaces the members by those that the client's cluster has reported. */
  setMembers(members: readonly MemberAddress[]): void {
    this.members = new Map(members.map(({ id, address }) => [id, address]));
    this.learn(members);
  }

  /** Records addresses that the client's cluster has reported. */
  learn(members: readonly MemberAddress[]): void {
    for (const member of members) {
      const endpoint = this.#endpointAt(member.address);
      endpoint.member = member;
      if (endpoint.source !== 'configured') endpoint.source = 'member';
    }
  }

  /** Records the addresses that a status probe has found. */
  learnFromProbe(node: AnnouncedCluster, addresses: readonly string[]): void {
    for (const address of addresses) {
      const endpoint = this.#endpointAt(address);
      if (endpoint.source !== 'configured') endpoint.reporter = updateIdentity(endpoint.reporter, node);
    }
  }

  /** Records that the node at an endpoint can relay to these members. */
  learnRelays(endpoint: string, members: readonly MemberAddress[]): void {
    if (this.#endpoints.get(endpoint)?.source !== 'configured') return;
    for (const member of members) this.#endpointAt(member.address).member = member;
  }

  #endpointAt(address: string): Endpoint {
    return this.#endpoints.getOrInsertComputed(address, () => ({ source: 'probe' }));
  }
}

/** Creates the error for an address that counts as unreachable, because of the cluster that responds there. */
export function unreachableCluster(comparison: Exclude<ClusterComparison, 'same'>): StoreError {
  const message =
    comparison === 'unknown'
      ? 'the identity of its cluster cannot be verified yet'
      : 'from here, this address leads to another cluster';
  return new StoreError('UNREACHABLE', message, { reason: `${comparison}-cluster` });
}

/** Returns the part of a cluster's identity that a recovery or a restore keeps, as it keeps the logins. */
function originOf({ clusterId, clusterNumber }: AnnouncedCluster): AnnouncedCluster {
  return { clusterId: clusterId && clusterName(clusterId), clusterNumber };
}

function otherThanLogin(address: string, { clusterId }: AnnouncedCluster): StoreError {
  const message = `the node at ${address} does not belong to the cluster ${clusterId} that you logged in to`;
  const advice = `To use the cluster that is there now, run \`npx kvorum login --endpoints ${address}\`, or \`npx kvorum logout\`.`;
  return new StoreError('CLUSTER_MISMATCH', message, { advice, reason: 'other-cluster' });
}

/** Whether a link has failed because another cluster responds at its address. */
export function isOtherCluster(error: StoreError): boolean {
  return error.reason !== 'unknown-cluster' && error.reason?.endsWith('-cluster') === true;
}

/** Returns a node's announced identity, but keeps a known cluster number, since a restarted node announces 0. */
function updateIdentity(
  previous: AnnouncedCluster | undefined,
  { clusterId, clusterNumber }: AnnouncedCluster,
): AnnouncedCluster {
  return previous && previous.clusterId === clusterId && !clusterNumber
    ? previous
    : { clusterId, clusterNumber };
}
