import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Client } from 'pg';
import { waitUntil } from '../../cluster/wait-until.ts';
import { PostgresDirectory } from './postgres-directory.ts';
import type { Servers } from './target.ts';

const USER = 'bench';
const READY_MS = 30_000;
const CONNECTIONS = 32;
const SETTINGS = { fsync: 'on', synchronous_commit: 'on', shared_buffers: '1GB', max_wal_size: '4GB' };

/** DBOS in this process, on one PostgreSQL server that syncs every commit. It calls workflows directly, without a queue. */
export class DbosTarget implements Servers {
  readonly name = 'dbos';
  /** The pool's connections come and go, so the CPU time of the server is not measured. */
  readonly pids: readonly number[] = [];
  /** Runs one workflow to its end. */
  run: (input: number) => Promise<unknown> = () => Promise.reject(new TypeError('DBOS has not started'));
  readonly #data = new PostgresDirectory(USER);
  readonly #port: number;
  readonly #steps: readonly string[];
  #server: ChildProcess | undefined;
  #shutDown: (() => Promise<void>) | undefined;

  constructor(port: number, steps: readonly string[]) {
    this.#port = port;
    this.#steps = steps;
  }

  get directory(): string {
    return this.#data.path;
  }

  async start(): Promise<void> {
    this.#server = this.#data.serve(this.#port, SETTINGS);
    const url = `postgresql://${USER}@127.0.0.1:${this.#port}/postgres`;
    await waitUntil({ what: 'PostgreSQL', timeoutMs: READY_MS }, async () => {
      const client = new Client(url);
      return client.connect().then(
        () => client.end().then(() => true),
        () => undefined,
      );
    });
    const { DBOS } = await import('@dbos-inc/dbos-sdk');
    const handler = async (input: number): Promise<number> => {
      for (const name of this.#steps) await DBOS.runStep(async () => input, { name });
      return input;
    };
    this.run = DBOS.registerWorkflow(handler, { name: 'bench' });
    DBOS.setConfig({
      name: 'bench',
      systemDatabaseUrl: url,
      systemDatabasePoolSize: CONNECTIONS,
      logLevel: 'error',
    });
    await DBOS.launch();
    this.#shutDown = () => DBOS.shutdown();
  }

  async stop(): Promise<void> {
    await this.#shutDown?.();
    if (this.#server?.kill('SIGQUIT') === true) await once(this.#server, 'exit');
    this.#data.remove();
  }
}
