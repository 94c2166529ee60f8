import { rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import {
  type CertificateRequest,
  createAuthority,
  issueCertificate,
  type KeyedCertificate,
} from '../../src/lib/x509/issue-certificate.ts';
import type { TlsSettings } from '../../src/node/tls/tls-settings.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** A CA, and files with certificates that it has signed. */
export class TestAuthority implements Disposable {
  readonly pair: KeyedCertificate;
  readonly #directory: string = temporaryDirectory();

  /**
   * @param days - validity of the CA; ten years by default
   * @param pair - the CA itself; a new one by default
   */
  constructor(name = 'test', days?: number, pair?: KeyedCertificate) {
    this.pair = pair ?? createAuthority({ name, ...(days !== undefined && { days }) });
  }

  issue(wanted: CertificateRequest): KeyedCertificate {
    return issueCertificate(this.pair, wanted);
  }

  /** Returns the file paths of a node. */
  settings(nodeId: number, mode: TlsSettings['mode'] = 'require'): TlsSettings {
    const path = (name: string): string => join(this.#directory, `${nodeId}-${name}.pem`);
    return { ca: path('ca'), cert: path('cert'), key: path('key'), mode };
  }

  /** Writes the files of a node, and returns their paths. */
  node(nodeId: number, mode: TlsSettings['mode'], wanted: CertificateRequest = {}): TlsSettings {
    const settings = this.settings(nodeId, mode);
    writeFileSync(settings.ca, this.pair.cert);
    this.renew(settings, nodeId, wanted);
    return settings;
  }

  /** Replaces a node's certificate with a new one from this CA. */
  renew({ cert, key }: TlsSettings, nodeId: number, wanted: CertificateRequest = {}): void {
    const pair = this.issue({ identity: { kind: 'member', clusterId: 'test', nodeId }, ...wanted });
    writeFileSync(cert, pair.cert);
    writeFileSync(key, pair.key);
  }

  /** Writes the CA's key, and returns its path. */
  keyFile(): string {
    const path = join(this.#directory, 'ca-key.pem');
    writeFileSync(path, this.pair.key);
    return path;
  }

  user(name: string): KeyedCertificate {
    return this.issue({ identity: { kind: 'user', name } });
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

export interface SecureRequestOptions extends Partial<KeyedCertificate> {
  readonly ca: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** By default GET. */
  readonly method?: string;
  readonly body?: string;
}

/** Skips host verification, since these node certificates name no hosts. */
const anyHost = (): undefined => undefined;

/** Sends a request over TLS. Returns the status and the body. */
export async function requestSecurely(
  address: string,
  path: string,
  { body, ...options }: SecureRequestOptions,
): Promise<readonly [number, string]> {
  const [host, port] = address.split(':');
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const trust = { checkServerIdentity: anyHost, allowPartialTrustChain: true };
    request({ host, port, path, agent: false, ...trust, ...options }, resolve)
      .on('error', reject)
      .end(body);
  });
  let text = '';
  for await (const chunk of response) text += String(chunk);
  return [response.statusCode ?? 0, text];
}
