/** Certificates of a host's processes. The host issues and renews them itself with the CA key. */

import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StoreError } from '../../src/lib/base/errors.ts';
import { replaceFile } from '../../src/lib/files/atomic-file.ts';
import { makeDataDirectory } from '../../src/lib/files/git-ignore.ts';
import { readSecret } from '../../src/lib/files/read-secret.ts';
import { certificateProblem, problemOfHost } from '../../src/lib/tls/certificate-problem.ts';
import { readCertificates, readKey } from '../../src/lib/tls/read-pem.ts';
import {
  type Authority,
  type CertificateRequest,
  issueCertificate,
} from '../../src/lib/x509/issue-certificate.ts';

/** The user name under which the processes of all hosts authenticate once permissions are enforced. */
export const SITE_USER = 'site';
/** The user of an etcd server that acts for the users of certificates. A service's user cannot have an `@`. */
export const ETCD_USER: string = `etcd@${SITE_USER}`;
/** Fraction of a certificate's lifetime after which the certificate is renewed. */
const RENEWAL_FRACTION = 2 / 3;

export interface HostCertificates {
  /** Files of the CA. */
  readonly ca: string;
  readonly caKey: string;
  /** Directory of the certificates. Each file also holds the private key, so that both change atomically. */
  readonly directory: string;
  /** Names and addresses under which clients reach this host's processes. */
  readonly hosts: readonly string[];
  /** Users besides `SITE_USER`, each of which gets a client certificate. */
  readonly users?: readonly string[];
  /** File with additional CAs that the processes trust; undefined for none. */
  readonly trusted?: string | undefined;
}

/** Returns the path of the server certificate that the gateway and the shop present to their clients. */
export function serverFile(directory: string): string {
  return join(directory, 'server.pem');
}

/** Returns the path of the client certificate with which processes authenticate to the nodes (mTLS). */
export function programFile(directory: string): string {
  return join(directory, 'programs.pem');
}

/** Returns the path of the client certificate of a service that has a user of its own. */
export function userFile(directory: string, user: string): string {
  return join(directory, `user-${encodeURIComponent(user)}.pem`);
}

/** Returns the path of the file with all CAs that the processes trust in addition to those built into Node.js. */
export function trustedFile(directory: string): string {
  return join(directory, 'trusted.pem');
}

/**
 * Certificate renewal: issues each certificate that is missing, is due for renewal or has the wrong host names. The
 * processes reload the files automatically.
 *
 * @throws StoreError CONFIG_INVALID if the CA files cannot be used
 */
export async function renewCertificates(
  { ca, caKey, directory, hosts, users = [], trusted }: HostCertificates,
  nowMs: number = Date.now(),
): Promise<void> {
  const authority = await readAuthority(ca, caKey);
  makeDataDirectory(directory, 0o700);
  const authorities = [...readCertificates(await readFile(ca), ca), ...(await readTrusted(trusted))].join('');
  // Write only on change, so that a full disk does not prevent a site from starting.
  if ((await readFile(trustedFile(directory), 'utf8').catch(() => '')) !== authorities)
    await replaceFile(trustedFile(directory), authorities);
  const wanted: readonly (readonly [string, CertificateRequest])[] = [
    [serverFile(directory), { hosts }],
    [programFile(directory), { identity: { kind: 'user', name: SITE_USER } }],
    ...users.map((name) => [userFile(directory, name), { identity: { kind: 'user', name } }] as const),
  ];
  for (const [path, request] of wanted) {
    if (await isCertificateCurrent(path, authority, request, nowMs)) continue;
    const { cert, key } = issueCertificate(authority, request);
    await replaceFile(path, `${cert}${key}`);
  }
}

/** Reads the additional CAs. Like Node.js, ignores a file that is missing or holds no certificates. */
async function readTrusted(path: string | undefined): Promise<readonly X509Certificate[]> {
  try {
    return path === undefined ? [] : readCertificates(await readFile(path), path);
  } catch {
    return [];
  }
}

/** Reads the CA key and the CA certificate that matches it. During a CA rotation, the CA file holds two certificates. */
export async function readAuthority(ca: string, caKey: string): Promise<Authority> {
  const key = await readSecret(caKey);
  const privateKey = readKey(key, caKey);
  const found = readCertificates(await readFile(ca), ca).find((each) => each.checkPrivateKey(privateKey));
  if (found === undefined)
    throw new StoreError('CONFIG_INVALID', `the key in ${caKey} matches no certificate in ${ca}`);
  return { cert: String(found), key };
}

async function isCertificateCurrent(
  path: string,
  authority: Authority,
  request: CertificateRequest,
  nowMs: number,
): Promise<boolean> {
  try {
    const certificate = new X509Certificate(await readFile(path));
    const fromMs = Date.parse(certificate.validFrom);
    const toMs = Date.parse(certificate.validTo);
    const authorities = [new X509Certificate(authority.cert)];
    return (
      nowMs < fromMs + RENEWAL_FRACTION * (toMs - fromMs) &&
      certificateProblem(certificate, { authorities, intermediates: [], nowMs }) === undefined &&
      (request.hosts ?? []).every((host) => problemOfHost(certificate, host) === undefined)
    );
  } catch {
    return false; // The certificate is missing or corrupt.
  }
}
