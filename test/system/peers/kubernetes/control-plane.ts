import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { flagsOf, Program } from './program.ts';

const START_MS = 120_000;
const TOKEN = 'admin-token';

/** An object as the API server sends it. */
export interface Item {
  readonly kind?: string;
  readonly metadata: { readonly name: string; readonly resourceVersion: string; readonly continue?: string };
  readonly [field: string]: unknown;
}

export interface ItemList {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly Item[];
}

export interface Reply {
  readonly status: number;
  readonly body: unknown;
}

/** A local Kubernetes API server, optionally with its controller manager and scheduler. */
export class ControlPlane implements AsyncDisposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'kvorum-kubernetes-'));
  readonly #programs: Program[] = [];
  #agent = new Agent({ keepAlive: true, maxSockets: 64 });
  #port = 0;
  #serverFlags: Readonly<Record<string, string | number>> = {};

  /** @param stores - addresses of the servers that offer the etcd API */
  static async start(
    stores: readonly string[],
    { controllers = false }: { readonly controllers?: boolean } = {},
  ): Promise<ControlPlane> {
    const plane = new ControlPlane();
    try {
      await plane.#startServer(stores);
      if (controllers) await plane.#startControllers();
      return plane;
    } catch (error) {
      await plane[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #startServer(stores: readonly string[]): Promise<void> {
    const { directory } = this;
    const { privateKey, publicKey } = generateKeyPairSync('rsa', {
      modulusLength: 2_048,
      privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    });
    const file = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    };
    const key = file('accounts.key', privateKey);
    const [port = 0] = await freePorts(1);
    this.#port = port;
    const certificates = join(directory, 'certificates');
    mkdirSync(certificates);
    this.#serverFlags = {
      'etcd-compaction-interval': '10s',
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': port,
      'endpoint-reconciler-type': 'none',
      'cert-dir': certificates,
      'service-cluster-ip-range': '10.96.0.0/24',
      'service-account-key-file': file('accounts.pub', publicKey),
      'service-account-signing-key-file': key,
      'service-account-issuer': 'https://kubernetes.default.svc',
      'authorization-mode': 'AlwaysAllow',
      'token-auth-file': file('tokens.csv', `${TOKEN},admin,admin,system:masters`),
      'disable-admission-plugins': 'ServiceAccount',
    };
    this.#runServer(stores);
    const certificate = join(certificates, 'apiserver.crt');
    await until({ what: 'its certificate', timeoutMs: START_MS }, () => existsSync(certificate));
    const ca = readFileSync(certificate, 'utf8');
    this.#agent = new Agent({ keepAlive: true, maxSockets: 64, ca });
    const user = { name: 'admin', user: { token: TOKEN } };
    const cluster = { server: this.url, 'certificate-authority-data': Buffer.from(ca).toString('base64') };
    const context = { name: 'local', context: { cluster: 'local', user: 'admin' } };
    const login = {
      apiVersion: 'v1',
      kind: 'Config',
      users: [user],
      contexts: [context],
      'current-context': 'local',
    };
    file('login', JSON.stringify({ ...login, clusters: [{ name: 'local', cluster }] }));
    await this.#untilReady();
  }

  /** Stops the API server, runs `meanwhile`, and starts the server again at the same address with other stores. */
  async moveTo(stores: readonly string[], meanwhile: () => Promise<void>): Promise<void> {
    const server = this.#programs.shift();
    // A graceful shutdown would wait for the open watches.
    if (server !== undefined) process.kill(server.pid, 'SIGKILL');
    await server?.[Symbol.asyncDispose]();
    await meanwhile();
    this.#runServer(stores);
    await this.#untilReady();
  }

  #runServer(stores: readonly string[]): void {
    this.#run('kube-apiserver', { 'etcd-servers': stores.join(','), ...this.#serverFlags });
  }

  async #untilReady(): Promise<void> {
    await until({ what: 'the API server', timeoutMs: START_MS }, async () => {
      const { status } = await this.ask('GET', '/readyz').catch(() => ({ status: 0 }));
      return status === 200;
    });
  }

  async #startControllers(): Promise<void> {
    const login = join(this.directory, 'login');
    const logins = {
      kubeconfig: login,
      'authentication-kubeconfig': login,
      'authorization-kubeconfig': login,
      'bind-address': '127.0.0.1',
    };
    const [first = 0, second = 0] = await freePorts(2);
    const key = join(this.directory, 'accounts.key');
    this.#run('kube-controller-manager', {
      ...logins,
      'secure-port': first,
      'service-account-private-key-file': key,
    });
    this.#run('kube-scheduler', { ...logins, 'secure-port': second });
  }

  #run(name: string, flags: Readonly<Record<string, string | number>>): void {
    const log = join(this.directory, `${name}.log`);
    this.#programs.push(new Program([name, ...flagsOf(flags)], log));
  }

  get url(): string {
    return `https://127.0.0.1:${this.#port}`;
  }

  /** Sends a request, and reads its whole response. */
  async ask(method: string, path: string, body?: object): Promise<Reply> {
    const response = await this.open(method, path, body);
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) text += chunk;
    return { status: response.statusCode ?? 0, body: text.startsWith('{') ? JSON.parse(text) : text };
  }

  /** Sends a request, and resolves to its response once the headers have arrived. */
  open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
      const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': type };
      const sent = request(new URL(path, this.url), { method, headers, agent: this.#agent }, resolve);
      sent.on('error', reject).end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    for (const program of this.#programs.toReversed()) await program[Symbol.asyncDispose]();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
