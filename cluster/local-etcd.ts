import { join } from 'node:path';
import type { NodeId } from '../src/lib/base/flavor.ts';
import { isObject } from '../src/lib/base/is-object.ts';
import { readJson, writeJson } from './json-file.ts';
import { choosePort, type Launch, type ServedCluster, Sidecars } from './sidecars.ts';

const HOST = '127.0.0.1';
/** Prefix of an etcd-compatible server's process name. The node id follows, as in `etcd-1`. */
const PREFIX = 'etcd-';
const VERSION = 1;

/** Port of the etcd-compatible server of each node, by node id. */
type EtcdPorts = Readonly<Record<string, number>>;

/**
 * The etcd-compatible servers of a local cluster, one for each node. The directory `etcd` holds these files:
 *
 *     etcd.json           their ports
 *     1/process.json      the most recently started process for node 1
 *     1/etcd.log          everything that it has printed
 */
export class LocalEtcd {
  readonly #directory: string;
  readonly sidecars: Sidecars = new Sidecars({
    names: () => Object.keys(this.ports).map((id) => PREFIX + id),
    kindOf: () => 'etcd',
    filesOf: (name) => {
      const directory = join(this.#directory, String(idOf(name)));
      return { path: join(directory, 'process.json'), logPath: join(directory, 'etcd.log') };
    },
    addressOf: (name) => `${HOST}:${this.ports[idOf(name)] ?? 0}`,
    prepare: (cluster, name) => this.#prepare(cluster, idOf(name)),
  });

  /** @param path - directory of the cluster */
  constructor(path: string) {
    this.#directory = join(path, 'etcd');
  }

  /** The ports that the servers last used. Empty if the cluster runs without them. */
  get ports(): EtcdPorts {
    const found = readJson(this.#path);
    if (!isObject(found) || found['version'] !== VERSION || !isObject(found['ports'])) return {};
    return found['ports'] as EtcdPorts;
  }

  /** URLs for etcd clients. */
  get urls(): readonly string[] {
    return Object.values(this.ports).map((port) => `http://${HOST}:${port}`);
  }

  get #path(): string {
    return join(this.#directory, 'etcd.json');
  }

  /** Starts the servers that are not running, one for each node. */
  async start(cluster: ServedCluster, ids: readonly NodeId[] = cluster.ids): Promise<void> {
    const names = ids.map((id) => PREFIX + id);
    await this.sidecars.start(cluster, names);
  }

  /** Stops the servers permanently; the cluster then runs without them. */
  async close(): Promise<void> {
    if (this.urls.length === 0) return;
    await this.sidecars.stop();
    writeJson(this.#path, { version: VERSION, ports: {} });
  }

  async #prepare(cluster: ServedCluster, id: NodeId): Promise<Launch> {
    const port = await choosePort(cluster, this.ports[id]);
    if (port !== this.ports[id])
      writeJson(this.#path, { version: VERSION, ports: { ...this.ports, [id]: port } });
    // List the server's own node first, because the server pairs with its first endpoint. Skip a node that has left.
    const own = cluster.ids.includes(id) ? [cluster.addressOf(id)] : [];
    const endpoints = [...new Set([...own, ...cluster.endpoints])];
    return { flags: [`--listen=${HOST}:${port}`], endpoints };
  }
}

function idOf(name: string): NodeId {
  return Number(name.slice(PREFIX.length));
}
