import type { KeyObject, X509Certificate } from 'node:crypto';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { readHostPort } from '../../lib/text/read-host-port.ts';
import { problemOfDates } from '../../lib/tls/certificate-problem.ts';
import { checkHostName } from '../../lib/tls/check-host-name.ts';
import { nameOf, readPemFile } from '../../lib/tls/pem-file.ts';
import { readKey } from '../../lib/tls/read-pem.ts';

export interface SignerOptions {
  /** File with the private key of the CA. */
  readonly caKey: string;
  readonly clusterId: string;
  /** CAs that this node trusts. `caKey` must belong to one of them. */
  readonly authorities: () => readonly X509Certificate[];
  /** Lifetime of the certificates in days; a year by default. */
  readonly days?: number;
}

/** Host names at which local applications reach a node. */
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];

/** Signs node certificates with the CA's key. Exists only on nodes where the operator has installed that key. */
export class Signer {
  readonly #options: SignerOptions;

  /** @throws StoreError CONFIG_INVALID if the key cannot be read, or belongs to no trusted CA */
  constructor(options: SignerOptions) {
    this.#options = options;
    this.#authority();
  }

  /** Certificate of the CA whose key this node has. */
  get authority(): X509Certificate {
    return this.#authority().certificate;
  }

  /**
   * Returns a certificate in PEM format.
   *
   * @param address - `host:port` of the node. Clients such as curl and Prometheus require its host in the certificate
   * @throws StoreError CONFIG_INVALID, CERTIFICATE_REFUSED
   */
  async sign(nodeId: NodeId, publicKey: KeyObject, address: string | undefined): Promise<string> {
    // Few nodes ever sign, so none loads the ASN.1 libraries at its start.
    const { signCertificate } = await import('../../lib/x509/issue-certificate.ts');
    const { clusterId, days } = this.#options;
    const { certificate, key } = this.#authority();
    const problem = problemOfDates(certificate);
    if (problem !== undefined) throw new StoreError('CERTIFICATE_REFUSED', `the cluster's CA ${problem}`);
    const authority = { cert: String(certificate), key };
    return signCertificate(
      authority,
      {
        identity: { kind: 'member', clusterId, nodeId },
        hosts: [...new Set([...hostOf(address), ...LOCAL_HOSTS])],
        ...(days !== undefined && { days }),
      },
      publicKey,
    );
  }

  /**
   * Returns the CA's certificate and key. The key is read on every use, so that the CA can be replaced and the key does
   * not stay in memory.
   */
  #authority(): { readonly certificate: X509Certificate; readonly key: Uint8Array } {
    const { caKey, authorities } = this.#options;
    const key = readPemFile(caKey, { what: 'The CA key' });
    const name = nameOf(caKey) ?? 'the CA key';
    const privateKey = readKey(key, name);
    const certificate = authorities().find((each) => each.ca && each.checkPrivateKey(privateKey));
    if (certificate !== undefined) return { certificate, key };
    throw new StoreError('CONFIG_INVALID', `The key in ${name} belongs to no CA that this node trusts`, {
      advice: 'Specify the key that `npx kvorum cert ca` created together with the --tls-ca file.',
    });
  }
}

/**
 * Returns the host of an address as a one-item list; empty if a certificate cannot name the host, as with an underscore
 * in it.
 */
function hostOf(address = ''): readonly string[] {
  const { host } = readHostPort(address) ?? {};
  try {
    if (host !== undefined) checkHostName(host);
    return host === undefined ? [] : [host];
  } catch {
    return [];
  }
}
