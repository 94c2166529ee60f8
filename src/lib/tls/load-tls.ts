import type { KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import { errorMessage, StoreError } from '../base/errors.ts';
import { type Pem, readCertificates, readKey } from './read-pem.ts';

/** Certificates and a key in PEM format, as strings or file contents. */
export interface TlsPem {
  /** CAs against which the peer is verified; Node's built-in CAs by default. */
  readonly ca?: Pem;
  /** The local certificate, optionally with intermediate CAs. */
  readonly cert?: Pem;
  /** Private key of `cert`. */
  readonly key?: Pem;
}

/** Validated certificates and key, in the forms that `node:tls` accepts. */
export interface LoadedTls {
  readonly context: SecureContext;
  /** Options for `createServer` and `setSecureContext`. */
  readonly options: { readonly ca?: string[]; readonly cert?: string; readonly key?: string };
  readonly authorities: readonly X509Certificate[];
  /** The local certificate. */
  readonly certificate: X509Certificate | undefined;
}

/** File name or other source of `ca`, `cert` and `key`, for error messages. */
export type TlsNames = { readonly [Part in keyof TlsPem]?: string | undefined };

/**
 * Parses the certificates and key, and checks that they match. Validity dates are not checked, since a node may renew
 * with an expired certificate.
 *
 * @throws StoreError CONFIG_INVALID
 */
export function loadTls({ ca, cert, key }: TlsPem, names: TlsNames = {}): LoadedTls {
  const authorities = ca === undefined ? [] : readCertificates(ca, names.ca ?? 'ca');
  const given = cert === undefined ? [] : readCertificates(cert, names.cert ?? 'cert');
  const privateKey = key === undefined ? undefined : readKey(key, names.key ?? 'key');
  const own = privateKey === undefined ? given : leafFirst(given, privateKey);
  const [certificate] = own;
  checkPair(certificate, privateKey, names);
  const options = {
    ...(ca === undefined ? {} : { ca: authorities.map(String) }),
    ...(cert === undefined ? {} : { cert: own.map(String).join('') }),
    ...(privateKey === undefined ? {} : { key: privateKey.export({ type: 'pkcs8', format: 'pem' }) }),
  };
  try {
    // Trust an intermediate CA even without its root. Servers handle this case in `PresentedCertificate`.
    const context = createSecureContext({ ...options, allowPartialTrustChain: ca !== undefined });
    return { context, options, authorities, certificate };
  } catch (cause) {
    const reason = errorMessage(cause);
    throw new StoreError('CONFIG_INVALID', `TLS refuses ${names.cert ?? 'the certificates'}: ${reason}`, {
      cause,
    });
  }
}

/** Moves the leaf certificate to the front. TLS requires it before its CAs, but some files list it after them. */
function leafFirst(chain: readonly X509Certificate[], key: KeyObject): readonly X509Certificate[] {
  const leaf = chain.find((each) => !each.ca && each.checkPrivateKey(key));
  return leaf === undefined ? chain : [leaf, ...chain.filter((each) => each !== leaf)];
}

function checkPair(
  certificate: X509Certificate | undefined,
  key: KeyObject | undefined,
  { cert = 'cert', key: keyName = 'key' }: TlsNames,
): void {
  if (certificate === undefined && key === undefined) return;
  if (certificate === undefined || key === undefined) {
    const [found, missing] = key === undefined ? [cert, 'private key'] : [keyName, 'certificate'];
    throw new StoreError('CONFIG_INVALID', `${found} was given without its ${missing}`);
  }
  if (!certificate.checkPrivateKey(key))
    throw new StoreError('CONFIG_INVALID', `The key in ${keyName} does not match the certificate in ${cert}`);
}
