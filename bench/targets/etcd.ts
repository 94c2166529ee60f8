import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd3, type IOptions } from 'etcd3';
import { waitUntil } from '../../cluster/wait-until.ts';
import { DelayingProxy } from '../network/delaying-proxy.ts';
import { freePorts } from './free-ports.ts';
import { pidsOf, ServerProcess } from './server-process.ts';
import type {
  FailureSignal,
  LeaderProcess,
  LeasingTarget,
  LockingTarget,
  RangedTarget,
  TransactionalTarget,
  WatchableTarget,
} from './target.ts';

const READY_MS = 60_000;
const SIZE = 3;
/**
 * Disables the circuit breaker that `etcd3` keeps for each member; Kvorum's client has none. A put that a follower has
 * forwarded to a dead leader fails only after etcd's request timeout of 7 s. Three such failures open the breaker of
 * that healthy follower for 5 s, and a half-open breaker holds all calls behind one trial call. The client then reports
 * an outage of 12 s, although etcd accepts puts again after about one.
 */
export const NO_CIRCUIT_BREAKER = {
  host: () => ({ execute: async (call: () => unknown) => await call() }),
} as unknown as NonNullable<IOptions['faultHandling']>;

interface Member {
  readonly name: string;
  readonly client: string;
  readonly peer: string;
  /** URL at which the other members reach `peer`. */
  readonly advertised: string;
}

/** Three etcd members on this host with default settings and pre-vote, and the npm `etcd3` client without circuit breakers. */
export class EtcdTarget
  implements WatchableTarget, TransactionalTarget, RangedTarget, LeasingTarget, LockingTarget
{
  readonly name = 'etcd';
  readonly directory: string;
  readonly #members: readonly Member[];
  readonly #proxy: DelayingProxy | undefined;
  /** Sends calls to all members in turn. */
  readonly #balancingClient: Etcd3;
  /** With distance, this client calls only the leader, as Kvorum's does, since a follower would add a round trip. */
  #client: Etcd3;
  #processes: ServerProcess[] = [];
  #killed: number | undefined;

  private constructor(directory: string, members: readonly Member[], proxy: DelayingProxy | undefined) {
    this.directory = directory;
    this.#members = members;
    this.#proxy = proxy;
    this.#balancingClient = new Etcd3({ hosts: [...this.urls], faultHandling: NO_CIRCUIT_BREAKER });
    this.#client = this.#balancingClient;
  }

  static async create(firstPort: number, rttMs = 0): Promise<EtcdTarget> {
    const directory = await mkdtemp(join(tmpdir(), 'kvorum-bench-etcd-'));
    const proxy = rttMs > 0 ? new DelayingProxy(rttMs) : undefined;
    const portsEach = proxy === undefined ? 2 : 3;
    const ports = await freePorts(firstPort, portsEach * SIZE);
    const members: Member[] = [];
    for (let at = 0; at < SIZE; at++) {
      const [client = 0, peer = 0, advertised = peer] = ports.slice(portsEach * at, portsEach * (at + 1));
      await proxy?.add({ port: advertised, serverPort: peer });
      members.push({
        name: `m${at}`,
        client: urlOf(client),
        peer: urlOf(peer),
        advertised: urlOf(advertised),
      });
    }
    return new EtcdTarget(directory, members, proxy);
  }

  get pids(): readonly number[] {
    return pidsOf(this.#processes);
  }

  /** Addresses for clients. */
  get urls(): readonly string[] {
    return this.#members.map(({ client }) => client);
  }

  async start(): Promise<void> {
    this.#processes = this.#members.map((member) => this.#spawn(member, 'new'));
    await untilWritable(this.#client);
    if (this.#proxy === undefined) return;
    this.#client = new Etcd3({ hosts: await this.leaderEndpoint(), faultHandling: NO_CIRCUIT_BREAKER });
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    await this.#client.put(key).value(Buffer.from(value));
  }

  async putWithin(key: string, value: Uint8Array, timeoutMs: number): Promise<void> {
    await this.#balancingClient
      .put(key)
      .value(Buffer.from(value))
      .options({ deadline: Date.now() + timeoutMs });
  }

  async get(key: string): Promise<void> {
    await this.#client.get(key).buffer();
  }

  async putBoth(first: string, second: string, value: Uint8Array): Promise<boolean> {
    const bytes = Buffer.from(value);
    const steps = [
      this.#client.put(first).value(bytes),
      this.#client.put(second).value(bytes),
      this.#client.get(second),
    ] as const;
    const { succeeded } = await this.#client
      .if(first, 'Version', '>', 0)
      .then(...steps)
      .commit();
    return succeeded;
  }

  async readAll(prefix: string): Promise<number> {
    return Object.keys(await this.#client.getAll().prefix(prefix).buffers()).length;
  }

  watch(prefix: string, onEvent: () => void): () => Promise<void> {
    const watcher = this.#client.watch().prefix(prefix).watcher();
    watcher.on('put', onEvent);
    return () => watcher.cancel();
  }

  /** Renewals use one stream per lease. The client's `keepaliveOnce` would open a stream for each renewal. */
  async grantLease(ttlSeconds: number): Promise<() => Promise<void>> {
    const ID = await this.#client.lease(ttlSeconds, { autoKeepAlive: false }).grant();
    const stream = await this.#client.leaseClient.leaseKeepAlive();
    const waiting: ((response: { readonly TTL: string }) => void)[] = [];
    stream.on('data', (response) => waiting.shift()?.(response));
    return () =>
      new Promise((resolve, reject) => {
        waiting.push(({ TTL }) => {
          if (Number(TTL) > 0) resolve();
          else reject(new Error('etcd has lost a lease'));
        });
        stream.write({ ID });
      });
  }

  /** The client's own `lock` would grant a lease for each lock, which takes longer. */
  async locker(): Promise<(name: string) => Promise<void>> {
    const lease = await this.#client.lease(3_600, { autoKeepAlive: false }).grant();
    return async (name) => {
      const put = this.#client.put(name).value('').lease(lease);
      const { succeeded } = await this.#client.if(name, 'Create', '==', 0).then(put).commit();
      if (!succeeded) throw new Error('a free lock was taken');
      await this.#client.delete().key(name);
    };
  }

  /** Returns the revision of the store, which rises by one with each put. */
  async revision(): Promise<number> {
    const { header } = await this.#client.maintenance.status();
    return Number(header.revision);
  }

  /** Returns the leader's client URL. */
  async leaderEndpoint(): Promise<string> {
    return this.#members[await this.#leader()]?.client ?? '';
  }

  async leaderProcess(): Promise<LeaderProcess> {
    const at = await this.#leader();
    const pid = this.#processes[at]?.pid;
    const member = this.#members[at];
    if (pid === undefined || member === undefined) throw new Error('etcd has no leader');
    // A member sends its own URL in the header X-PeerURLs, by which the proxy recognises the leader's connections.
    const links = { serverPort: Number(new URL(member.peer).port), callerMark: member.advertised };
    return {
      pid,
      syncsByWriting: false,
      slowLinks: (addedRttMs) => this.#proxy?.slow({ ...links, addedRttMs }),
    };
  }

  async failLeader(signal: FailureSignal): Promise<number> {
    this.#killed = await this.#leader();
    const pid = this.#processes[this.#killed]?.pid;
    if (pid === undefined) throw new Error('etcd has no leader');
    const killedMs = performance.now();
    process.kill(pid, signal);
    return killedMs;
  }

  async revive(): Promise<void> {
    const killed = this.#killed;
    const member = this.#members[killed ?? -1];
    if (killed === undefined || member === undefined) return;
    await this.#processes[killed]?.kill();
    this.#processes[killed] = this.#spawn(member, 'existing');
    const client = new Etcd3({ hosts: member.client, faultHandling: NO_CIRCUIT_BREAKER });
    try {
      await untilWritable(client);
    } finally {
      client.close();
    }
    this.#killed = undefined;
  }

  async stop(): Promise<void> {
    for (const client of new Set([this.#client, this.#balancingClient])) client.close();
    await Promise.all(this.#processes.map((each) => each.kill()));
    await this.#proxy?.close();
    await rm(this.directory, { recursive: true, force: true });
  }

  async #leader(): Promise<number> {
    const leads = await Promise.all(this.#members.map((member) => isLeader(member)));
    return leads.indexOf(true);
  }

  #spawn({ name, client, peer, advertised }: Member, state: 'new' | 'existing'): ServerProcess {
    const flags: Record<string, string> = {
      name,
      'data-dir': join(this.directory, name),
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': advertised,
      'initial-cluster': this.#members.map((member) => `${member.name}=${member.advertised}`).join(','),
      'initial-cluster-token': this.directory,
      'initial-cluster-state': state,
      'pre-vote': 'true',
      'log-level': 'error',
      // 8 GiB is enough for every benchmark. By default etcd retains its whole history, but only up to 2 GiB.
      'quota-backend-bytes': String(8 * 1024 ** 3),
    };
    return new ServerProcess(
      'etcd',
      Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    );
  }
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

async function untilWritable(client: Etcd3): Promise<void> {
  await waitUntil({ what: 'etcd to accept writes', timeoutMs: READY_MS }, async () => {
    try {
      await client.put('ready').value('yes');
      return true;
    } catch {
      return undefined; // etcd is not responding yet
    }
  });
}

async function isLeader(member: Member): Promise<boolean> {
  const client = new Etcd3({ hosts: member.client });
  try {
    const { header, leader } = await client.maintenance.status();
    return header.member_id === leader;
  } catch {
    return false;
  } finally {
    client.close();
  }
}
