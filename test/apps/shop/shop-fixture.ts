import { scryptSync } from 'node:crypto';
import type { OpenApi } from '../../../src/apps/shared/openapi.ts';
import { serveShop, type ShopServer, type ShopServerOptions } from '../../../src/apps/shop/serve-shop.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import type { Role, User } from '../../../src/core/machine/features/shop/shop-types.ts';
import type { PasswordHash } from '../../../src/lib/base/password-hash.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { ApiDocument } from './api-document.ts';

export const SERVICE_KEY = 'a-service-key-that-is-long-enough';
export const TIMEOUT_MS = 60_000;

/** A parsed response of the shop. */
export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- tests compare it with what they expect
  readonly body: any;
}

export interface ShopRequestOptions {
  readonly token?: string | undefined;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

type TestShopFields = Pick<TestShop, 'cluster' | 'client' | 'server' | 'document' | 'bugs'>;

/** A single-node cluster with a shop. Every response is validated against the shop's own OpenAPI document. */
export class TestShop implements AsyncDisposable {
  readonly cluster: InProcessCluster;
  readonly client: Client;
  readonly server: ShopServer;
  readonly document: ApiDocument;
  /** Unexpected errors that the server reported as bugs. */
  readonly bugs: readonly unknown[];

  private constructor({ cluster, client, server, document, bugs }: TestShopFields) {
    this.cluster = cluster;
    this.client = client;
    this.server = server;
    this.document = document;
    this.bugs = bugs;
  }

  static async start(options: Partial<ShopServerOptions> = {}): Promise<TestShop> {
    const cluster = await InProcessCluster.start(1);
    const client = connect(cluster.address(1), { timeoutMs: TIMEOUT_MS });
    await client.ready();
    await until('the version of this release', async () => {
      const { clusterVersion, protocol } = await client.status(cluster.address(1));
      return clusterVersion === protocol;
    });
    const bugs: unknown[] = [];
    const server = await serveShop({
      client,
      signals: false,
      noticeMs: 1,
      serviceKey: SERVICE_KEY,
      onBug: (error) => bugs.push(error),
      ...options,
    });
    const document = new ApiDocument((await (await fetch(`${server.url}/openapi.json`)).json()) as OpenApi);
    return new TestShop({ cluster, client, server, document, bugs });
  }

  /** Sends a request such as `POST /v1/users`. */
  async request(what: string, { token, body, headers = {} }: ShopRequestOptions = {}): Promise<Reply> {
    const [method = 'GET', path = '/'] = what.split(' ');
    const response = await fetch(`${this.server.url}${path}`, {
      method,
      headers: {
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
    const text = await response.text();
    const isJson = text !== '' && response.headers.get('content-type')?.includes('json') === true;
    const reply = {
      status: response.status,
      headers: response.headers,
      text,
      body: isJson ? JSON.parse(text) : undefined,
    };
    this.document.check(method, path, reply);
    return reply;
  }

  /** Registers a user and logs in. The password hash is cheap to verify, because tests have many users. */
  async user(
    name: string,
    role: Role = 'customer',
  ): Promise<{ readonly id: number; readonly token: string }> {
    const password = `password of ${name}`;
    const passwordHash = cheapHash(password);
    const command = { kind: 'register-user', name, email: `${name}@example.org`, passwordHash };
    const { result } = await this.client.machine('shop').command(command);
    const { user } = result as { readonly user: User };
    if (role !== 'customer') await this.client.shop.users.update(user.userId, { role });
    const { status, text } = await this.request('POST /v1/sessions', {
      body: { name, password },
      headers: { accept: 'text/plain' },
    });
    if (status !== 201) throw new Error(`${name} cannot log in: ${text}`);
    return { id: user.userId, token: text.trim() };
  }

  /** Adds a product with the service key. Returns its id. */
  async product(sku: string, stock = 10, amountMinor = 500): Promise<number> {
    const price = { amountMinor, currency: 'EUR' };
    const { body } = await this.request('POST /v1/products', {
      token: SERVICE_KEY,
      body: { sku, name: `Product ${sku}`, price, stock },
    });
    return body.id;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.server.close();
    await this.client.close();
    await this.cluster[Symbol.asyncDispose]();
  }
}

export function cheapHash(password: string): PasswordHash {
  const [cost, blockSize, parallelization] = [1_024, 1, 1];
  const salt = new Uint8Array(16);
  const hash = scryptSync(password, salt, 32, { N: cost, r: blockSize, p: parallelization });
  return { algorithm: 'scrypt', cost, blockSize, parallelization, salt, hash: new Uint8Array(hash) };
}
