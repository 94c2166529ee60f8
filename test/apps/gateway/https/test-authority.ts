import {
  createHash,
  createHmac,
  createPublicKey,
  type webcrypto,
  type KeyObject,
  randomUUID,
  verify,
} from 'node:crypto';
import { once } from 'node:events';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { parseDerValues } from '../../../../src/lib/tls/der.ts';
import {
  type CertificateRequest,
  createAuthority,
  issueCertificate,
  type KeyedCertificate,
  signCertificate,
} from '../../../../src/lib/x509/issue-certificate.ts';
import { CA } from '../../../lib/tls/certificate-files.ts';

/** The CA certificate that signs what a {@link TestAuthority} issues. */
export const ACME_CA: KeyedCertificate = createAuthority({ name: 'ACME CA' });

interface SignedRequest {
  readonly url: string;
  readonly payload: Readonly<Record<string, unknown>> | undefined;
  readonly key: KeyObject;
  readonly thumbprint: string;
}

interface Order {
  readonly host: string;
  readonly token: string;
  status: 'pending' | 'ready' | 'valid' | 'invalid';
  cert?: string;
}

const PROBLEM = 'urn:ietf:params:acme:error:';

/** An ACME CA (RFC 8555) with as much of the protocol as a gateway needs. It rejects every second nonce. */
export class TestAuthority {
  /** Validity of the next certificates. */
  validity: CertificateRequest = {};
  /** Why the next orders are rejected; undefined if they are not. */
  refusal: string | undefined;
  /** A host whose challenge always fails. */
  refusedHost: string | undefined;
  /** Returns `Retry-After` if a request for this path gets `busyStatus`. */
  busyFor: (path: string) => string | undefined = () => undefined;
  busyStatus = 503;
  refusalStatus = 429;
  /** A host whose order stays in processing, with a `Retry-After` of a day. */
  slowHost: string | undefined;
  /** The contacts of all requests that create or update an account. Those at `example.org` are rejected. */
  readonly contacts: string[] = [];
  /** Whether the CA drops every connection. */
  isUnavailable = false;
  /** Key of the external account, which only one new account can bind; undefined if the CA accepts any account. */
  externalKey: string | undefined;
  /** Called before a certificate is issued. */
  onSign: () => Promise<void> = () => Promise.resolve();
  /** Hosts for which certificates were ordered. */
  readonly ordered: string[] = [];
  /** Number of certificates issued. */
  signed = 0;
  directory = '';
  readonly #gatewayPort: () => string;
  readonly #accounts = new Map<string, KeyObject>();
  readonly #orders: Order[] = [];
  readonly #nonces = new Set<string>();
  #requests = 0;

  /** @param gatewayPort - returns the port on which every host is reached */
  constructor(gatewayPort: () => string) {
    this.#gatewayPort = gatewayPort;
  }

  async start(): Promise<this> {
    const server = createServer(
      issueCertificate(CA, { hosts: ['127.0.0.1'] }),
      (request, response) => void this.#handle(request, response),
    );
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => {
      server.close();
      server.closeAllConnections();
    });
    this.directory = `https://127.0.0.1:${(server.address() as AddressInfo).port}/dir`;
    return this;
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (this.isUnavailable) return void response.destroy();
    const retryAfter = this.busyFor(request.url ?? '');
    if (retryAfter !== undefined)
      return void response.writeHead(this.busyStatus, { 'retry-after': retryAfter }).end();
    const nonce = randomUUID();
    this.#nonces.add(nonce);
    response.setHeader('replay-nonce', nonce);
    const respond = (status: number, body: unknown, headers: object = {}): void => {
      response.writeHead(status, { ...headers });
      response.end(typeof body === 'string' ? body : JSON.stringify(body));
    };
    if (request.method === 'HEAD') return respond(200, '');
    const at = (path: string): string => new URL(path, this.directory).href;
    if (request.method === 'GET')
      return respond(200, {
        newNonce: at('/nonce'),
        newAccount: at('/account'),
        newOrder: at('/order'),
        meta: { externalAccountRequired: this.externalKey !== undefined },
      });
    const signedRequest = this.#read(await text(request));
    if (signedRequest === undefined) return respond(400, { type: `${PROBLEM}badNonce`, detail: 'old nonce' });
    if (signedRequest.url !== at(request.url ?? ''))
      return respond(401, { detail: 'the signature is for another address' });
    const [, kind, id = '0'] = (request.url ?? '').split('/');
    const order = this.#orders[Number(id)];
    if (kind === 'account' || kind === 'accounts') return respond(...this.#handleAccount(signedRequest, at));
    if (kind === 'order' && this.refusal !== undefined)
      return respond(
        this.refusalStatus,
        { type: `${PROBLEM}rateLimited`, detail: this.refusal },
        { 'retry-after': '7200' },
      );
    if (kind === 'order') {
      const [{ value: host }] = (signedRequest.payload ?? {})['identifiers'] as [{ value: string }];
      this.ordered.push(host);
      const number = this.#orders.push({ host, token: randomUUID(), status: 'pending' }) - 1;
      return respond(201, this.#describe(number, at), { location: at(`/orders/${number}`) });
    }
    if (order === undefined) return respond(404, { detail: 'unknown' });
    if (kind === 'prove') await this.#validate(order, signedRequest.thumbprint);
    if (kind === 'finalize') {
      await this.onSign();
      this.#sign(order, String(signedRequest.payload?.['csr']));
    }
    if (kind === 'certificates') return respond(200, order.cert ?? '');
    const error = order.status === 'invalid' && { error: { detail: 'the host gave another answer' } };
    const challenge = { type: 'http-01', url: at(`/prove/${id}`), token: order.token, ...error };
    const status = order.status === 'ready' ? 'valid' : order.status;
    if (kind === 'authorizations') return respond(200, { status, challenges: [challenge] });
    if (order.host === this.slowHost && order.cert !== undefined)
      return respond(200, { status: 'processing' }, { 'retry-after': '86400' });
    respond(200, this.#describe(Number(id), at), { 'retry-after': '0' });
  }

  #handleAccount(signedRequest: SignedRequest, at: (path: string) => string): [number, object, object?] {
    const [known] = [...this.#accounts].find(([, key]) => key.equals(signedRequest.key)) ?? [];
    const mayBindAgain =
      this.externalKey !== undefined && signedRequest.payload?.['onlyReturnExisting'] !== true;
    if (known !== undefined && signedRequest.url !== known && !mayBindAgain)
      return [200, { status: 'valid', contact: this.contacts.slice(-1) }, { location: known }];
    if (signedRequest.payload?.['onlyReturnExisting'] === true)
      return [400, { type: `${PROBLEM}accountDoesNotExist`, detail: 'there is no such account' }];
    if (
      this.externalKey !== undefined &&
      (this.#accounts.size > 0 || !isBound(signedRequest, this.externalKey))
    )
      return [401, { detail: 'the external account is not yours, or has an account already' }];
    const contact = String(signedRequest.payload?.['contact']);
    this.contacts.push(contact);
    if (contact.endsWith('@example.org')) return [400, { detail: 'forbidden domain' }];
    const location = known ?? at(`/accounts/${this.#accounts.size}`);
    this.#accounts.set(location, signedRequest.key);
    return [known === undefined ? 201 : 200, { status: 'valid' }, { location }];
  }

  #describe(number: number, at: (path: string) => string): object {
    return {
      status: this.#orders[number]?.status,
      authorizations: [at(`/authorizations/${number}`)],
      finalize: at(`/finalize/${number}`),
      certificate: at(`/certificates/${number}`),
    };
  }

  /** Verifies the signature of a request. Returns undefined if its nonce is rejected. */
  #read(body: string): SignedRequest | undefined {
    const { protected: head, payload, signature } = JSON.parse(body) as Record<string, string>;
    const { nonce, url, jwk, kid } = JSON.parse(decode(head)) as {
      readonly nonce: string;
      readonly url: string;
      readonly jwk?: webcrypto.JsonWebKey;
      readonly kid?: string;
    };
    if (!this.#nonces.delete(nonce) || this.#requests++ % 2 === 1) return undefined;
    const key =
      jwk === undefined ? this.#accounts.get(kid ?? '') : createPublicKey({ key: jwk, format: 'jwk' });
    if (key === undefined) throw new Error(`there is no account ${kid}`);
    const signed = Buffer.from(`${head}.${payload}`);
    const isGood = verify(
      'sha256',
      signed,
      { key, dsaEncoding: 'ieee-p1363' },
      Buffer.from(signature ?? '', 'base64url'),
    );
    if (!isGood) throw new Error('the signature is wrong');
    const { crv, kty, x, y } = key.export({ format: 'jwk' });
    const thumbprint = createHash('sha256').update(JSON.stringify({ crv, kty, x, y })).digest('base64url');
    return { url, key, thumbprint, payload: payload === '' ? undefined : JSON.parse(decode(payload)) };
  }

  async #validate(order: Order, thumbprint: string): Promise<void> {
    // As with a real CA, a gateway that does not respond gets no certificate.
    const response = await new Promise<IncomingMessage | undefined>((resolve) =>
      get(
        {
          host: '127.0.0.1',
          port: this.#gatewayPort(),
          path: `/.well-known/acme-challenge/${order.token}`,
          headers: { host: order.host },
          agent: false,
        },
        resolve,
      ).on('error', () => resolve(undefined)),
    );
    const isRight = response !== undefined && (await text(response)) === `${order.token}.${thumbprint}`;
    order.status = isRight && order.host !== this.refusedHost ? 'ready' : 'invalid';
  }

  #sign(order: Order, request: string): void {
    const [whole] = parseDerValues(Buffer.from(request, 'base64url'));
    const [body] = parseDerValues(whole?.content ?? Buffer.of());
    const [, , key] = parseDerValues(body?.content ?? Buffer.of());
    const publicKey = createPublicKey({ key: Buffer.from(key?.bytes ?? []), format: 'der', type: 'spki' });
    order.cert = signCertificate(ACME_CA, { hosts: [order.host], ...this.validity }, publicKey);
    order.status = 'valid';
    this.signed++;
  }
}

/** Verifies an external account binding (RFC 8555, section 7.3.4). */
function isBound({ payload = {}, url, key }: SignedRequest, secret: string): boolean {
  const {
    protected: head = '',
    payload: bound = '',
    signature,
  } = payload['externalAccountBinding'] as Record<string, string>;
  const hmac = createHmac('sha256', Buffer.from(secret, 'base64url')).update(`${head}.${bound}`);
  const named = createPublicKey({ key: JSON.parse(decode(bound)) as webcrypto.JsonWebKey, format: 'jwk' });
  return (
    hmac.digest('base64url') === signature &&
    named.equals(key) &&
    decode(head) === JSON.stringify({ alg: 'HS256', kid: 'customer-7', url })
  );
}

function decode(part = ''): string {
  return Buffer.from(part, 'base64url').toString();
}
