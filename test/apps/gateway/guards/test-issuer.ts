import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer, Server as SecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { type CryptoKey, exportJWK, generateKeyPair, type JWK, SignJWT } from 'jose';
import { onTestFinished } from 'vitest';
import type { KeyedCertificate } from '../../../../src/lib/x509/issue-certificate.ts';
import type { IssuerSettings } from '../../../../src/routing/gateway-settings.ts';

export const AUDIENCE = 'shop';

interface IssuerKey {
  readonly kid: string;
  readonly privateKey: CryptoKey;
  readonly publicKey: JWK;
}

/** A local token issuer, with keys that a test can change. */
export class TestIssuer {
  readonly url: string;
  readonly #keys: IssuerKey[] = [];
  /** Number of times that the keys were fetched. */
  reads = 0;
  /** Whether the issuer drops every connection. */
  isUnavailable = false;
  /** Whether keys and tokens omit the key id. */
  omitsKeyIds = false;

  private constructor(server: Server) {
    this.url = `${server instanceof SecureServer ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('request', ({ url }, response) => {
      if (this.isUnavailable) return void response.destroy();
      const isDiscovery = url === '/.well-known/openid-configuration';
      if (!isDiscovery) this.reads++;
      const keys = {
        keys: this.#keys.map(({ publicKey: { kid, ...rest } }) => ({
          ...rest,
          ...(!this.omitsKeyIds && { kid }),
        })),
      };
      const document = isDiscovery ? { issuer: this.url, jwks_uri: `${this.url}/keys` } : keys;
      response.setHeader('connection', 'close').end(JSON.stringify(document));
    });
  }

  /** @param tls - certificate with which the issuer serves HTTPS */
  static async start(tls?: KeyedCertificate): Promise<TestIssuer> {
    const server = tls === undefined ? createServer() : createSecureServer(tls);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const issuer = new TestIssuer(server);
    onTestFinished(() => void server.close());
    await issuer.addKey('first');
    return issuer;
  }

  get settings(): IssuerSettings {
    return { issuer: this.url, audience: AUDIENCE };
  }

  async addKey(kid: string): Promise<void> {
    const { privateKey, publicKey } = await generateKeyPair('ES256');
    this.#keys.push({ kid, privateKey, publicKey: { ...(await exportJWK(publicKey)), kid, alg: 'ES256' } });
  }

  /** Discards all keys, and creates a new one with the first key's id. */
  async startAgain(): Promise<void> {
    this.#keys.length = 0;
    await this.addKey('first');
  }

  /** Issues a token that is valid for a minute, unless its claims say otherwise. */
  async token(claims: Readonly<Record<string, unknown>> = {}, kid = 'first', typ?: string): Promise<string> {
    const key = this.#keys.find((each) => each.kid === kid);
    if (key === undefined) throw new Error(`there is no key ${kid}`);
    const nowS = Math.floor(Date.now() / 1_000);
    const payload = { iss: this.url, aud: AUDIENCE, sub: 'ada', exp: nowS + 60, ...claims };
    const header = { alg: 'ES256', ...(!this.omitsKeyIds && { kid }), ...(typ !== undefined && { typ }) };
    return new SignJWT(payload).setProtectedHeader(header).sign(key.privateKey);
  }

  /** URL of the issuer's JWKS. */
  get keysUrl(): string {
    return `${this.url}/keys`;
  }
}
