/**
 * Certificate signing requests, which a node sends to a node that holds the CA's key. A private key never leaves its node.
 */

import { createPublicKey, type KeyObject, sign, verify, X509Certificate } from 'node:crypto';
import { StoreError } from '../base/errors.ts';
import { parseJsonFields } from '../base/parse-json.ts';
import { readKey } from './read-pem.ts';

/** Body of `POST /certificate`. */
export type SigningRequest = InvitedRequest | RenewalRequest;

/** Requests a node's first certificate. */
export interface InvitedRequest {
  /** Public key for the certificate, in PEM format. */
  readonly publicKey: string;
  /** The token with which the node joined. */
  readonly token: string;
  readonly incarnation: string;
}

/** Requests a new certificate, authenticated by the previous certificate, which may have expired. */
export interface RenewalRequest {
  readonly publicKey: string;
  /** The previous certificate, in PEM format. */
  readonly certificate: string;
  /** Base64 signature of the new public key, which proves that the sender has the previous certificate's private key. */
  readonly signature: string;
}

/** Response to a `SigningRequest`, in PEM format. */
export interface SignedCertificate {
  readonly certificate: string;
  /** All CAs that the cluster trusts. */
  readonly ca: string;
}

/** Creates a renewal request from the previous certificate and its key. */
export function renewalOf(certificate: X509Certificate, key: string, publicKey: KeyObject): RenewalRequest {
  const text = publicKeyText(publicKey);
  const signature = sign('sha256', signedText(text), readKey(key, 'The previous key')).toString('base64');
  return { publicKey: text, certificate: String(certificate), signature };
}

export function publicKeyText(key: KeyObject): string {
  return key.export({ type: 'spki', format: 'pem' });
}

/**
 * Returns the previous certificate from a renewal request. Verifies that the sender has the certificate's private key,
 * but not which CA signed the certificate.
 *
 * @throws StoreError DENIED
 */
export function formerCertificate({ publicKey, certificate, signature }: RenewalRequest): X509Certificate {
  try {
    const former = new X509Certificate(certificate);
    if (verify('sha256', signedText(publicKey), former.publicKey, Buffer.from(signature, 'base64')))
      return former;
  } catch {
    // A malformed certificate is treated like an invalid signature.
  }
  throw new StoreError('DENIED', 'the node has not proved that it has the key of its previous certificate');
}

/**
 * Parses a request body.
 *
 * @throws StoreError BAD_REQUEST
 */
export function parseSigningRequest(text: string): SigningRequest {
  const fields = { ...parseJsonFields(text) };
  const { publicKey, token, incarnation, certificate, signature } = fields;
  const count = Object.keys(fields).length;
  if (typeof publicKey === 'string' && count === 3) {
    if (typeof token === 'string' && typeof incarnation === 'string')
      return { publicKey, token, incarnation };
    if (typeof certificate === 'string' && typeof signature === 'string')
      return { publicKey, certificate, signature };
  }
  const message =
    'the body must be JSON with `publicKey`, and with `token` and `incarnation`, or `certificate` and `signature`';
  throw new StoreError('BAD_REQUEST', message);
}

/**
 * Parses the public key for which a certificate is requested.
 *
 * @throws StoreError BAD_REQUEST
 */
export function readPublicKey(text: string): KeyObject {
  try {
    if (text.startsWith('-----BEGIN PUBLIC KEY-----')) {
      const key = createPublicKey(text);
      if (key.asymmetricKeyType === 'ec') return key;
    }
  } catch {
    // The error below says what is expected.
  }
  throw new StoreError('BAD_REQUEST', '`publicKey` must be a public EC key in PEM format');
}

/** Returns the text to sign. Its fixed prefix makes the signature useless for any other purpose (domain separation). */
function signedText(publicKey: string): Uint8Array {
  return Buffer.from(`kvorum certificate for ${publicKey}`);
}
