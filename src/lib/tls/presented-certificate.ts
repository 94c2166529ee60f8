import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { hasHolder, issuedAtMs, subjectHashOf } from './certificate-parts.ts';
import { certificateProblem, problemOfDates, subjectOf } from './certificate-problem.ts';
import { type Identity, identityOf } from './identity.ts';
import type { LoadedTls } from './load-tls.ts';

/** Error code that a Node server reports when the root of an intermediate CA is missing, even if that CA is trusted. */
const ROOT_MISSING = 'UNABLE_TO_GET_ISSUER_CERT';

/** The problem of a revoked certificate. */
export const REVOKED = 'was revoked, or was issued before its user was deleted: create a new one';

/** The problem of any certificate at a server that learns of no revocations. */
export const UNCHECKED =
  "cannot be checked, because the cluster is unavailable or refuses this server's credentials";

/** The certificate that a peer has presented, tracked for the lifetime of the connection. */
export class PresentedCertificate {
  /** Holder of the certificate. Undefined if it names no Kvorum identity. */
  readonly identity: Identity | undefined;
  /** Why the cluster does not confirm the certificate. Only set on servers that use `CertificateRevocations`. */
  refusal: typeof REVOKED | typeof UNCHECKED | undefined;
  readonly #certificate: X509Certificate;
  readonly #expiresWallMs: number;
  readonly #tls: Pick<LoadedTls, 'authorities'>;
  readonly #purpose: 'server' | 'client';
  /** The CAs against which the certificate was last verified. */
  #authorities: LoadedTls['authorities'] | undefined;
  #problem: string | undefined;
  #name: string | undefined;

  /**
   * @param socket - connection on which the certificate was presented
   * @param purpose - the holder's role in the connection
   * @param tls - the current CAs, which may change
   */
  constructor(
    certificate: X509Certificate,
    socket: TLSSocket,
    purpose: 'server' | 'client',
    tls: Pick<LoadedTls, 'authorities'>,
  ) {
    this.identity = identityOf(certificate);
    this.#certificate = certificate;
    this.#expiresWallMs = Date.parse(certificate.validTo);
    this.#tls = tls;
    this.#purpose = purpose;
    if (socket.authorized) this.#authorities = tls.authorities;
    else {
      // Node's types declare an Error here, but the value is an error code.
      const reason = String(socket.authorizationError);
      this.#problem = this.#check() ?? (reason === ROOT_MISSING ? undefined : `is refused: ${reason}`);
    }
  }

  /** When the certificate was issued, in ms since the Unix epoch. */
  get madeMs(): number {
    return issuedAtMs(this.#certificate);
  }

  /** See `subjectHashOf`. It stays the same when a certificate is renewed. */
  get subjectHash(): Uint8Array {
    return subjectHashOf(this.#certificate);
  }

  /** Common name of the subject. Of several, the last one counts, as in etcd. */
  get commonName(): string | undefined {
    // Node's types omit that a certificate may have no common name, or several.
    const subject = this.#certificate.toLegacyObject().subject as { CN?: string | string[] } | undefined;
    return [subject?.CN].flat().at(-1)?.normalize('NFC');
  }

  /** Name of the certificate's holder: the user name, or else as in `subjectOf`. Undefined if it names no holder. */
  get name(): string | undefined {
    if (this.identity?.kind === 'user') return this.identity.name;
    this.#name ??= hasHolder(this.#certificate) ? subjectOf(this.#certificate) : undefined;
    return this.#name;
  }

  /** Why the certificate is not valid now, as a phrase that follows "the certificate"; undefined if it is valid. */
  get problem(): string | undefined {
    if (this.#authorities !== this.#tls.authorities) this.#problem = this.#check();
    if (this.#problem === undefined && Date.now() > this.#expiresWallMs)
      return problemOfDates(this.#certificate);
    return this.#problem ?? this.refusal;
  }

  #check(): string | undefined {
    const { authorities } = this.#tls;
    const trusted = new Set(authorities.map(({ fingerprint256 }) => fingerprint256));
    const hasLostNoCa =
      this.#authorities?.every(({ fingerprint256 }) => trusted.has(fingerprint256)) === true;
    this.#authorities = authorities;
    // A resumed session lacks its intermediate CAs, so verifying it again would refuse it.
    if (hasLostNoCa && this.#problem === undefined) return undefined;
    return certificateProblem(this.#certificate, { authorities, purpose: this.#purpose });
  }
}
