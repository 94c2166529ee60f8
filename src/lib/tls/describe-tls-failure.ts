import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { ConnectionOptions, PeerCertificate } from 'node:tls';
import { problemOfHost } from './certificate-problem.ts';

/** Codes with which Node rejects a server's certificate, each with a phrase that follows "its certificate". */
const CERTIFICATE_PROBLEMS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not yet valid',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is self-signed, not signed by a known CA',
  INVALID_PURPOSE: 'is not valid for a server',
  SELF_SIGNED_CERT_IN_CHAIN: 'was signed by an unknown CA',
  UNABLE_TO_GET_ISSUER_CERT: 'was signed by an unknown CA',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'was signed by an unknown CA',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'was signed by an unknown CA',
};

/** OpenSSL messages for a failed TLS handshake, each with a description of the server's problem. */
const HANDSHAKE_PROBLEMS: readonly (readonly [RegExp, string])[] = [
  [/wrong version number|packet length too long/, 'it does not speak TLS'],
  [/alert certificate required/, 'it requires a client certificate'],
  [/alert (?:bad certificate|certificate|unknown ca)/, 'it refuses the client certificate'],
  [/alert no application protocol/, 'it speaks another version of HTTP'],
  [
    /alert (?:handshake failure|protocol version)|unsupported protocol/,
    'it supports only other TLS versions or ciphers',
  ],
];

/**
 * Describes why the TLS handshake with a server failed; undefined for any other error. After a failed handshake, the
 * server has not read the request. The description omits the server's address.
 */
export function describeTlsFailure(error: NodeJS.ErrnoException): string | undefined {
  const { code = '', message } = error;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return message;
  const problem = CERTIFICATE_PROBLEMS[code];
  if (problem !== undefined) return `its certificate ${problem}`;
  return HANDSHAKE_PROBLEMS.find(([pattern]) => pattern.test(message))?.[1];
}

/** Returns the `tls.connect` options that verify the server's certificate for this host. */
export function expectHost(host: string): ConnectionOptions {
  return {
    // Send no server name (SNI) for an IP address, which is not a valid one (RFC 6066, section 3).
    servername: isIP(host) === 0 ? host : '',
    checkServerIdentity: (_, certificate) => checkHost(host, certificate),
  };
}

/** Verifies a certificate's host for `tls.connect`, with Kvorum's wording in the error. */
export function checkHost(host: string, { raw }: PeerCertificate): Error | undefined {
  const problem = problemOfHost(new X509Certificate(raw), host);
  if (problem === undefined) return undefined;
  return Object.assign(new Error(`its certificate ${problem}`), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
}
