import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { programPath } from '../../cluster/spawn-process.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import { createAuthority, issueCertificate } from '../../src/lib/x509/issue-certificate.ts';
import { pidsOf, ServerProcess } from './server-process.ts';
import type { Target } from './target.ts';

/** The proxies that are compared. Each runs as one process with one worker thread, and logs every request. */
export const PROXY_NAMES = ['kvorum', 'nginx', 'haproxy'] as const;
export type ProxyName = (typeof PROXY_NAMES)[number];

/** Protocols on the two sides of a proxy: HTTP/1.1, HTTP/2 over TLS to an HTTP/1.1 service, or gRPC. */
export type ProxyTask = 'http1' | 'http2' | 'grpc';

const START_TIMEOUT_MS = 60_000;

/** The inputs for a proxy's configuration file. */
interface ProxyConfigInput {
  readonly port: number;
  /** Port of the service. */
  readonly service: number;
  /** Directory with `site.pem`, which holds the certificate and its key. */
  readonly directory: string;
  readonly task: ProxyTask;
}

/** The command that starts a proxy, and its configuration. */
interface ProxyLauncher {
  readonly program: string;
  /** @param kvorumPath - path of `kvorum.js` */
  readonly args: (file: string, kvorumPath: string) => readonly string[];
  readonly extension: string;
  readonly settings: (input: ProxyConfigInput) => string;
}

/** A proxy with one route, to a service on this host. */
export class ProxyTarget implements Target {
  readonly name: ProxyName;
  readonly #port: number;
  readonly #service: number;
  readonly #program: string;
  readonly task: ProxyTask;
  #process: ServerProcess | undefined;
  #directory: string | undefined;

  /**
   * @param port - port of the proxy; the next one must be free
   * @param service - port of the service
   * @param program - path of `kvorum.js`, by default in this build
   */
  constructor(
    name: ProxyName,
    port: number,
    service: number,
    {
      program = programPath(),
      task = 'http1',
    }: { readonly program?: string | undefined; readonly task?: ProxyTask } = {},
  ) {
    this.name = name;
    this.#port = port;
    this.#service = service;
    this.#program = program;
    this.task = task;
  }

  get pids(): readonly number[] {
    return this.#process === undefined ? [] : pidsOf([this.#process]);
  }

  get directory(): string | undefined {
    return this.#directory;
  }

  get url(): string {
    return `${this.task === 'http2' ? 'https' : 'http'}://127.0.0.1:${this.#port}/service/1`;
  }

  async start(): Promise<void> {
    const { program, args, extension, settings } = PROXY_LAUNCHERS[this.name];
    const directory = await mkdtemp(join(tmpdir(), 'kvorum-bench-proxy-'));
    this.#directory = directory;
    const file = join(directory, `settings.${extension}`);
    if (this.task === 'http2') await writeCertificate(directory);
    const input = { port: this.#port, service: this.#service, directory, task: this.task };
    await writeFile(file, settings(input));
    // The route has a static address, so no store is needed. Nothing listens at this endpoint.
    const environment = { KVORUM_ENDPOINTS: `127.0.0.1:${this.#port + 1}` };
    this.#process = new ServerProcess(
      program,
      [...args(file, this.#program), ...this.#flags(directory)],
      environment,
    );
    await waitUntil({ what: `a response through ${this.name}`, timeoutMs: START_TIMEOUT_MS }, () =>
      this.#isReady(),
    );
  }

  /** A proxy stores nothing. Like `get`, this sends one request. */
  put(): Promise<void> {
    return this.get();
  }

  async get(): Promise<void> {
    const status = this.task === 'http1' ? (await fetch(this.url)).status : await requestOverHttp2(this.url);
    if (status !== 200) throw new Error(`${this.name} responded with ${status}`);
  }

  async stop(): Promise<void> {
    await this.#process?.kill();
    if (this.#directory !== undefined) await rm(this.#directory, { recursive: true, force: true });
  }

  #flags(directory: string): readonly string[] {
    if (this.name !== 'kvorum') return [];
    const port = ['--port', String(this.#port)];
    return this.task === 'http2'
      ? [...port, '--tls-cert', join(directory, 'site.pem'), '--tls-key', join(directory, 'site.pem')]
      : port;
  }

  async #isReady(): Promise<true | undefined> {
    try {
      await this.get();
      return true;
    } catch {
      return undefined;
    }
  }
}

/** Issues a certificate for this host, and writes it to one file together with its key. */
async function writeCertificate(directory: string): Promise<void> {
  const { cert, key } = issueCertificate(createAuthority({ name: 'bench' }), { hosts: ['127.0.0.1'] });
  await writeFile(join(directory, 'site.pem'), `${cert}${key}`);
}

/** Sends an HTTP/2 request, and returns the response status. */
async function requestOverHttp2(url: string): Promise<number> {
  const session = connect(url, { rejectUnauthorized: false });
  try {
    const stream = session.request({ ':path': new URL(url).pathname });
    const failure = once(session, 'error').then(([error]) => Promise.reject(error));
    const [headers] = (await Promise.race([once(stream, 'response'), failure])) as [IncomingHttpHeaders];
    return Number(headers[':status']);
  } finally {
    session.destroy();
  }
}

/** Whether a proxy's executable is on the `PATH`. */
export function hasProxy(name: ProxyName): boolean {
  if (name === 'kvorum') return true;
  try {
    execFileSync(PROXY_LAUNCHERS[name].program, ['-v'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

const PASS_BY_NGINX = `
            proxy_pass http://service;
            proxy_http_version 1.1;
            proxy_set_header Connection "";
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-For $remote_addr;
`;

const PROXY_LAUNCHERS: Readonly<Record<ProxyName, ProxyLauncher>> = {
  kvorum: {
    program: process.execPath,
    args: (file, own) => [own, 'gateway', 'start', '--settings', file],
    extension: 'json',
    settings: ({ service, task }) =>
      JSON.stringify({
        shop: false,
        routes: [{ path: '/service/*', to: 'service' }],
        services: {
          service: { urls: [`http://127.0.0.1:${service}`], ...(task === 'grpc' && { protocol: 'grpc' }) },
        },
      }),
  },
  nginx: {
    program: 'nginx',
    args: (file) => ['-c', file],
    extension: 'conf',
    settings: ({ port, service, directory, task }) => `
      daemon off;
      master_process off;
      pid ${directory}/pid;
      error_log ${directory}/error.log;
      events { worker_connections 4096; }
      http {
        access_log /dev/null combined;
        ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${directory}/${name};`).join(' ')}
        keepalive_requests 1000000000;
        upstream service { server 127.0.0.1:${service}; keepalive 128; keepalive_requests 1000000000; }
        server {
          listen 127.0.0.1:${port}${{ http1: '', http2: ' ssl http2', grpc: ' http2' }[task]};
          ${task === 'http2' ? `ssl_certificate ${directory}/site.pem; ssl_certificate_key ${directory}/site.pem;` : ''}
          location /service/ { ${task === 'grpc' ? 'grpc_pass grpc://service;' : PASS_BY_NGINX} }
        }
      }`,
  },
  haproxy: {
    program: 'haproxy',
    args: (file) => ['-f', file],
    extension: 'cfg',
    settings: ({ port, service, directory, task }) => `
global
  nbthread 1
  log stdout format raw local0
defaults
  mode http
  log global
  option httplog
  option forwardfor
  http-reuse always
  timeout connect 1s
  timeout client 75s
  timeout server 15s
listen service
  bind 127.0.0.1:${port}${{ http1: '', http2: ` ssl crt ${directory}/site.pem alpn h2,http/1.1`, grpc: ' proto h2' }[task]}
  server one 127.0.0.1:${service}${task === 'grpc' ? ' proto h2' : ''}
`,
  },
};
