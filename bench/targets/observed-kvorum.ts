import { programPath } from '../../cluster/spawn-process.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import { KvorumTarget } from './kvorum.ts';
import { ServerProcess } from './server-process.ts';
import type { Target } from './target.ts';

const READY_MS = 60_000;

/** Three Kvorum nodes with full monitoring: alerts, and a dashboard that is open in a browser. */
export class ObservedKvorum implements Target {
  readonly name = 'kvorum, observed';
  readonly #kvorum: KvorumTarget;
  readonly #port: number;
  readonly #page = new AbortController();
  #watchers: readonly ServerProcess[] = [];

  private constructor(kvorum: KvorumTarget, port: number) {
    this.#kvorum = kvorum;
    this.#port = port;
  }

  /** @param port - port of the dashboard; the nodes have the next ones */
  static async create(port: number): Promise<ObservedKvorum> {
    return new ObservedKvorum(await KvorumTarget.create({ firstPort: port + 1 }), port);
  }

  get directory(): string {
    return this.#kvorum.directory;
  }

  get pids(): readonly number[] {
    return [...this.#kvorum.pids, ...this.#watchers.flatMap(({ pid }) => pid ?? [])];
  }

  async start(): Promise<void> {
    await this.#kvorum.start();
    const endpoints = `--endpoints=${this.#kvorum.cluster.endpoints.join(',')}`;
    const run = (...args: readonly string[]): ServerProcess =>
      new ServerProcess(process.execPath, [programPath(), ...args, endpoints]);
    this.#watchers = [run('alert', 'run'), run('dashboard', `--port=${this.#port}`)];
    await waitUntil({ what: 'the dashboard', timeoutMs: READY_MS }, () => this.#openPage());
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.#kvorum.put(key, value);
  }

  get(key: string): Promise<void> {
    return this.#kvorum.get(key);
  }

  readAll(prefix: string): Promise<number> {
    return this.#kvorum.readAll(prefix);
  }

  async stop(): Promise<void> {
    this.#page.abort();
    await Promise.all(this.#watchers.map((each) => each.kill()));
    await this.#kvorum.stop();
  }

  /** Subscribes to the page's events as a browser does. Returns whether the dashboard responds. */
  async #openPage(): Promise<true | undefined> {
    const url = `http://127.0.0.1:${this.#port}/events`;
    const response = await fetch(url, { signal: this.#page.signal }).catch(() => undefined);
    if (response?.ok !== true) return undefined;
    void response.text().catch(() => undefined);
    return true;
  }
}
