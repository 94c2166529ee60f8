import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, onTestFinished } from 'vitest';
import type { LocalNodeAddress } from '../../../cluster/cluster-file.ts';
import { lastLines } from '../../../cluster/last-lines.ts';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { spawnNode } from '../../../cluster/spawn-node.ts';
import { present } from '../../../src/lib/base/assert.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { signal, stateOf } from '../../../src/lib/platform/process-identity.ts';
import type { ProcessIdentity } from '../../../src/lib/platform/process-identity.ts';
import type { NodeStatus } from '../../../src/wire/client-frames.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';

const LEADER_TIMEOUT_MS = 90_000;
const LOG_LINES_SHOWN = 20;

/** Clusters that were created here and are not disposed of yet. */
const open = new Set<ProcessCluster>();

process.on('exit', () => {
  for (const cluster of open) cluster.killAllNow();
});

/** An extra node that is started with a different configuration than the cluster would use. */
export interface ExtraNode {
  readonly id: NodeId;
  /** Node whose data directory the extra node uses. */
  readonly dataOf: NodeId;
  readonly members?: readonly LocalNodeAddress[];
}

/**
 * A real cluster for tests, with real processes, sockets and disks, in its own directory. Tests wait for conditions
 * with a deadline, so that a busy machine makes them slow, not flaky.
 */
export class ProcessCluster implements AsyncDisposable {
  local: LocalCluster;
  readonly #extra: ProcessIdentity[] = [];

  private constructor(local: LocalCluster) {
    this.local = local;
    open.add(this);
  }

  /** Creates and starts a cluster, and waits until it has a leader. */
  static async start(size: 3 | 5, nodeFlags: readonly string[] = []): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.create(size, nodeFlags);
    await cluster.local.start();
    await cluster.leader();
    return cluster;
  }

  /**
   * Starts one cluster for all tests of a file. The tests run in order, and each must leave the cluster with a leader.
   * Call the result within a test.
   */
  static forAll(size: 3 | 5): () => ProcessCluster {
    let cluster: ProcessCluster | undefined;
    beforeAll(async () => {
      cluster = await ProcessCluster.#make(size, []);
      await cluster.local.start();
      await cluster.leader();
    });
    let hasFailed = false;
    afterEach(({ task }) => {
      hasFailed ||= task.result?.state === 'fail';
    });
    afterAll(async () => {
      if (cluster === undefined) return;
      await cluster[Symbol.asyncDispose]();
      cluster.#clean(hasFailed);
    });
    return () => present(cluster, 'the cluster starts before the tests');
  }

  /** Creates a cluster without starting its nodes. */
  static async create(size: 3 | 5, nodeFlags: readonly string[] = []): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.#make(size, nodeFlags);
    onTestFinished(({ task }) => cluster.#clean(task.result?.state === 'fail'));
    return cluster;
  }

  static async #make(size: 3 | 5, nodeFlags: readonly string[]): Promise<ProcessCluster> {
    const path = mkdtempSync(join(tmpdir(), 'kvorum-processes-'));
    // Below the ephemeral ports that the system assigns to outgoing connections.
    const firstPort = clusterPort();
    return new ProcessCluster(await LocalCluster.create({ path, size, firstPort, nodeFlags }));
  }

  /** Removes the directory, unless a test has failed and the directory may show why. */
  #clean(hasFailed: boolean): void {
    const { path } = this.local.directory;
    if (hasFailed) console.error(`kept, with logs and history: ${path}`);
    else rmSync(path, { recursive: true, force: true });
  }

  /** Starts a process in addition to those of the cluster. It writes to the log file of its id. */
  startExtra({ id, dataOf, members }: ExtraNode): ProcessIdentity {
    const { clusterId, nodes, directory } = this.local;
    const identity = spawnNode({
      id,
      clusterId,
      members: members ?? nodes,
      dataPath: directory.dataPath(dataOf),
      logPath: directory.logPath(id),
      flags: [],
    });
    this.#extra.push(identity);
    return identity;
  }

  /** Reads the cluster's directory again, after a command has changed it. */
  reopen(): void {
    this.local = LocalCluster.open({ path: this.local.directory.path });
  }

  get endpoints(): readonly string[] {
    return this.local.endpoints;
  }

  /** Waits until a majority follows a leader, and returns the leader's id. */
  leader(): Promise<NodeId> {
    return this.local.readiness.waitUntilLed(LEADER_TIMEOUT_MS);
  }

  /** Waits until a majority follows a leader other than this one. */
  leaderOtherThan(former: NodeId): Promise<NodeId> {
    return until({ what: `a leader other than node ${former}`, timeoutMs: LEADER_TIMEOUT_MS }, async () => {
      const leader = await this.local.leader();
      return leader === former ? undefined : leader;
    });
  }

  /** Waits until a node's status meets a condition, and returns the status. */
  statusWhere(id: NodeId, what: string, wanted: (status: NodeStatus) => boolean): Promise<NodeStatus> {
    return until({ what: `node ${id}: ${what}`, timeoutMs: LEADER_TIMEOUT_MS }, async () => {
      const report = (await this.local.report()).find((each) => each.id === id);
      return report?.status !== undefined && wanted(report.status) ? report.status : undefined;
    });
  }

  /** Waits until a node has exited on its own, and returns the last lines that it printed. */
  async exitOf(id: NodeId): Promise<string> {
    await until(
      { what: `the end of node ${id}`, timeoutMs: LEADER_TIMEOUT_MS },
      () => this.local.processState(id) === 'stopped',
    );
    return this.logOf(id);
  }

  /** Waits until a node has printed this text. */
  async logged(id: NodeId, wanted: string | RegExp): Promise<void> {
    await until({ what: `'${wanted}' in the log of node ${id}`, timeoutMs: LEADER_TIMEOUT_MS }, () => {
      const log = this.logOf(id);
      return (typeof wanted === 'string' ? log.includes(wanted) : wanted.test(log)) ? true : undefined;
    });
  }

  /** Waits until this process has exited. */
  async ended(identity: ProcessIdentity): Promise<void> {
    await until(
      { what: `the end of process ${identity.pid}`, timeoutMs: LEADER_TIMEOUT_MS },
      () => stateOf(identity) === 'stopped',
    );
  }

  /** The last lines that a node printed. */
  logOf(id: NodeId): string {
    return lastLines(this.local.directory.logPath(id), LOG_LINES_SHOWN);
  }

  /** Kills every node at the same time. */
  async killAll(): Promise<void> {
    await Promise.all(this.local.living.map((id) => this.local.kill(id)));
  }

  /** Kills every process, and does not wait for them to exit. */
  killAllNow(): void {
    for (const id of this.local.living) void this.local.kill(id);
    for (const identity of this.#extra) signal(identity, 'SIGKILL');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const identity of this.#extra) signal(identity, 'SIGKILL');
    await Promise.all([this.killAll(), ...this.#extra.map((identity) => this.ended(identity))]);
    open.delete(this);
  }
}
