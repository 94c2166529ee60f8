import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { programPath } from '../../../cluster/spawn-process.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { assert, present } from '../../../src/lib/base/assert.ts';
import {
  type ForeignCertificate,
  foreignAuthority,
  foreignCertificate,
  writePair,
} from '../../lib/tls/foreign-certificates.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

export const TLS_PORTS = ['node', 'gateway', 'etcd', 'api', 'shop', 'dashboard', 'service'] as const;
export const PLAIN_PORTS = ['metrics', 'consul', 'dns', 'http2'] as const;
export type PortName = (typeof TLS_PORTS)[number] | (typeof PLAIN_PORTS)[number];

/** What a server logs when an exception reaches its error boundary, or its handler for bugs. */
const LOGGED_BUG = /KVORUM_CONNECTION|"connection failed"|\n {4}at /;

/** One process of each kind that listens, with mTLS and RBAC. Their own certificate has no subject, and an intermediate CA. */
export class Servers implements AsyncDisposable {
  readonly authority: ForeignCertificate = foreignAuthority('root');
  readonly directory: string = temporaryDirectory();
  readonly caFile: string = writePair(this.directory, 'ca', this.authority).cert;
  readonly #processes: { readonly child: ChildProcess; readonly closed: Promise<unknown>; output: string }[] =
    [];
  readonly #env: NodeJS.ProcessEnv = { ...process.env, KVORUM_ADVERTISE: '127.0.0.1', KVORUM_TIMEOUT: '60s' };
  #ports: readonly number[] = [];
  #admin: Client | undefined;

  get admin(): Client {
    return present(this.#admin, 'the servers have started');
  }

  port(name: PortName): number {
    return present(this.#ports[[...TLS_PORTS, ...PLAIN_PORTS].indexOf(name)], 'the servers have started');
  }

  address(name: PortName): string {
    return `127.0.0.1:${this.port(name)}`;
  }

  async start(): Promise<void> {
    this.#ports = await freePorts(TLS_PORTS.length + PLAIN_PORTS.length);
    const names = [
      ['ip', '127.0.0.1'],
      ['uri', 'kvorum://servers/member/1'],
    ] as const;
    const own = foreignCertificate({ names }, foreignAuthority('issuing', this.authority));
    const { cert, key } = writePair(this.directory, 'server', own);
    const tls = ['--tls-cert', cert, '--tls-key', key];
    const mtls = [...tls, '--tls-client-ca', this.caFile];
    const node = `node --dir node --id 1 --cluster-id servers --members 1=${this.address('node')} --tls accept`;
    await this.#run(node, [...tls, '--tls-ca', this.caFile]);
    await this.#enableAuth();
    const settings = {
      routes: [{ path: '/*', to: 'plain', use: 'partner' }],
      services: { plain: { urls: [`http://${this.address('http2')}`], protocol: 'h2' } },
      policies: { partner: { auth: 'certificate' } },
      https: { clientCa: this.caFile },
    };
    writeFileSync(join(this.directory, 'gateway.json'), JSON.stringify(settings));
    const services = join(import.meta.dirname, 'joined-services.ts');
    const gatewayPorts = `--port ${this.port('gateway')} --metrics-port ${this.port('metrics')}`;
    await Promise.all([
      this.#spawn([services, `${this.port('service')}`, `${this.port('http2')}`, cert, key, this.caFile]),
      this.#run(`gateway start --settings gateway.json --log off ${gatewayPorts}`, tls),
      this.#run(`etcd start --client-cert-auth --listen ${this.address('etcd')}`, mtls),
      this.#run(`api --port ${this.port('api')}`, mtls),
      this.#run(`shop serve --port ${this.port('shop')}`, mtls),
      this.#run(`dashboard --port ${this.port('dashboard')}`, tls),
      this.#run(
        `consul start --dir agent --address 127.0.0.1 --http ${this.address('consul')} --dns ${this.address('dns')}`,
      ),
    ]);
  }

  /** Throws if a process has ended, or has logged an exception. */
  check(): void {
    for (const each of this.#processes) {
      const { exitCode, signalCode, spawnargs } = each.child;
      const bugAt = each.output.search(LOGGED_BUG);
      if (bugAt >= 0 || (exitCode ?? signalCode) !== null)
        throw new Error(
          `${spawnargs.slice(1, 3).join(' ')} has failed: ${each.output.slice(Math.max(0, bugAt - 500))}`,
        );
      each.output = each.output.slice(-4_000);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#admin?.close();
    for (const { child } of this.#processes) child.kill('SIGKILL');
    await Promise.all(this.#processes.map(({ closed }) => closed));
  }

  /** Callers without credentials may connect and read one prefix, so no input can make the node dial an address. */
  async #enableAuth(): Promise<void> {
    const options = { tls: { ca: this.caFile }, timeoutMs: 60_000 };
    await using first = connect(this.address('node'), options);
    await first.auth.addUser('root', { roles: ['admin'] });
    await first.auth.addRole('guest', { read: ['kv:public/'] });
    await first.auth.addUser('anonymous', { roles: ['guest'] });
    const created = await first.auth.createToken('root');
    assert(created.kind === 'token', 'the administrator has a token');
    this.#admin = connect(this.address('node'), { ...options, token: created.token });
    await this.#admin.auth.setMode('on');
    Object.assign(this.#env, {
      KVORUM_ENDPOINTS: this.address('node'),
      KVORUM_CA: this.caFile,
      KVORUM_TOKEN: created.token,
    });
  }

  #run(command: string, flags: readonly string[] = []): Promise<void> {
    return this.#spawn([programPath(), ...command.split(' '), ...flags]);
  }

  /** Resolves once the process has printed its address. */
  async #spawn(args: readonly string[]): Promise<void> {
    const child = spawn(process.execPath, args, { cwd: this.directory, env: this.#env });
    const started = { child, closed: once(child, 'close'), output: '' };
    this.#processes.push(started);
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data) => (started.output += String(data)));
    await until(`the start of ${args[1]}`, () => {
      this.check();
      return started.output.includes('127.0.0.1');
    });
  }
}
