import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { programPath } from '../../cluster/spawn-process.ts';
import { KvorumTarget, type KvorumOptions } from './kvorum.ts';
import type { Target } from './target.ts';

type Environment = Readonly<Record<string, string>>;

/** Three nodes, plus one process that serves HTTP, such as the shop. */
export class HttpFront implements Target {
  readonly name = 'kvorum';
  readonly store: KvorumTarget;
  readonly #command: readonly string[];
  readonly #environment: Environment;
  #server: ChildProcess | undefined;
  #url = '';

  private constructor(store: KvorumTarget, command: readonly string[], environment: Environment) {
    this.store = store;
    this.#command = command;
    this.#environment = environment;
  }

  /**
   * @param command - arguments after `kvorum` that start the process
   * @param environment - variables that only this process gets
   */
  static async create(
    options: KvorumOptions,
    command: readonly string[],
    environment: Environment = {},
  ): Promise<HttpFront> {
    return new HttpFront(await KvorumTarget.create(options), command, environment);
  }

  get pids(): readonly number[] {
    return [...this.store.pids, ...(this.#server?.pid === undefined ? [] : [this.#server.pid])];
  }

  get directory(): string {
    return this.store.directory;
  }

  /** Where the process listens, such as `http://127.0.0.1:7450`. */
  get url(): string {
    return this.#url;
  }

  async start(): Promise<void> {
    await this.store.start();
    const args = [...this.#command, '--json', '--endpoints', this.store.cluster.endpoints.join(',')];
    const server = spawn(process.execPath, [programPath(), ...args], {
      env: { ...process.env, ...this.#environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    server.stderr.setEncoding('utf8').on('data', (text: string) => {
      output = text;
    });
    this.#server = server;
    for await (const line of createInterface({ input: server.stdout })) {
      this.#url = (JSON.parse(line) as { readonly url: string }).url;
      return;
    }
    throw new Error(`kvorum ${this.#command.join(' ')} exited before it was ready: ${output}`);
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.store.put(key, value);
  }

  get(key: string): Promise<void> {
    return this.store.get(key);
  }

  async stop(): Promise<void> {
    const server = this.#server;
    if (server !== undefined && server.exitCode === null && server.signalCode === null) {
      const ended = once(server, 'exit');
      server.kill('SIGKILL');
      await ended;
    }
    await this.store.stop();
  }
}
