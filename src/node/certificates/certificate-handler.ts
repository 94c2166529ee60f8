import type { X509Certificate } from 'node:crypto';
import { describeExpiry } from '../../core/machine/framework/credential-expiry.ts';
import { getToken, type TokenRecord } from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import type { Member } from '../../core/raft/configuration.ts';
import { binaryText } from '../../lib/base/binary-string.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { clusterName } from '../../lib/text/cluster-name.ts';
import { certificateProblem } from '../../lib/tls/certificate-problem.ts';
import { identityOf } from '../../lib/tls/identity.ts';
import {
  formerCertificate,
  type InvitedRequest,
  readPublicKey,
  type RenewalRequest,
  type SignedCertificate,
  type SigningRequest,
} from '../../lib/tls/signing-request.ts';
import type { MemberAddress } from '../../wire/client-frames.ts';
import { type AuthenticatorOptions, hashOf } from '../auth/authenticator.ts';
import { requestFromSigners, noSigner } from './request-from-signers.ts';
import type { Signer } from './signer.ts';

export interface CertificateHandlerOptions extends Omit<AuthenticatorOptions, 'permissions'> {
  readonly self: NodeId;
  /** Undefined if this node has no CA key. */
  readonly signer: Signer | undefined;
  /** CAs that this node trusts. */
  readonly authorities: () => readonly X509Certificate[];
  /** Members in the log; undefined while the cluster is forming. */
  readonly members: () => ReadonlyMap<NodeId, Member> | undefined;
  readonly addresses: () => readonly MemberAddress[];
}

/** Sender of a certificate request. If `isNode` is set, another node sent it, so it is not forwarded again. */
export interface Sender {
  readonly isNode: boolean;
}

/** Maximum number of requests that are being forwarded to other nodes at the same time. */
const FORWARDS_MAX = 10;

/**
 * Issues certificates to new nodes and renews old ones. A node without the CA's key forwards requests to a node that
 * has the key.
 */
export class CertificateHandler {
  readonly #options: CertificateHandlerOptions;
  #forwarding = 0;

  constructor(options: CertificateHandlerOptions) {
    this.#options = options;
  }

  /**
   * Returns the certificate of this cluster's signing CA, in PEM format.
   *
   * @throws StoreError CONFIG_INVALID if no node has the CA's key, UNREACHABLE, TOO_BUSY
   */
  async authority(sender: Sender): Promise<{ readonly ca: string }> {
    const { signer } = this.#options;
    if (signer !== undefined) return { ca: String(signer.authority) };
    return (await this.#forward(undefined, sender)) as { readonly ca: string };
  }

  /** @throws StoreError DENIED, BAD_REQUEST, CERTIFICATE_REFUSED, MEMBER_UNKNOWN, NO_LEADER; and those of `authority` */
  async sign(request: SigningRequest, sender: Sender): Promise<SignedCertificate> {
    const { signer, authorities } = this.#options;
    const publicKey = readPublicKey(request.publicKey);
    if (signer === undefined) return (await this.#forward(request, sender)) as SignedCertificate;
    const nodeId = 'token' in request ? await this.#findInvited(request) : this.#findFormer(request);
    const address = this.#options.members()?.get(nodeId)?.address;
    return {
      certificate: await signer.sign(nodeId, publicKey, address),
      ca: authorities().map(String).join(''),
    };
  }

  async #findInvited(request: InvitedRequest): Promise<NodeId> {
    const { catchUp } = this.#options;
    const found = this.#validateInvited(request);
    if (typeof found === 'number') return found;
    // The requesting node may have only just joined, so catch up with the cluster and check again.
    if (!(await catchUp()))
      throw new StoreError('NO_LEADER', 'this node cannot look up the members right now');
    const again = this.#validateInvited(request);
    if (typeof again === 'number') return again;
    throw new StoreError('DENIED', again);
  }

  /** Validates a join token. Returns the joining node's id, or the reason why that node gets no certificate. */
  #validateInvited({ token, incarnation }: InvitedRequest): NodeId | string {
    const records = this.#options.records()?.space(AUTH);
    const hash = hashOf(token);
    const known: TokenRecord | undefined = records && getToken(records, binaryText(hash, 0, hash.length));
    if (known?.joins !== true) return 'the token has expired, was revoked, or belongs to another cluster';
    const expiry = describeExpiry('token', known.endsWallMs, this.#options.clusterWallMs());
    if (expiry !== undefined) return expiry;
    if (known.usedBy !== incarnation) return 'this node has not joined with this token';
    const members = [...(this.#options.members()?.values() ?? [])];
    return members.find((member) => member.incarnation === incarnation)?.id ?? 'this node is not a member';
  }

  /**
   * Returns the node id in a renewal request's previous certificate. Works without a quorum, since the certificates of
   * all nodes may have expired.
   */
  #findFormer(request: RenewalRequest): NodeId {
    const { authorities, clusterId, members } = this.#options;
    const former = formerCertificate(request);
    const problem = certificateProblem(former, {
      authorities: authorities(),
      purpose: 'client',
      mayBeExpired: true,
    });
    const identity = identityOf(former);
    if (problem !== undefined)
      throw new StoreError('CERTIFICATE_REFUSED', `the previous certificate ${problem}`);
    if (identity?.kind !== 'member' || identity.clusterId !== clusterName(clusterId))
      throw new StoreError('CERTIFICATE_REFUSED', 'the previous certificate names no node of this cluster');
    const known = members();
    if (known === undefined) throw new StoreError('NO_LEADER', 'this node is starting');
    if (known.has(identity.nodeId)) return identity.nodeId;
    throw new StoreError('MEMBER_UNKNOWN', `node ${identity.nodeId} is no longer a member of the cluster`);
  }

  /** Forwards a signing request to the other nodes. Without a request, fetches the CA's certificate. */
  async #forward(request: SigningRequest | undefined, { isNode }: Sender): Promise<unknown> {
    const { self, clusterId, authorities, addresses, members } = this.#options;
    if (isNode) throw noSigner();
    // Limit concurrent forwards: anyone may call this route, and each request opens connections to other nodes.
    if (this.#forwarding >= FORWARDS_MAX)
      throw new StoreError('TOO_BUSY', 'too many nodes are requesting certificates');
    // Do not forward to the joining node itself: it is already a member, but is not running yet.
    const newcomer = request !== undefined && 'token' in request ? request.incarnation : undefined;
    const isNewcomer = (id: NodeId): boolean =>
      newcomer !== undefined && members()?.get(id)?.incarnation === newcomer;
    const nodes = addresses().filter(({ id }) => id !== self && !isNewcomer(id));
    this.#forwarding++;
    try {
      return await requestFromSigners({ request, nodes, clusterId, authorities: authorities() });
    } finally {
      this.#forwarding--;
    }
  }
}
