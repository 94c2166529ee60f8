/** Issues X.509 certificates (RFC 5280): a CA, and certificates for nodes, users and servers. */

import { hash, createPublicKey, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import * as csr from '@peculiar/asn1-csr';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { StoreError } from '../base/errors.ts';
import { DAY_MS, HOUR_MS } from '../base/time-units.ts';
import { EXTENSION, keyIdOf, PURPOSE, subjectBytes } from '../tls/certificate-parts.ts';
import { checkHostName } from '../tls/check-host-name.ts';
import { createKey } from '../tls/create-key.ts';
import { type Identity, identityUri } from '../tls/identity.ts';
import { type Pem, readCertificates, readKey } from '../tls/read-pem.ts';

/** A certificate and its private key, both in PEM format. Intermediate CAs may follow the certificate. */
export interface KeyedCertificate {
  readonly cert: string;
  readonly key: string;
}

/** The certificate and key of a signing CA, as read from its files. */
export interface Authority {
  readonly cert: Pem;
  readonly key: Pem;
}

/** Validity period of a certificate. */
export interface Validity {
  /** Days until the certificate expires; capped at the expiry of its CA. */
  readonly days?: number;
  /** Start of the validity period; by default an hour ago, to allow for clock skew. */
  readonly from?: Date;
}

export interface AuthorityOptions extends Validity {
  /** Human-readable name. A CA that replaces another needs a different name. */
  readonly name: string;
}

/** Subject of a new certificate. Nodes and servers get the key usages they need; users get only client authentication. */
export interface CertificateRequest extends Validity {
  readonly identity?: Identity;
  /** Host names and IP addresses at which clients reach the subject. A name may start with `*.`. */
  readonly hosts?: readonly string[];
}

interface Contents {
  readonly issuer: x509.Name;
  readonly subject: x509.Name;
  readonly publicKey: KeyObject;
  readonly from: Date;
  readonly to: Date;
  readonly extensions: x509.Extension[];
}

const AUTHORITY_DAYS = 3650;
const CERTIFICATE_DAYS = 365;
const CLOCK_SKEW_MS = HOUR_MS;
/** Maximum length of a common name (RFC 5280, ub-common-name). */
const NAME_LENGTH_MAX = 64;

const COMMON_NAME = '2.5.4.3';
/** The CSR attribute that holds requested extensions (RFC 2985, section 5.4.2). */
const EXTENSION_REQUEST = '1.2.840.113549.1.9.14';
const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2';
const RSA_WITH_SHA256 = '1.2.840.113549.1.1.11';

const MAY_SIGN = new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature);
const MAY_SIGN_CERTIFICATES = new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign);

/** Creates a CA that can sign certificates, but not other CAs. */
export function createAuthority({ name, ...validity }: AuthorityOptions): KeyedCertificate {
  const { publicKey, privateKey, key } = createKey();
  const subject = nameOf(name);
  const id = keyId(publicKey);
  const extensions = [
    extension(EXTENSION.constraints, new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 }), {
      isCritical: true,
    }),
    extension(EXTENSION.keyUsage, MAY_SIGN_CERTIFICATES, { isCritical: true }),
    extension(EXTENSION.keyId, new x509.SubjectKeyIdentifier(id)),
    extension(EXTENSION.authorityKeyId, authorityKeyId(id)),
  ];
  const dates = datesOf(validity, AUTHORITY_DAYS);
  const cert = signed({ issuer: subject, subject, publicKey, ...dates, extensions }, privateKey);
  return { cert, key };
}

/**
 * Creates a key, and a certificate for it signed by the CA.
 *
 * @throws StoreError CONFIG_INVALID if the CA cannot sign, or if a host is neither a name nor an address
 */
export function issueCertificate(authority: Authority, request: CertificateRequest): KeyedCertificate {
  const { publicKey, key } = createKey();
  return { cert: signCertificate(authority, request, publicKey), key };
}

/** A key and its certificate signing request (CSR) for an external CA (RFC 2986). */
export interface SigningRequest {
  /** The request in DER format. */
  readonly request: Uint8Array;
  /** Private key in PEM format. */
  readonly key: string;
}

/**
 * Creates a key, and a certificate signing request for these hosts.
 *
 * @throws StoreError CONFIG_INVALID if a host is neither a name nor an address
 */
export function requestCertificate(hosts: readonly string[]): SigningRequest {
  const { publicKey, privateKey, key } = createKey();
  const names = extension(EXTENSION.names, new x509.SubjectAlternativeName(hosts.map(hostName)));
  const values = [AsnConvert.serialize(new x509.Extensions([names]))];
  // The hosts are in the extensions, so the subject stays empty.
  const body = new csr.CertificationRequestInfo({
    subjectPKInfo: publicKeyInfo(publicKey),
    attributes: new csr.Attributes([new x509.Attribute({ type: EXTENSION_REQUEST, values })]),
  });
  const request = encode(
    new csr.CertificationRequest({
      certificationRequestInfo: body,
      signatureAlgorithm: algorithmOf(privateKey),
      signature: signatureOf(body, privateKey),
    }),
  );
  return { request, key };
}

/**
 * Signs a certificate for a public key, so that the private key stays with its holder.
 *
 * @throws StoreError CONFIG_INVALID: see `issueCertificate`
 */
export function signCertificate(
  authority: Authority,
  { identity, hosts = [], ...validity }: CertificateRequest,
  publicKey: KeyObject,
): string {
  const chain = readCertificates(authority.cert, 'The CA certificate');
  const authorityKey = readKey(authority.key, 'The CA key');
  const [issuer] = chain;
  if (issuer === undefined || !issuer.ca)
    throw invalid('The CA certificate is not allowed to sign certificates');
  if (!issuer.checkPrivateKey(authorityKey)) throw invalid('The CA key does not match its certificate');
  const names = [
    ...(identity === undefined
      ? []
      : [new x509.GeneralName({ uniformResourceIdentifier: identityUri(identity) })]),
    ...hosts.map(hostName),
  ];
  const extensions = [
    extension(EXTENSION.constraints, new x509.BasicConstraints()),
    extension(EXTENSION.keyUsage, MAY_SIGN, { isCritical: true }),
    // Record the real issue time, because the validity period is backdated, and nodes must know whether a certificate
    // was issued before a revocation.
    extension(EXTENSION.keyPeriod, new x509.PrivateKeyUsagePeriod({ notBefore: inSeconds(validity.from) })),
    extension(EXTENSION.purposes, new x509.ExtendedKeyUsage([...purposesOf(identity)])),
    extension(EXTENSION.keyId, new x509.SubjectKeyIdentifier(keyId(publicKey))),
    extension(
      EXTENSION.authorityKeyId,
      authorityKeyId(keyIdOf(issuer) ?? keyId(createPublicKey(authorityKey))),
    ),
    ...(names.length === 0 ? [] : [extension(EXTENSION.names, new x509.SubjectAlternativeName(names))]),
  ];
  const dates = datesOf(validity, CERTIFICATE_DAYS, issuer);
  const subject = nameOf(holderName(identity, hosts));
  const cert = signed(
    { issuer: AsnConvert.parse(subjectBytes(issuer), x509.Name), subject, publicKey, ...dates, extensions },
    authorityKey,
  );
  const intermediates = chain.filter((each) => !each.checkIssued(each));
  return [cert, ...intermediates.map(String)].join('');
}

function purposesOf(identity: Identity | undefined): readonly string[] {
  if (identity === undefined) return [PURPOSE.server];
  return identity.kind === 'user' ? [PURPOSE.client] : [PURPOSE.server, PURPOSE.client];
}

function holderName(identity: Identity | undefined, hosts: readonly string[]): string {
  if (identity === undefined) return hosts[0] ?? 'server';
  return identity.kind === 'user' ? identity.name : `node ${identity.nodeId}`;
}

/** Computes a key identifier as in RFC 7093, section 2, method 1, over the key and its algorithm (SPKI). */
function keyId(key: KeyObject): Uint8Array {
  return hash('sha256', key.export({ type: 'spki', format: 'der' }), 'buffer').subarray(0, 20);
}

function nameOf(name: string): x509.Name {
  const short = Array.from(name).slice(0, NAME_LENGTH_MAX).join('');
  const value = new x509.AttributeValue({ utf8String: short });
  return new x509.Name([
    new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type: COMMON_NAME, value })]),
  ]);
}

function datesOf(
  { days, from = new Date(Date.now() - CLOCK_SKEW_MS) }: Validity,
  usualDays: number,
  issuer?: X509Certificate,
): { readonly from: Date; readonly to: Date } {
  const endMs = from.getTime() + (days ?? usualDays) * DAY_MS;
  const issuerEndMs = issuer === undefined ? Infinity : Date.parse(issuer.validTo);
  return { from, to: new Date(Math.min(endMs, issuerEndMs)) };
}

/** Certificates have no fractions of seconds (RFC 5280, section 4.1.2.5.2). */
function inSeconds(date: Date = new Date()): Date {
  return new Date(Math.floor(date.getTime() / 1_000) * 1_000);
}

function extension(extnID: string, value: object, { isCritical = false } = {}): x509.Extension {
  return new x509.Extension({ extnID, critical: isCritical, extnValue: new OctetString(encode(value)) });
}

function authorityKeyId(id: Uint8Array): x509.AuthorityKeyIdentifier {
  return new x509.AuthorityKeyIdentifier({ keyIdentifier: new x509.KeyIdentifier(id) });
}

/** Encodes a host as a subject alternative name (RFC 5280, section 4.2.1.6). */
function hostName(host: string): x509.GeneralName {
  if (isIP(host) !== 0) return new x509.GeneralName({ iPAddress: host.replace(/%.*/, '') });
  checkHostName(host);
  return new x509.GeneralName({ dNSName: domainToASCII(host) });
}

function signed(contents: Contents, key: KeyObject): string {
  const { issuer, subject, publicKey, from, to, extensions } = contents;
  const algorithm = algorithmOf(key);
  const serial = randomBytes(16);
  // The first bit is the sign, so it must be 0. The second bit is 1, so that all serial numbers have the same length.
  serial.writeUInt8((serial.readUInt8(0) & 0x3f) | 0x40, 0);
  const body = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: new Uint8Array(serial).buffer,
    signature: algorithm,
    issuer,
    validity: new x509.Validity({ notBefore: inSeconds(from), notAfter: inSeconds(to) }),
    subject,
    subjectPublicKeyInfo: publicKeyInfo(publicKey),
    extensions: new x509.Extensions(extensions),
  });
  const parts = {
    tbsCertificate: body,
    signatureAlgorithm: algorithm,
    signatureValue: signatureOf(body, key),
  };
  return String(new X509Certificate(encode(new x509.Certificate(parts))));
}

function encode(value: object): Uint8Array {
  return new Uint8Array(AsnConvert.serialize(value));
}

function signatureOf(body: object, key: KeyObject): ArrayBuffer {
  return new Uint8Array(sign('sha256', encode(body), key)).buffer;
}

function publicKeyInfo(key: KeyObject): x509.SubjectPublicKeyInfo {
  return AsnConvert.parse(key.export({ type: 'spki', format: 'der' }), x509.SubjectPublicKeyInfo);
}

function algorithmOf(key: KeyObject): x509.AlgorithmIdentifier {
  if (key.asymmetricKeyType === 'ec') return new x509.AlgorithmIdentifier({ algorithm: ECDSA_WITH_SHA256 });
  if (key.asymmetricKeyType === 'rsa')
    return new x509.AlgorithmIdentifier({ algorithm: RSA_WITH_SHA256, parameters: null });
  throw invalid(`The CA key is of type ${key.asymmetricKeyType}; only EC and RSA are supported`);
}

function invalid(message: string): StoreError {
  return new StoreError('CONFIG_INVALID', message);
}
