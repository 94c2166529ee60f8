import { dirname, join } from 'node:path';
import type { ProcessState } from '../src/lib/platform/process-identity.ts';
import { isReady } from './local-part.ts';
import { ShopDirectory, type ShopFile, type ShopProcessEntry } from './shop-file.ts';
import { choosePort, type Launch, type ServedCluster, Sidecars } from './sidecars.ts';
import type { ProgramKind } from './supervisor/program-kinds.ts';

const HOST = '127.0.0.1';
/** Two processes serve the shop, so that it survives the loss of one. The gateway balances the load between them. */
const NAMES = ['shop-1', 'shop-2', 'gateway-1'];
/** Value of `--notice`: the delay between announcing shutdown and stopping. It is short because callers are on this host. */
const NOTICE = '200ms';

/** State of one process of the shop. */
export interface ShopReport {
  /** Name such as `shop-1`. */
  readonly name: string;
  /** `host:port` at which the process serves HTTP requests. */
  readonly address: string;
  readonly process: ProcessState;
  readonly pid: number | undefined;
  /** Whether the process reports that it is ready. */
  readonly ready: boolean;
}

/** Processes that serve the shop of a local cluster, and the gateway in front of them. */
export class LocalShop {
  readonly directory: ShopDirectory;
  readonly sidecars: Sidecars = new Sidecars({
    names: () => this.names,
    kindOf,
    filesOf: (name) => ({ path: this.directory.processPath(name), logPath: this.directory.logPath(name) }),
    addressOf: (name) => `${HOST}:${this.#portOf(name)}`,
    prepare: (cluster, name) => this.#prepare(cluster, name),
  });
  /** Cached contents of the shop file, so that the processes can be stopped even after the file was deleted. */
  #file: ShopFile | undefined;

  constructor(path: string) {
    this.directory = new ShopDirectory(path);
  }

  get #current(): ShopFile {
    this.#file = this.directory.read() ?? this.#file;
    return this.#file ?? { version: 1, processes: [] };
  }

  /** The shop's processes, running or not. Empty if the cluster runs without a shop. */
  get processEntries(): readonly ShopProcessEntry[] {
    return this.#current.processes;
  }

  /** Sets the processes of the shop and their ports, from their next start on. */
  set processEntries(processes: readonly ShopProcessEntry[]) {
    this.#file = this.directory.write({ ...this.#current, processes });
  }

  get firstContent(): ShopFile['firstContent'] {
    return this.#current.firstContent;
  }

  /** Records whether seeding the first admin and products has started or is complete. */
  set firstContent(firstContent: 'begun' | 'done') {
    this.#file = this.directory.write({ ...this.#current, firstContent });
  }

  get names(): readonly string[] {
    return this.processEntries.map(({ name }) => name);
  }

  /** URLs of the shop's processes, such as `http://127.0.0.1:7404`. Each reaches one process directly. */
  get urls(): readonly string[] {
    return this.#urlsOf('shop');
  }

  /** Address of the gateway in front of the shop's processes. */
  get gatewayUrl(): string | undefined {
    return this.#urlsOf('gateway')[0];
  }

  /** Address of the gateway's dashboard. A gateway that runs without a metrics port serves it on its main port. */
  get dashboardUrl(): string | undefined {
    const gateway = this.processEntries.find(({ name }) => kindOf(name) === 'gateway');
    return gateway && `http://${HOST}:${gateway.metricsPort ?? gateway.port}/_kvorum/`;
  }

  #urlsOf(kind: ProgramKind): readonly string[] {
    return this.processEntries
      .filter(({ name }) => kindOf(name) === kind)
      .map(({ port }) => `http://${HOST}:${port}`);
  }

  /** Starts the processes that are not running. From then on, the cluster has a shop. */
  async start(cluster: ServedCluster): Promise<void> {
    for (const name of NAMES)
      if (!this.names.includes(name))
        this.processEntries = [...this.processEntries, { name, port: await cluster.freePort() }];
    await this.sidecars.start(cluster);
  }

  /** Stops all processes permanently; the cluster then runs without a shop. */
  async close(): Promise<void> {
    if (this.names.length === 0) return;
    await this.sidecars.stop();
    this.processEntries = [];
  }

  async report(): Promise<readonly ShopReport[]> {
    return Promise.all(
      this.processEntries.map(async ({ name, port }) => {
        const { state: process, pid } = this.sidecars.processFor(name).inspect();
        const address = `${HOST}:${port}`;
        const ready = process === 'running' && (await isReady(kindOf(name), address));
        return { name, address, process, pid, ready };
      }),
    );
  }

  async #prepare(cluster: ServedCluster, name: string): Promise<Launch> {
    const before = this.processEntries.find((entry) => entry.name === name);
    const port = await choosePort(cluster, before?.port);
    const metricsPort =
      kindOf(name) === 'gateway' ? await choosePort(cluster, before?.metricsPort, [port]) : undefined;
    if (port !== before?.port || metricsPort !== before.metricsPort)
      this.processEntries = this.processEntries.map((entry) =>
        entry.name === name ? { name, port, ...(metricsPort !== undefined && { metricsPort }) } : entry,
      );
    const keep = join(dirname(this.directory.processPath(name)), 'settings.json');
    // Make the gateway log only errors, because a log of all requests would fill the disk.
    const own =
      metricsPort === undefined ? [] : ['--log=errors', `--keep=${keep}`, `--metrics-port=${metricsPort}`];
    const flags = [...own, `--port=${port}`, `--host=${HOST}`, `--notice=${NOTICE}`];
    return { flags, environment: { KVORUM_SHOP_KEY: this.directory.key() } };
  }

  #portOf(name: string): number {
    return this.processEntries.find((entry) => entry.name === name)?.port ?? 0;
  }
}

function kindOf(name: string): 'shop' | 'gateway' {
  return name.startsWith('gateway') ? 'gateway' : 'shop';
}
