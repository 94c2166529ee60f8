import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LocalNodeAddress } from '../../cluster/cluster-file.ts';
import { LocalCluster } from '../../cluster/local-cluster.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import { type Client, connect } from '../../src/client/client.ts';
import { defineJob } from '../../src/client/jobs/define-job.ts';
import { op } from '../../src/client/txn/operations.ts';
import { field } from '../../src/core/machine/framework/field.ts';
import type { NodeId } from '../../src/lib/base/flavor.ts';
import { DelayingProxy } from '../network/delaying-proxy.ts';
import { Connections } from './connections.ts';
import { freePorts } from './free-ports.ts';
import type {
  FailureSignal,
  JobsTarget,
  JobWork,
  LeaderProcess,
  LeasingTarget,
  LockingTarget,
  RangedTarget,
  SmallJob,
  TransactionalTarget,
  WatchableTarget,
} from './target.ts';

const READY_MS = 60_000;
const JOB = defineJob('bench', { fields: { id: field.integer(), to: field.text({ max: 320 }) } });

export interface KvorumOptions {
  readonly firstPort: number;
  readonly size?: number;
  /** Flags that every node gets. */
  readonly nodeFlags?: readonly string[];
  /** Environment variables that every node gets. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Path of `kvorum.js` in another build; undefined means this build. */
  readonly program?: string | undefined;
  /** The `connect` function of another build. */
  readonly connect?: typeof connect | undefined;
  /** The `LocalCluster` of another build, which starts that build's nodes with its own flags. */
  readonly clusters?: typeof LocalCluster;
  /** Number of clients over which `put` spreads its calls; 1 by default. */
  readonly connections?: number;
  /** Round trip between the nodes, in ms. By default they connect directly. */
  readonly rttMs?: number;
}

type NodeAddress = Omit<LocalNodeAddress, 'id'>;

export interface Roles {
  readonly leader: NodeId;
  readonly follower: NodeId;
}

/** Returns the leader and one of the followers. */
export async function rolesIn(cluster: LocalCluster): Promise<Roles> {
  const leader = await cluster.readiness.waitUntilLed(READY_MS);
  const follower = cluster.ids.find((id) => id !== leader);
  if (follower === undefined) throw new TypeError('a cluster of several nodes has a follower');
  return { leader, follower };
}

/** Returns the pid of the leader. */
export async function leaderPidIn(cluster: LocalCluster): Promise<number> {
  const pid = cluster.directory.readProcess(await cluster.readiness.waitUntilLed(READY_MS))?.pid;
  if (pid === undefined) throw new TypeError('a node that leads has a process');
  return pid;
}

/** Kvorum nodes on this host with default settings, and one client in this process. */
export class KvorumTarget
  implements WatchableTarget, TransactionalTarget, RangedTarget, LeasingTarget, LockingTarget, JobsTarget
{
  readonly name = 'kvorum';
  readonly cluster: LocalCluster;
  readonly client: Client;
  readonly #connections: Connections;
  readonly #proxy: DelayingProxy | undefined;
  #killed: NodeId | undefined;

  private constructor(
    cluster: LocalCluster,
    proxy: DelayingProxy | undefined,
    { connect: open = connect, connections }: KvorumOptions,
  ) {
    this.cluster = cluster;
    this.#proxy = proxy;
    this.#connections = new Connections(() => open(cluster.endpoints), connections);
    [this.client] = this.#connections.all;
  }

  static async create(options: KvorumOptions): Promise<KvorumTarget> {
    const { firstPort, size = 3, nodeFlags = [], environment = {}, program, rttMs = 0 } = options;
    const path = await mkdtemp(join(tmpdir(), 'kvorum-bench-'));
    const nodes = { path, size, firstPort, nodeFlags, environment: () => environment };
    const proxy = rttMs > 0 ? new DelayingProxy(rttMs) : undefined;
    const addresses = proxy && (await proxiedNodes(proxy, firstPort, size));
    const cluster = await (options.clusters ?? LocalCluster).create({
      ...nodes,
      ...(addresses && { addresses }),
    });
    cluster.program = program;
    return new KvorumTarget(cluster, proxy, options);
  }

  get clients(): readonly Client[] {
    return this.#connections.all;
  }

  get pids(): readonly number[] {
    return this.cluster.living.flatMap((id) => this.pidOf(id) ?? []);
  }

  get directory(): string {
    return this.cluster.directory.path;
  }

  async start(): Promise<void> {
    await this.cluster.start();
    await this.#connections.ready(READY_MS);
  }

  leaderPid(): Promise<number> {
    return leaderPidIn(this.cluster);
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.#connections.put(key, value);
  }

  async putWithin(key: string, value: Uint8Array, timeoutMs: number): Promise<void> {
    await this.client.kv.put(key, value, { timeoutMs });
  }

  async get(key: string): Promise<void> {
    await this.client.kv.get(key);
  }

  async putBoth(first: string, second: string, value: Uint8Array): Promise<boolean> {
    const { kind } = await this.client
      .txn()
      .if(first, 'exists')
      .do(op.put(first, value), op.put(second, value), op.get(second))
      .commit();
    return kind === 'success';
  }

  async readAll(prefix: string): Promise<number> {
    let count = 0;
    for await (const _ of this.client.kv.scan({ prefix }, { snapshot: true })) count++;
    return count;
  }

  watch(prefix: string, onEvent: () => void): () => Promise<void> {
    const watch = this.client.watch({ prefix });
    const reading = (async () => {
      for await (const _ of watch) onEvent();
    })();
    return async () => {
      await watch.return();
      await reading;
    };
  }

  locker(): Promise<(name: string) => Promise<void>> {
    return Promise.resolve(async (name) => {
      const held = await this.client.locks.mutex(name).lock();
      await held.release();
    });
  }

  async grantLease(ttlSeconds: number): Promise<() => Promise<void>> {
    const { id } = await this.client.leases.grant({ ttlMs: ttlSeconds * 1000 });
    return async () => {
      await this.client.leases.keepAlive(id);
    };
  }

  async work(concurrency: number, handler: (job: SmallJob) => void): Promise<JobWork> {
    const jobs = this.client.job(JOB);
    const worker = jobs.work(handler, { concurrency, signals: false });
    return { send: (job) => jobs.send(job), close: () => worker.close() };
  }

  roles(): Promise<Roles> {
    return rolesIn(this.cluster);
  }

  /** Returns the pid of the process that was last started for a node. */
  pidOf(id: NodeId): number | undefined {
    return this.cluster.directory.readProcess(id)?.pid;
  }

  /** Returns the address for an additional node, at the same distance as the others. */
  async allocateAddress(): Promise<NodeAddress> {
    const port = await this.cluster.freePort();
    if (this.#proxy === undefined) return { address: `127.0.0.1:${port}` };
    return proxiedAddress(this.#proxy, await freePorts(port, 2));
  }

  async leaderProcess(): Promise<LeaderProcess> {
    const { leader } = await this.roles();
    const pid = await this.leaderPid();
    const links = {
      serverPort: Number(this.cluster.listenOf(leader).split(':')[1]),
      callerMark: `?from=${leader} `,
    };
    return {
      pid,
      syncsByWriting: true,
      slowLinks: (addedRttMs) => this.#proxy?.slow({ ...links, addedRttMs }),
    };
  }

  async failLeader(signal: FailureSignal): Promise<number> {
    const { leader } = await this.roles();
    const pid = this.pidOf(leader);
    if (pid === undefined) throw new TypeError('a node that leads has a process');
    this.#killed = leader;
    const killedMs = performance.now();
    process.kill(pid, signal);
    return killedMs;
  }

  async revive(): Promise<void> {
    const id = this.#killed;
    if (id === undefined) return;
    await this.cluster.kill(id);
    await this.#startOne(id);
    this.#killed = undefined;
  }

  /** Restarts a follower. Returns the time from its start until it is ready, in ms. */
  async restartFollower(id?: NodeId): Promise<number> {
    const follower = id ?? (await this.roles()).follower;
    await this.cluster.stop([follower]);
    const startMs = performance.now();
    await this.#startOne(follower);
    return performance.now() - startMs;
  }

  async stop(): Promise<void> {
    await this.#connections.close();
    if (this.#killed !== undefined) await this.cluster.kill(this.#killed);
    await this.cluster.stop();
    await this.#proxy?.close();
    await rm(this.directory, { recursive: true, force: true });
  }

  async #startOne(id: NodeId): Promise<void> {
    await this.cluster.start([id]);
    await waitUntil({ what: `node ${id} is ready`, timeoutMs: READY_MS }, () => this.#isReady(id));
  }

  async #isReady(id: NodeId): Promise<true | undefined> {
    try {
      return (await fetch(`http://${this.cluster.addressOf(id)}/ready`)).ok || undefined;
    } catch {
      return undefined; // the node is not responding yet
    }
  }
}

async function proxiedNodes(
  proxy: DelayingProxy,
  firstPort: number,
  size: number,
): Promise<readonly LocalNodeAddress[]> {
  const ports = await freePorts(firstPort, 2 * size);
  const nodes: LocalNodeAddress[] = [];
  for (let at = 0; at < size; at++)
    nodes.push({ id: at + 1, ...(await proxiedAddress(proxy, ports.slice(2 * at))) });
  return nodes;
}

async function proxiedAddress(
  proxy: DelayingProxy,
  [serverPort = 0, port = 0]: readonly number[],
): Promise<NodeAddress> {
  await proxy.add({ port, serverPort, peerPrefix: 'GET /peer' });
  return { address: `127.0.0.1:${port}`, listen: `127.0.0.1:${serverPort}` };
}
