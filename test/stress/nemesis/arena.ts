import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ClusterError } from '../../../cluster/cluster-error.ts';
import type { LocalNodeAddress } from '../../../cluster/cluster-file.ts';
import { joinNode } from '../../../cluster/join-node.ts';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { present } from '../../../src/lib/base/assert.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { relocateNode } from '../../cluster/edit-cluster.ts';
import { FakedClock } from '../faults/faked-clock.ts';
import type { ProxiedNode } from '../faults/fault-network.ts';
import { InjectedDisk } from '../faults/injected-disk.ts';
import { LoopDisk } from '../faults/loop-disk.ts';
import { addAddress } from '../faults/network-namespace.ts';
import { ThreadedFaultNetwork } from '../faults/threaded-fault-network.ts';
import { Authority } from './authority.ts';
import type { Tool } from './faults/all-faults.ts';
import type { Newcomer } from './faults/fault-context.ts';

const DISK_BYTES = 1024 * 1024 * 1024;
const LEADER_TIMEOUT_MS = 60_000;
/** Long enough for the other faults of a round to end first. */
const JOIN_TIMEOUT_MS = 90_000;
/** Port range below the ephemeral ports that the OS assigns to outgoing connections. */
const PORTS: readonly [from: number, to: number] = [20_000, 30_000];
/** Distance between the first ports of two runs with successive process ids, so that they do not collide. */
const PORTS_APART = 100;

export interface ArenaOptions {
  readonly path: string;
  readonly nodes: number;
  readonly seed: number;
  readonly has: ReadonlySet<Tool>;
  /** Whether clocks and disks can be manipulated while nodes run. This makes the nodes slightly slower. */
  readonly fakes: boolean;
  readonly nodeFlags: readonly string[];
  /** Whether all connections are encrypted. Clients in this process learn that from its environment. */
  readonly tls?: boolean;
  /** Limit on open files and sockets for each node; undefined inherits the limit of this process. */
  readonly openFilesMax?: number;
}

/** Turns a signal into a normal process exit, which kills the nodes and unmounts their disks. */
export function exitOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130));
}

/** A cluster for fault injection tests. It has proxies between its nodes, and each node has its own disk and clock. */
export class Arena {
  readonly network: ThreadedFaultNetwork;
  readonly disks: ReadonlyMap<NodeId, LoopDisk>;
  readonly clocks: ReadonlyMap<NodeId, FakedClock>;
  readonly injected: ReadonlyMap<NodeId, InjectedDisk>;
  readonly #options: ArenaOptions;
  readonly #disks = new Map<NodeId, LoopDisk>();
  readonly #clocks = new Map<NodeId, FakedClock>();
  readonly #injected = new Map<NodeId, InjectedDisk>();
  readonly #onExit = (): void => this.#removeNow();
  #cluster: LocalCluster | undefined;
  /** CA of the nodes, if they use TLS. */
  authority: Authority | undefined;
  /** First port that may be free. */
  #port: Promise<number>;
  /** Number of host addresses assigned so far. In a private network namespace, each node and each move gets its own. */
  #hosts = 0;
  #closed = false;

  private constructor(options: ArenaOptions) {
    this.#options = options;
    this.network = new ThreadedFaultNetwork(options.seed);
    this.disks = this.#disks;
    this.clocks = this.#clocks;
    this.injected = this.#injected;
    this.#port = Promise.resolve(PORTS[0] + ((process.pid * PORTS_APART) % (PORTS[1] - PORTS[0])));
    process.on('exit', this.#onExit);
  }

  /** Creates a cluster without starting its nodes. */
  static async create(options: ArenaOptions): Promise<Arena> {
    const { path, nodes, nodeFlags, openFilesMax } = options;
    mkdirSync(path, { recursive: true });
    const arena = new Arena(options);
    const addresses: LocalNodeAddress[] = [];
    for (let id = 1; id <= nodes; id++) addresses.push({ id, ...(await arena.#allocateAddresses()) });
    arena.#cluster = await LocalCluster.create({
      path,
      size: nodes,
      firstPort: 0,
      addresses,
      nodeFlags,
      openFilesMax,
      environment: (id) => ({
        // In a private network namespace, the nodes listen beyond loopback.
        KVORUM_TRUSTED_NETWORK: String(options.has.has('own-network')),
        ...arena.authority?.settingsOf(id),
        // Members differ, unless the variable is set for all.
        ...(id % 3 !== 0 && { KVORUM_VALUES_ON_DISK: '1' }),
        ...arena.#clocks.get(id)?.environment,
        ...arena.#injected.get(id)?.environment,
      }),
    });
    if (options.tls === true) {
      arena.authority = new Authority(join(path, 'certificates'), arena.#cluster.clusterId);
      process.env['KVORUM_CA'] = arena.authority.file;
    }
    await Promise.all(addresses.map((address) => arena.#equip(address)));
    return arena;
  }

  get cluster(): LocalCluster {
    return present(this.#cluster, 'an arena is made with its cluster');
  }

  /** Starts one more node, which joins the cluster; returns its id. */
  async join({ replaces, wantsVote, onNamed }: Newcomer): Promise<NodeId> {
    const nodeAddress = await this.#allocateAddresses();
    return joinNode(this.cluster, {
      wantsVote,
      replaces,
      timeoutMs: JOIN_TIMEOUT_MS,
      nodeAddress,
      prepare: (id) => {
        onNamed(id);
        return this.#equip({ id, ...nodeAddress });
      },
    });
  }

  /** Gives a stopped node another address, and closes the proxy at the old one. */
  async relocate(id: NodeId): Promise<void> {
    await this.#moveTo([{ id, ...(await this.#allocateAddresses()) }]);
  }

  /** Swaps the addresses of two stopped nodes. */
  async swap(one: NodeId, other: NodeId): Promise<void> {
    const { cluster } = this;
    const addressesOf = (id: NodeId): Omit<ProxiedNode, 'id'> => ({
      address: cluster.addressOf(id),
      listen: cluster.listenOf(id),
    });
    await this.#moveTo([
      { id: one, ...addressesOf(other) },
      { id: other, ...addressesOf(one) },
    ]);
  }

  /** Finds an address on which neither a node nor a proxy listens. */
  async freeAddress(): Promise<string> {
    return (await this.#allocateAddresses()).listen;
  }

  async #moveTo(addresses: readonly ProxiedNode[]): Promise<void> {
    for (const address of addresses) relocateNode(this.cluster, address);
    for (const { id } of addresses) await this.network.remove(id);
    for (const address of addresses) await this.network.add(address);
  }

  /** Stops a node that is no longer a member, and removes its proxy, disk and clock. Its log file remains. */
  async dismiss(id: NodeId): Promise<void> {
    await this.cluster.stop([id]);
    this.cluster.forget(id);
    await this.network.remove(id);
    this.#disks.get(id)?.removeNow();
    for (const equipment of [this.#disks, this.#clocks, this.#injected]) equipment.delete(id);
  }

  /** Finds ports for a node and for its proxy. */
  async #allocateAddresses(): Promise<Omit<ProxiedNode, 'id'>> {
    const found = this.#port.then((from) => findFreeBlock(from, 2));
    this.#port = found.then((port = PORTS[0]) => port + 2); // for the next call, which may start before this one finishes
    const port = await found;
    if (port === undefined) throw new ClusterError('bad-request', 'there are not enough free ports');
    return { address: `127.0.0.1:${port + 1}`, listen: `${await this.#newHost()}:${port}` };
  }

  /** Returns the address on which a node listens. In a private network namespace, each node gets a different address. */
  async #newHost(): Promise<string> {
    if (!this.#options.has.has('own-network')) return '127.0.0.1';
    const number = ++this.#hosts;
    const host = `10.0.${number >> 8}.${number & 255}`;
    await addAddress(host);
    return host;
  }

  /** Creates the proxy, disk and clock of a node that has not been started yet. */
  async #equip({ id, address, listen = address }: LocalNodeAddress): Promise<void> {
    const { path, has, fakes } = this.#options;
    await this.network.add({ id, address, listen });
    if (has.has('loop-disks')) {
      const disk = new LoopDisk(dirname(this.cluster.directory.dataPath(id)), 'data', DISK_BYTES);
      this.#disks.set(id, disk);
      await disk.create();
    }
    if (!fakes) return;
    this.#clocks.set(id, new FakedClock(path, `n${id}`, { fromInside: !has.has('libfaketime') }));
    if (!has.has('loop-disks') || !has.has('strace'))
      this.#injected.set(id, new InjectedDisk(path, `n${id}`));
  }

  async start(): Promise<NodeId> {
    await this.cluster.start();
    return this.cluster.readiness.waitUntilLed(LEADER_TIMEOUT_MS);
  }

  /** Kills the processes and unmounts the disks, but leaves the logs. Idempotent. Rejects if the proxies have failed. */
  async close(): Promise<void> {
    const { cluster } = this;
    if (this.#closed) return;
    this.#closed = true;
    await cluster.killAll();
    try {
      await this.network.close();
    } finally {
      for (const disk of this.disks.values()) disk.removeNow();
      process.off('exit', this.#onExit);
    }
  }

  /** Kills the processes and unmounts the disks synchronously, because an exiting process cannot wait. */
  #removeNow(): void {
    for (const { process } of this.#cluster?.parts ?? []) {
      const { pid } = process.inspect();
      if (pid !== undefined) execFileSync('kill', ['-9', String(pid)]);
    }
    for (const disk of this.disks.values()) disk.removeNow();
  }
}
