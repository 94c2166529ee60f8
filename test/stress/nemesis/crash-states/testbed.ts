import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { programPath } from '../../../../cluster/spawn-process.ts';
import { type Client, connect } from '../../../../src/index.ts';
import { nodeConfig, type NodeLimits } from '../../../../src/node/config.ts';
import { startNode } from '../../../../src/node/node.ts';
import type { RunningNode } from '../../../../src/node/running-node.ts';
import { readIdentity } from '../../../../src/node/storage/identity.ts';
import type { NodeStatus } from '../../../../src/wire/client-frames.ts';
import { until } from '../../../support/until.ts';
import type { FileSystemType } from '../../faults/loop-disk.ts';
import { RecordedDisk } from '../../faults/recorded-disk.ts';

/** A founding member. By default it is node 1 of 1, on the disk with its number. */
export interface Founder {
  readonly id?: number;
  readonly size?: number;
  readonly directory?: string;
  readonly valuesOnDisk?: boolean;
}

export interface SpawnOptions {
  /** By default, this build. */
  readonly program?: string;
  /** The working and home directory. */
  readonly home?: string;
}

export interface Spawned {
  readonly process: ChildProcess;
  readonly exited: Promise<unknown>;
  output: string;
}

/** Time in ms for any one step, generous enough for an overloaded host. */
export const CALL_TIMEOUT_MS = 180_000;
const CLUSTER_ID = 'crash';
/** With these limits, a few dozen writes rotate and reuse files, store the state, and compact the log. */
const LIMITS: Partial<NodeLimits> = {
  stateWriteTicks: 2,
  logEntriesMax: 12,
  logEntriesKept: 3,
  logSegmentBytes: 65_536,
  auditFileBytes: 4_096,
};

/** The disks, processes and clients of one scenario. */
export class Testbed implements Disposable {
  /** A directory on the host's own disk. */
  readonly path: string = mkdtempSync(join(tmpdir(), 'kvorum-crash-'));
  readonly disks: readonly RecordedDisk[];
  readonly #ports: readonly number[];
  readonly #spawned: Spawned[] = [];
  readonly #nodes: RunningNode[] = [];
  readonly #clients: Client[] = [];
  readonly #onExit = (): void => this[Symbol.dispose]();

  constructor(disks: number, type: FileSystemType, ports: readonly number[]) {
    this.disks = Array.from({ length: disks }, (_, at) => new RecordedDisk(this.path, `disk${at + 1}`, type));
    this.#ports = ports;
    process.on('exit', this.#onExit);
  }

  address(id = 1): string {
    return `127.0.0.1:${this.#ports[id - 1]}`;
  }

  disk(id = 1): RecordedDisk {
    return this.disks[id - 1]!;
  }

  directory(id = 1): string {
    return join(this.disk(id).path, 'data');
  }

  /** Returns a new directory on the host's own disk. */
  scratch(): string {
    return mkdtempSync(join(this.path, 'scratch-'));
  }

  connect(id = 1): Client {
    const client = connect(this.address(id), { timeoutMs: CALL_TIMEOUT_MS, onConnection: () => undefined });
    this.#clients.push(client);
    return client;
  }

  /** Starts a command that addresses node 1. */
  spawn(args: readonly string[], { program = programPath(), home = this.path }: SpawnOptions = {}): Spawned {
    const env = {
      PATH: process.env['PATH'],
      HOME: home,
      XDG_CACHE_HOME: this.path,
      XDG_CONFIG_DIRS: this.path,
      KVORUM_ENDPOINTS: this.address(),
      KVORUM_TIMEOUT: `${CALL_TIMEOUT_MS}ms`,
      KVORUM_PASSWORD: 'a long test password',
    };
    const child = spawn(process.execPath, [program, ...args], {
      cwd: home,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const spawned = { process: child, exited: once(child, 'close'), output: '' };
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text) => (spawned.output += String(text)));
    this.#spawned.push(spawned);
    return spawned;
  }

  /** Runs a command that must succeed. */
  async run(args: readonly string[], options?: SpawnOptions): Promise<void> {
    const command = this.spawn(args, options);
    await command.exited;
    if (command.process.exitCode !== 0) throw new Error(`${args.join(' ')}: ${command.output}`);
  }

  spawnNode(options: Founder & SpawnOptions = {}): Spawned {
    const { id = 1, size = 1, directory = this.directory(id), valuesOnDisk = false } = options;
    const members = this.#members(size).map((member) => `${member.id}=${member.address}`);
    const flags = [
      `--dir=${directory}`,
      `--id=${id}`,
      `--members=${members.join()}`,
      `--cluster-id=${CLUSTER_ID}`,
    ];
    const limits = Object.entries(LIMITS).map(([name, value]) => `${name}=${value}`);
    if (valuesOnDisk) flags.push('--values-on-disk');
    return this.spawn(['node', ...flags, `--limit=${limits.join()}`], options);
  }

  /** Starts a node as a process, and waits until it is ready. */
  async launchNode(options: Founder & SpawnOptions = {}): Promise<Spawned> {
    const node = this.spawnNode(options);
    await this.untilServing(node, options.id);
    return node;
  }

  /** Waits until a process responds with 2xx at the address with this number. Throws if it exits. */
  async untilServing(server: Spawned, id = 1, path = '/ready'): Promise<void> {
    await until({ what: `${path} of process ${id}`, timeoutMs: CALL_TIMEOUT_MS }, async () => {
      if (server.process.exitCode !== null) throw new Error(`process ${id} has exited: ${server.output}`);
      return (await this.request(id, path).catch(() => undefined))?.ok;
    });
  }

  async untilStatus(what: string, isReached: (status: NodeStatus) => boolean, id = 1): Promise<void> {
    await until({ what, timeoutMs: CALL_TIMEOUT_MS }, async () =>
      isReached((await (await this.request(id, '/status')).json()) as NodeStatus),
    );
  }

  request(id: number, path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(`http://${this.address(id)}${path}`, { ...init, headers: { connection: 'close' } });
  }

  /** Starts a node in this process, which costs a fraction of the CPU time. Returns the damage that it has reported. */
  async startNode(options: Founder & { readonly hasPeers?: boolean } = {}): Promise<readonly string[]> {
    const { id = 1, size = 1, directory = this.directory(id), valuesOnDisk = false } = options;
    const clusterId = (await readIdentity(directory))?.clusterId ?? CLUSTER_ID;
    const config = nodeConfig({
      id,
      clusterId,
      members: this.#members(size),
      directory,
      valuesOnDisk,
      limits: LIMITS,
      // Short ticks save most of the wait for the first election.
      ...(options.hasPeers !== true && { tickMs: 4 }),
    });
    const damage: string[] = [];
    const note = (event: string, fields: unknown): void => {
      if (/^state (set aside|incomplete)|^log damaged/.test(event))
        damage.push(`${event}: ${JSON.stringify(fields)}`);
    };
    this.#nodes.push(await startNode(config, { log: { info: note, warn: note, error: note } }));
    return damage;
  }

  /** Kills all processes, closes the clients, and stops the nodes in this process. */
  async stopAll(): Promise<void> {
    await Promise.all(this.#spawned.splice(0).map((each) => stopProcess(each, 'SIGKILL')));
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
    await Promise.all(this.#nodes.splice(0).map((node) => node.stop()));
  }

  [Symbol.dispose](): void {
    process.off('exit', this.#onExit);
    for (const each of this.#spawned) each.process.kill('SIGKILL');
    for (const disk of this.disks) disk.removeNow();
    rmSync(this.path, { recursive: true, force: true, maxRetries: 5 });
  }

  #members(size: number): readonly { readonly id: number; readonly address: string }[] {
    return Array.from({ length: size }, (_, at) => ({ id: at + 1, address: this.address(at + 1) }));
  }
}

export async function stopProcess(
  { process, exited }: Spawned,
  signal: NodeJS.Signals = 'SIGTERM',
): Promise<void> {
  process.kill(signal);
  await exited;
}
