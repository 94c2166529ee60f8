import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { spawnNode } from '../../../cluster/spawn-node.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { type ProcessIdentity, signal, stateOf } from '../../../src/lib/platform/process-identity.ts';
import type { NodeStatus } from '../../../src/wire/client-frames.ts';
import { FaultNetwork, type ProxiedNode } from '../../stress/faults/fault-network.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { until } from '../../support/until.ts';

export const IDS: readonly number[] = [1, 2, 3];

/** Three node processes, which each other and clients reach only through fault proxies. */
export class ProxiedProcesses implements AsyncDisposable {
  readonly network: FaultNetwork = new FaultNetwork(new SeededRandom(1));
  readonly #path = mkdtempSync(join(tmpdir(), 'kvorum-partitions-'));
  readonly #members: ProxiedNode[] = [];
  readonly #processes = new Map<number, ProcessIdentity>();
  readonly #onExit = (): void => this.#processes.forEach((each) => signal(each, 'SIGKILL'));

  get endpoints(): readonly string[] {
    return this.#members.map(({ address }) => address);
  }

  async startAll(): Promise<void> {
    process.on('exit', this.#onExit);
    const addresses = (await freePorts(2 * IDS.length)).map((port) => `127.0.0.1:${port}`);
    for (const id of IDS) this.#members.push({ id, address: addresses.pop()!, listen: addresses.pop()! });
    for (const member of this.#members) await this.network.add(member);
    for (const id of IDS) this.start(id);
  }

  start(id: number): void {
    const paths = { dataPath: join(this.#path, `${id}`), logPath: join(this.#path, `${id}.log`) };
    this.#processes.set(
      id,
      spawnNode({ id, clusterId: 'partitions', members: this.#members, flags: [], ...paths }),
    );
  }

  /** Returns a function that resumes the node. */
  pause(id: number): () => void {
    signal(this.#processes.get(id)!, 'SIGSTOP');
    return () => void signal(this.#processes.get(id)!, 'SIGCONT');
  }

  async kill(id: number): Promise<void> {
    signal(this.#processes.get(id)!, 'SIGKILL');
    await until(`the exit of node ${id}`, () => stateOf(this.#processes.get(id)!) === 'stopped');
  }

  /** Waits until two nodes name the same leader. No node may be paused. */
  leader(): Promise<number> {
    return until('a leader', async () => {
      const named = await Promise.all(this.#members.map((member) => leaderOf(member).catch(() => undefined)));
      return named.find((id, at) => id !== undefined && named.indexOf(id) < at);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((id) => this.kill(id)));
    await this.network.close();
    process.off('exit', this.#onExit);
    rmSync(this.#path, { recursive: true, force: true });
  }
}

async function leaderOf({ listen }: ProxiedNode): Promise<number | undefined> {
  const status = (await (await probe(`http://${listen}/status`)).json()) as NodeStatus;
  return status.leader ?? undefined;
}
