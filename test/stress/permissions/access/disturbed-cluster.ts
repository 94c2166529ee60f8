import { onTestFinished } from 'vitest';
import type { UserChange } from '../../../../src/client/auth/auth-client.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { ClientOptions } from '../../../../src/client/options.ts';
import { operatorToken } from '../../../../src/node/auth/login-tokens.ts';
import type { NodeLimits } from '../../../../src/node/config.ts';
import { clientOf } from '../../../client/fixture.ts';
import type { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { createSecured } from '../../../node/secured-cluster.ts';
import { TestAuthority } from '../../../node/test-authority.ts';
import { until } from '../../../support/until.ts';

const SECRET = new Uint8Array(32).fill(7);

export const OPERATOR_TOKEN: string = operatorToken(SECRET);

/** Nodes with TLS in this process, and the faults that `heal` ends. */
export class DisturbedCluster {
  readonly authority: TestAuthority;
  readonly nodes: InProcessCluster;
  /** The client of a script with a node's certificate. */
  readonly admin: Client;
  readonly #releases: (() => void)[] = [];
  readonly #cut: number[] = [];
  #settings = {};
  #isServerChanged = false;

  private constructor(authority: TestAuthority, nodes: InProcessCluster) {
    this.authority = authority;
    this.nodes = nodes;
    const certificate = authority.issue({ identity: { kind: 'member', clusterId: 'test', nodeId: 1 } });
    const endpoints = nodes.members.map(({ address }) => address);
    this.admin = clientOf(endpoints, { tls: { ca: this.ca, ...certificate }, onConnection: () => undefined });
  }

  static async start(
    count: number,
    limits: Partial<NodeLimits> = {},
    protocol?: number,
  ): Promise<DisturbedCluster> {
    const authority = new TestAuthority();
    const nodes = await createSecured(authority, count, limits);
    onTestFinished(async () => {
      cluster.#release();
      await nodes[Symbol.asyncDispose]();
    });
    const cluster = new DisturbedCluster(authority, nodes);
    if (protocol !== undefined) cluster.#settings = { protocol };
    await cluster.heal();
    return cluster;
  }

  get ca(): string {
    return this.authority.pair.cert;
  }

  get ids(): readonly number[] {
    return this.nodes.members.map(({ id }) => id);
  }

  /** Options for a server's client, whose calls soon fail during an outage. */
  serverOptions(token: string | undefined): ClientOptions {
    const limits = { timeoutMs: 2_000, failFastAfterMs: 200 };
    const access = { tls: { ca: this.ca }, token, anonymous: token === undefined };
    return { ...limits, ...access, onConnection: () => undefined };
  }

  async enableAuth(): Promise<void> {
    await this.admin.machine('kvorum-auth').command({ kind: 'set-mode', mode: 'on', secret: SECRET });
    await this.settle();
  }

  async start(...ids: readonly number[]): Promise<void> {
    const tlsOf = (id: number) => this.authority.node(id, 'require', { hosts: ['127.0.0.1'] });
    await Promise.all(ids.map((id) => this.nodes.startNode(id, { ...this.#settings, tls: tlsOf(id) })));
  }

  async stop(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.nodes.stop(id)));
  }

  /** Stores the nodes' states. Returns a function that ends them as a crash does, without any later write of a state. */
  async prepareCrash(): Promise<() => Promise<void>> {
    await this.settle();
    await this.stop(...this.ids);
    const states = [...this.nodes.directories.values()].map(({ state }) => state);
    for (const state of states) state.write = () => Promise.resolve();
    await this.heal();
    return async () => {
      await this.stop(...this.ids);
      for (const state of states) Reflect.deleteProperty(state, 'write');
    };
  }

  /** Lets a node store its votes, but no entry. */
  blockEntries(id: number): void {
    const { log } = this.nodes.directories.get(id)!;
    const [write, healed] = [log.write.bind(log), this.#untilHealed()];
    log.write = (batch) => (batch.entries.length > 0 ? healed.then(() => write(batch)) : write(batch));
  }

  /** Keeps a node from completing a snapshot. */
  blockSnapshot(id: number): void {
    const { state } = this.nodes.directories.get(id)!;
    const [stage, healed] = [state.stage.bind(state), this.#untilHealed()];
    state.stage = (changes) => healed.then(() => stage(changes));
  }

  /** Keeps a node from storing a snapshot that it has received completely. */
  blockReplacement(id: number): void {
    const { state } = this.nodes.directories.get(id)!;
    const [replace, healed] = [state.replace.bind(state), this.#untilHealed()];
    state.replace = (applied) => healed.then(() => replace(applied));
  }

  async cut(id: number, from: readonly number[]): Promise<void> {
    const body = JSON.stringify({ cutTo: from, cutFrom: from });
    (
      await this.admin.requestNode(this.nodes.address(id), { method: 'POST', path: '/faults', body })
    ).resume();
    if (from.length > 0) this.#cut.push(id);
  }

  /** Changes the administrator `server`, as which a server under test runs. */
  async changeServerUser(change: UserChange): Promise<void> {
    this.#isServerChanged = true;
    await this.admin.auth.updateUser('server', change);
  }

  async heal(): Promise<void> {
    this.#release();
    if (this.#isServerChanged) await this.admin.auth.updateUser('server', { roles: ['admin'], active: true });
    this.#isServerChanged = false;
    for (const id of this.#cut.splice(0)) await this.cut(id, []);
    await this.start(...this.ids.filter((id) => !this.nodes.nodes.has(id)));
    await this.settle();
  }

  /** Waits until the running nodes are ready, and have applied all acknowledged writes. */
  async settle(): Promise<void> {
    const running = [...this.nodes.nodes.values()];
    const applied = Math.max(...running.map((node) => node.status().appliedIndex));
    for (const node of running)
      await until(
        'a current node',
        () => node.status().appliedIndex >= applied && this.nodes.isReady(node.address),
      );
  }

  #untilHealed(): Promise<void> {
    return new Promise((resolve) => this.#releases.push(resolve));
  }

  #release(): void {
    for (const release of this.#releases.splice(0)) release();
  }
}
