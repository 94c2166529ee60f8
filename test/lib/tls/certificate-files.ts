import { writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { SecureVersion } from 'node:tls';
import {
  type CertificateRequest,
  createAuthority,
  issueCertificate,
  type KeyedCertificate,
} from '../../../src/lib/x509/issue-certificate.ts';

/** Signs all certificates of a test, unless the test names another CA. */
export const CA: KeyedCertificate = createAuthority({ name: 'Test CA' });

/** Writes a new certificate and its key to a directory, and returns the paths of both files. */
export function writeCertificate(
  directory: string,
  name: string,
  wanted: CertificateRequest,
  authority: KeyedCertificate = CA,
): { readonly cert: string; readonly key: string } {
  const files = { cert: join(directory, `${name}.pem`), key: join(directory, `${name}-key.pem`) };
  const { cert, key } = issueCertificate(authority, wanted);
  writeFileSync(files.key, key);
  writeFileSync(files.cert, cert);
  return files;
}

export interface SecureResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Sends an HTTPS request to this host. */
export async function requestSecurely(
  port: number | string,
  host: string,
  options: {
    readonly path?: string;
    readonly body?: string;
    readonly headers?: object;
    readonly maxVersion?: SecureVersion;
  } & Partial<KeyedCertificate> & { readonly ca?: string } = {},
): Promise<SecureResponse> {
  const { body, headers, ...others } = options;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const call = request(
      {
        host: '127.0.0.1',
        port,
        servername: isIP(host) === 0 ? host : '',
        ca: CA.cert,
        agent: false,
        method: body === undefined ? 'GET' : 'POST',
        headers: { host, ...headers },
        ...others,
      },
      resolve,
    );
    call.on('error', reject);
    call.end(body);
  });
  return { status: response.statusCode ?? 0, headers: response.headers, body: await text(response) };
}
