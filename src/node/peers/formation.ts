import { assert, present } from '../../lib/base/assert.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN, UPGRADE_ADVICE } from '../../lib/base/version.ts';
import type { PeerHelloFrame } from '../../wire/peer-frames.ts';
import type { Identity } from '../storage/identity.ts';
import type { PeerHandshake, PeerDecision } from '../transport/peer-handshake.ts';
import type { Roster } from './roster.ts';

const ACCEPT: PeerDecision = { kind: 'accept' };

/**
 * Decides which nodes may talk to this one, and when the cluster is formed. It also keeps a node that lost its disk from
 * harming the cluster.
 *
 * A node with an empty directory generates an incarnation: a random id that no other directory has ever had. Until the node
 * is formed, it neither votes nor acknowledges entries. It must first meet every other founding member: dial the member's
 * address and receive the member's incarnation. Then the node stores all incarnations, and is formed permanently. A node
 * that joins later gets its id and the incarnations from the cluster, so it is formed from the start.
 *
 * A formed node rejects a member whose incarnation differs from the stored one. Suppose node A voted or acknowledged an
 * entry, and then lost its directory. Another formed node B took part in the same decision, and knows A's lost incarnation.
 * With its new directory, A must meet B before A is formed. B rejects A, or A learns that A was removed. So A never votes
 * again.
 *
 * A formed node accepts an unknown node if that node is formed too. The cluster assigned the unknown node's id in a part of
 * the log that has not arrived here yet. The id cannot be a former member's, since ids are never reused.
 */
export class Formation implements PeerHandshake {
  readonly #identity: Identity;
  readonly #roster: Roster;
  /** Incarnation (data directory id) of each member that this node has dialed since it started. */
  readonly #met = new Map<NodeId, string>();
  /** Latest protocol version that each other node supports, from its last hello. */
  readonly protocols: Map<NodeId, number> = new Map<NodeId, number>();
  readonly #clusterVersion: () => number;
  #formed: boolean;

  /** @param clusterVersion - protocol version that the cluster uses, as far as this node knows */
  constructor(identity: Identity, roster: Roster, clusterVersion: () => number) {
    this.#identity = identity;
    this.#roster = roster;
    this.#clusterVersion = clusterVersion;
    this.#formed = identity.peers !== undefined;
  }

  get formed(): boolean {
    return this.#formed;
  }

  /** Founding members whose incarnation (data directory id) this node must still receive before it can take part in Raft. */
  get missing(): readonly NodeId[] {
    return this.formed ? [] : this.#others.filter((member) => !this.#met.has(member));
  }

  /** Returns the identity to store once all founding members have responded. Call `confirm` when the identity is durable. */
  complete(): Identity {
    assert(this.missing.length === 0, 'every member was met');
    return { ...this.#identity, peers: this.#identity.peers ?? new Map(this.#met) };
  }

  /** Records that the identity from `complete` is on stable storage. From now on this node takes part in Raft. */
  confirm(identity: Identity): void {
    this.#roster.met(present(identity.peers, 'a formed identity knows its peers'));
    this.#formed = true;
  }

  helloTo(peer: NodeId): PeerHelloFrame {
    const { clusterId, nodeId, incarnation } = this.#identity;
    return {
      kind: 'peer-hello',
      clusterId,
      nodeId,
      to: peer,
      incarnation,
      address: this.#roster.self.address,
      formed: this.formed,
      knownIncarnation: this.#incarnationOf(peer),
      protocolMin: PROTOCOL_VERSION_MIN,
      protocol: PROTOCOL_VERSION,
    };
  }

  validateCaller(hello: PeerHelloFrame): PeerDecision {
    return this.#recordProtocol(hello, this.#validateCaller(hello));
  }

  validateResponder(peer: NodeId, hello: PeerHelloFrame): PeerDecision {
    return this.#recordProtocol(hello, this.#validateResponse(peer, hello));
  }

  #recordProtocol(hello: PeerHelloFrame, decision: PeerDecision): PeerDecision {
    if (decision.kind === 'accept') this.protocols.set(hello.nodeId, hello.protocol);
    return decision;
  }

  #validateCaller(hello: PeerHelloFrame): PeerDecision {
    const wrong = this.#misdirected(hello) ?? this.#checkMembership(hello);
    if (wrong !== undefined) return wrong;
    if (!this.formed) {
      // If the caller's data directory has changed since the first handshake, forget its old incarnation, which would
      // otherwise be stored. The caller must then be dialed again.
      if (this.#met.get(hello.nodeId) !== hello.incarnation) this.#met.delete(hello.nodeId);
      return ACCEPT;
    }
    if (!this.#knowsMe(hello)) {
      const message = `node ${hello.nodeId} knows node ${this.#identity.nodeId} under another incarnation`;
      return { kind: 'refuse', code: 'NODE_MISMATCH', message };
    }
    return ACCEPT;
  }

  #validateResponse(peer: NodeId, hello: PeerHelloFrame): PeerDecision {
    const wrong = this.#misdirected(hello);
    if (wrong !== undefined) return wrong;
    if (hello.nodeId !== peer) {
      const message = `node ${hello.nodeId} responds at the address of node ${peer}`;
      return { kind: 'refuse', code: 'NODE_MISMATCH', message };
    }
    if (!this.#knowsMe(hello)) {
      const { nodeId } = this.#identity;
      return { kind: 'amnesia', message: `node ${peer} knows node ${nodeId} under another incarnation` };
    }
    const refusal = this.#checkMembership(hello);
    if (refusal !== undefined) return refusal;
    if (!this.formed) this.#met.set(peer, hello.incarnation);
    return ACCEPT;
  }

  get #others(): readonly NodeId[] {
    return this.#roster.peers.map(({ id }) => id);
  }

  /**
   * Whether the other node accepts this node's incarnation (data directory id). Only a formed node that already knows
   * an incarnation for this node can reject it.
   */
  #knowsMe({ formed, knownIncarnation }: PeerHelloFrame): boolean {
    return !formed || knownIncarnation === undefined || knownIncarnation === this.#identity.incarnation;
  }

  #incarnationOf(peer: NodeId): string | undefined {
    if (!this.formed) return this.#met.get(peer);
    const found = this.#roster.statusOf(peer);
    return found.kind === 'member' ? found.incarnation : undefined;
  }

  #misdirected(hello: PeerHelloFrame): PeerDecision | undefined {
    const { clusterId, nodeId } = this.#identity;
    if (hello.clusterId !== clusterId) {
      const message = `node ${nodeId} belongs to cluster ${quoted(clusterId)}, the other one to ${quoted(hello.clusterId)}`;
      return { kind: 'refuse', code: 'CLUSTER_MISMATCH', message };
    }
    if (hello.to !== nodeId) {
      const message = `this is node ${nodeId}, not node ${hello.to}`;
      return { kind: 'refuse', code: 'NODE_MISMATCH', message };
    }
    return hello.nodeId === nodeId ? this.#notAMember(hello) : this.#checkProtocolVersion(hello);
  }

  /** Rejects a node whose protocol versions are incompatible with this node's. */
  #checkProtocolVersion({ nodeId, protocolMin, protocol }: PeerHelloFrame): PeerDecision | undefined {
    const self = this.#identity.nodeId;
    const needed = Math.max(PROTOCOL_VERSION_MIN, this.#clusterVersion());
    if (protocol >= needed && protocolMin <= PROTOCOL_VERSION) return undefined;
    const versions =
      `node ${nodeId} supports protocol versions ${protocolMin} to ${protocol}, node ${self} supports ` +
      `${PROTOCOL_VERSION_MIN} to ${PROTOCOL_VERSION}, and the cluster version is ${this.#clusterVersion()}`;
    const older = protocolMin > PROTOCOL_VERSION ? self : nodeId;
    const advice =
      this.#clusterVersion() < PROTOCOL_VERSION_MIN && older === nodeId
        ? UPGRADE_ADVICE
        : `Upgrade node ${older}.`;
    const message = `${versions}. ${advice}`;
    return { kind: 'refuse', code: 'VERSION_UNSUPPORTED', message };
  }

  #checkMembership(hello: PeerHelloFrame): PeerDecision | undefined {
    const { nodeId } = this.#identity;
    const found = this.#roster.statusOf(hello.nodeId);
    switch (found.kind) {
      case 'removed': {
        const message = `node ${hello.nodeId} was removed from cluster ${quoted(this.#identity.clusterId)}`;
        return { kind: 'refuse', code: 'MEMBER_REMOVED', message };
      }
      case 'unknown':
        return this.formed && hello.formed ? undefined : this.#notAMember(hello);
      default: {
        const { incarnation } = found;
        if (!this.formed || incarnation === undefined || incarnation === hello.incarnation) return undefined;
        const message =
          `node ${hello.nodeId} was known to node ${nodeId} with another data directory: it has lost its votes and ` +
          'acknowledged entries, so it must not vote';
        return { kind: 'refuse', code: 'AMNESIA', message };
      }
    }
  }

  #notAMember(hello: PeerHelloFrame): PeerDecision {
    const message = `node ${hello.nodeId} is not a known peer of node ${this.#identity.nodeId}`;
    return { kind: 'refuse', code: 'NODE_MISMATCH', message };
  }
}

function quoted(clusterId: string): string {
  return JSON.stringify(clusterId);
}
