import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { SecureContextOptions } from 'node:tls';
import { type NodeConfig, type NodeLimits, nodeConfig, type NodeSettings } from '../../src/node/config.ts';
import type { EventLog, LogFields } from '../../src/node/event-log.ts';
import { startNode } from '../../src/node/node.ts';
import type { RunningNode } from '../../src/node/running-node.ts';
import { PEER_LIMITS } from '../../src/node/transport/peer-limits.ts';
import type { MemberAddress } from '../../src/wire/client-frames.ts';
import { freePorts } from '../support/free-ports.ts';
import { probe } from '../support/probe.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { MemoryDirectory } from './memory-storages.ts';
import { RawClient } from './raw-client.ts';

export interface LoggedEvent {
  readonly event: string;
  readonly fields: LogFields;
}

/** Maximum backoff before a node redials a peer, in ms. */
const REDIAL_MS = 100;
/** Time limit for custom state machines. On a busy host, a correct one can exceed the default, and the node then reloads. */
const MACHINE_TIME_MS = 60_000;
/** A single node elects itself only after an election timeout. With peers, a busy host would exceed this one. */
const SHORT_ELECTION = { electionTicksMin: 11, electionTicksMax: 22 };

/** Complete nodes in this process, with real sockets on this host and in-memory disks. */
export class InProcessCluster implements AsyncDisposable {
  readonly members: readonly MemberAddress[];
  readonly nodes: Map<number, RunningNode> = new Map();
  readonly directories: Map<number, MemoryDirectory> = new Map();
  readonly events: LoggedEvent[] = [];
  /** Whether the nodes that start next keep their storages in `path`, and not in memory. */
  isOnDisk = false;
  readonly #limits: Partial<NodeLimits>;
  readonly #clients: RawClient[] = [];
  /** Directory for the few files that nodes write outside their storages. */
  readonly #directory: string = temporaryDirectory();

  private constructor(members: readonly MemberAddress[], limits: Partial<NodeLimits>) {
    this.members = members;
    this.#limits = limits;
  }

  static async create(count: number, limits: Partial<NodeLimits> = {}): Promise<InProcessCluster> {
    const ports = await freePorts(count);
    const members = ports.map((port, at) => ({ id: at + 1, address: `127.0.0.1:${port}` }));
    return new InProcessCluster(members, limits);
  }

  /** Creates a cluster and starts all its nodes. A single node that will get peers needs `create` and `startNode`. */
  static async start(count: number, limits: Partial<NodeLimits> = {}): Promise<InProcessCluster> {
    const cluster = await InProcessCluster.create(count, limits);
    await Promise.all(
      cluster.members.map(({ id }) => cluster.startNode(id, count === 1 ? SHORT_ELECTION : {})),
    );
    return cluster;
  }

  async startNode(
    id: number,
    { protocol, ...settings }: Partial<NodeSettings> & Pick<NodeConfig, 'protocol'> = {},
  ): Promise<RunningNode> {
    mkdirSync(this.path(id), { recursive: true });
    const directory = this.directories.get(id) ?? new MemoryDirectory();
    this.directories.set(id, directory);
    // A TLS handshake takes milliseconds. With a short backoff, a busy host would never complete one in time.
    const redialMsMax = settings.tls === undefined ? REDIAL_MS : PEER_LIMITS.redialMsMax;
    const config = nodeConfig({
      id,
      clusterId: 'test',
      members: this.members,
      directory: this.path(id),
      tickMs: 5,
      allowFaults: true,
      limits: { redialMsMax, machineTimeMs: MACHINE_TIME_MS, ...this.#limits },
      ...settings,
    });
    const node = await startNode(
      { ...config, ...(protocol !== undefined && { protocol }) },
      { log: this.#log(), ...(!this.isOnDisk && { openStorages: directory.open }) },
    );
    this.nodes.set(id, node);
    return node;
  }

  /** The directory of the files that a node writes outside its storages. */
  path(id: number): string {
    return join(this.#directory, String(id));
  }

  get endpoints(): readonly string[] {
    return this.members.map(({ address }) => address);
  }

  address(id: number): string {
    return this.members[id - 1]!.address;
  }

  /** Waits until a leader serves, and returns its id. */
  leader(): Promise<number> {
    return until('a leader', async () => {
      for (const [id, node] of this.nodes) {
        if (node.status().role !== 'leader') continue;
        if (await this.isReady(node.address)) return id;
      }
      return undefined;
    });
  }

  /** Waits until all nodes know the cluster's number. A client that connects earlier polls the status for it. */
  async untilNumbered(): Promise<void> {
    await until("the cluster's number", () =>
      [...this.nodes.values()].every((node) => node.status().counts['clusterNumber'] !== undefined),
    );
  }

  /** Clusters with TLS override this check. */
  isReady = async (address: string): Promise<boolean> =>
    (await probe(`http://${address}/ready`)).status === 200;

  async client(
    id: number,
    headers: Readonly<Record<string, string>> = {},
    tls?: SecureContextOptions,
  ): Promise<RawClient> {
    const client = await RawClient.open(this.address(id), headers, tls);
    this.#clients.push(client);
    return client;
  }

  logged(event: string): readonly LogFields[] {
    return this.events.filter((logged) => logged.event === event).map(({ fields }) => fields);
  }

  async stop(id: number): Promise<void> {
    const node = this.nodes.get(id);
    this.nodes.delete(id);
    await node?.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all([...this.nodes.values()].map((node) => node.stop()));
  }

  #log(): EventLog {
    const note = (event: string, fields: LogFields = {}): void => void this.events.push({ event, fields });
    return { info: note, warn: note, error: note };
  }
}

/** A client's session, for commands that need one. */
export class TestSession {
  readonly #client: RawClient;
  readonly #id: number;
  #sequence = 0;

  private constructor(client: RawClient, id: number) {
    this.#client = client;
    this.#id = id;
  }

  static async open(client: RawClient): Promise<TestSession> {
    const opened = await client.ask({
      kind: 'command',
      machine: 'sessions',
      session: undefined,
      body: { kind: 'open', ttlMs: 60_000 },
    });
    if (opened.kind === 'error') throw new Error(`${opened.code}: ${opened.message}`);
    return new TestSession(client, (opened.result as { id: number }).id);
  }

  /** Runs a command and returns its result, or throws the error with its code. */
  async run<Result>(machine: string, body: object): Promise<Result> {
    const response = await this.ask(machine, body);
    if (response.kind === 'error') throw new Error(`${response.code}: ${response.message}`);
    return response.result as Result;
  }

  command(body: unknown): ReturnType<RawClient['ask']> {
    return this.ask('kv', body);
  }

  ask(machine: string, body: unknown): ReturnType<RawClient['ask']> {
    const sequence = ++this.#sequence;
    const session = { id: this.#id, sequence, ackedBelow: sequence };
    return this.#client.ask({ kind: 'command', machine, session, body });
  }

  put(key: string, value: string): ReturnType<RawClient['ask']> {
    return this.command({ kind: 'put', key, value: new TextEncoder().encode(value) });
  }
}

/** Reads a key, linearizably. */
export function get(client: RawClient, key: string): ReturnType<RawClient['ask']> {
  return client.ask({
    kind: 'query',
    machine: 'kv',
    consistency: 'linearizable',
    body: { kind: 'get', key },
  });
}
