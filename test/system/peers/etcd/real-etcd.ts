import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { freePorts } from '../../../support/free-ports.ts';
import { probe } from '../../../support/probe.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { flagsOf } from '../kubernetes/program.ts';

/** A real single-member etcd on this host. */
export class RealEtcd implements AsyncDisposable {
  /** `host:port` for clients. */
  readonly address: string;
  readonly #process: ChildProcess;
  readonly directory: string;

  private constructor(address: string, process: ChildProcess, directory: string) {
    this.address = address;
    this.#process = process;
    this.directory = directory;
  }

  static async start(moreFlags: readonly string[] = ['--unsafe-no-fsync']): Promise<RealEtcd> {
    const [clients = 0, peers = 0] = await freePorts(2);
    const directory = temporaryDirectory();
    const [client, peer] = [`http://127.0.0.1:${clients}`, `http://127.0.0.1:${peers}`];
    const flags = flagsOf({
      'data-dir': directory,
      'log-level': 'error',
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `default=${peer}`,
    });
    const running = spawn('etcd', [...flags, ...moreFlags], { stdio: 'ignore' });
    const etcd = new RealEtcd(`127.0.0.1:${clients}`, running, directory);
    await until('etcd', async () => {
      const health = await probe(`${client}/health`).catch(() => undefined);
      return health?.ok === true;
    });
    return etcd;
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    if (this.#process.kill(signal)) await once(this.#process, 'exit');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('SIGTERM');
    rmSync(this.directory, { recursive: true, force: true });
  }
}
