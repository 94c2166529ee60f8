import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { type ConsulOptions, type ConsulServer, serveConsul } from '../../../src/apps/consul/serve-consul.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import type { Permission } from '../../../src/core/machine/framework/requests.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const TIMEOUT_MS = 60_000;
const STATE_BYTES = 4 * 1024 * 1024;

/** A response of the agent. */
export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- tests compare it with what they expect
  readonly body: any;
  readonly index: number;
}

export interface ConsulRequestOptions {
  readonly method?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** A cluster with Consul agents. Everything is closed at the end of the test. */
export class ConsulFixture {
  readonly cluster: InProcessCluster;
  readonly client: Client;
  /** Unexpected errors that an agent reported as bugs. */
  readonly bugs: unknown[] = [];
  readonly notes: string[] = [];

  /** The agents' token; undefined if authentication is off. */
  readonly #token: string | undefined;

  private constructor(cluster: InProcessCluster, client: Client, token?: string) {
    this.cluster = cluster;
    this.client = client;
    this.#token = token;
  }

  static async start(nodes = 1): Promise<ConsulFixture> {
    const cluster = await InProcessCluster.start(nodes);
    const client = connect(cluster.address(1), { timeoutMs: TIMEOUT_MS });
    await client.ready();
    await until('the version of this release', async () => {
      const { clusterVersion, protocol } = await client.status(cluster.address(1));
      return clusterVersion === protocol;
    });
    return new ConsulFixture(cluster, client);
  }

  /** Starts a cluster with authentication enabled. Agents use the token of `root`. */
  static async guarded(
    users: Readonly<Record<string, readonly Permission[]>>,
    nodes = 1,
  ): Promise<ConsulFixture> {
    const { cluster } = await GuardedCluster.start(nodes, users);
    const token = tokenOf('root');
    return new ConsulFixture(cluster, connect(cluster.address(1), { token, timeoutMs: TIMEOUT_MS }), token);
  }

  get #endpoints(): readonly string[] {
    return this.cluster.members.map(({ address }) => address);
  }

  async close(): Promise<void> {
    await this.client.close();
    await this.cluster[Symbol.asyncDispose]();
  }

  /** Starts the only node, or restarts it. If `isFull`, its size limit is below its size, so it refuses registrations. */
  async restart({ isFull }: { readonly isFull: boolean }): Promise<void> {
    const { kv, registry } = this.client;
    if (this.cluster.nodes.has(1)) {
      if (isFull && (await kv.get('filler/0')) === undefined)
        for (let at = 0; at < 10; at++) await kv.put(`filler/${at}`, new Uint8Array(STATE_BYTES / 8));
      await this.cluster.stop(1);
    }
    await this.cluster.startNode(1, isFull ? { limits: { stateBytesMax: STATE_BYTES } } : {});
    await until('the size limit', () =>
      registry.registerOnce({ service: 'probe', address: '127.0.0.1', port: 1 }).then(
        () => !isFull,
        (error: StoreError) => isFull && error.code === 'NO_SPACE',
      ),
    );
  }

  /** Starts an agent. It is closed at the end of the test. */
  async agent(options: Partial<ConsulOptions> = {}): Promise<ConsulAgent> {
    const client = connect(this.#endpoints, {
      timeoutMs: TIMEOUT_MS,
      name: 'agent',
      onConnection: () => undefined,
      token: this.#token,
    });
    const server = await serveConsul({
      client,
      connect: (token) =>
        connect(this.#endpoints, {
          timeoutMs: TIMEOUT_MS,
          ...(token === undefined ? { anonymous: true } : { token }),
        }),
      http: { address: '127.0.0.1', port: 0 },
      node: 'one',
      address: '127.0.0.1',
      signals: false,
      onNote: (note) => this.notes.push(note),
      onBug: (error) => this.bugs.push(error),
      ...options,
    });
    const agent = new ConsulAgent(server, client);
    onTestFinished(() => agent.stop());
    return agent;
  }
}

/** An agent, with helpers that send requests to it. */
export class ConsulAgent {
  readonly server: ConsulServer;
  readonly #client: Client;

  constructor(server: ConsulServer, client: Client) {
    this.server = server;
    this.#client = client;
  }

  async stop(): Promise<void> {
    await this.server.close();
    await this.#client.close();
  }

  /** Returns a copy of the agent's directory as a kill would leave it now. The agent sends nothing more. */
  async kill(directory: string): Promise<string> {
    const copy = temporaryDirectory();
    cpSync(directory, copy, { recursive: true, filter: (path) => !path.endsWith('.draft') });
    await this.#client.close();
    await this.server.close();
    return copy;
  }

  async request(
    path: string,
    { method = 'GET', body, headers = {}, signal }: ConsulRequestOptions = {},
  ): Promise<Reply> {
    const response = await fetch(new URL(path, this.server.url), {
      method,
      headers,
      ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
      ...(signal !== undefined && { signal }),
    });
    const text = await response.text();
    const isJson = response.headers.get('content-type') === 'application/json';
    return {
      status: response.status,
      headers: response.headers,
      text,
      body: isJson ? (JSON.parse(text) as unknown) : undefined,
      index: Number(response.headers.get('x-consul-index')),
    };
  }

  put(path: string, body?: unknown, headers?: Readonly<Record<string, string>>): Promise<Reply> {
    return this.request(path, { method: 'PUT', body, ...(headers !== undefined && { headers }) });
  }

  /** Repeats a request until its response meets a condition. */
  until(path: string, isWanted: (reply: Reply) => boolean): Promise<Reply> {
    return until(`the answer of ${path}`, async () => {
      const reply = await this.request(path);
      return isWanted(reply) ? reply : undefined;
    });
  }
}

/** Starts a server that responds to every request with the status that a function returns. Returns its port. */
export async function startStatusServer(getStatus: () => number): Promise<number> {
  const server = createServer((_, response) => {
    response.statusCode = getStatus();
    response.end('hello');
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  return (server.address() as AddressInfo).port;
}
