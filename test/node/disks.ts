import { join } from 'node:path';
import { expect } from 'vitest';
import { nodeConfig, type NodeSettings } from '../../src/node/config.ts';
import { type NodeOptions, startNode } from '../../src/node/node.ts';
import type { RunningNode } from '../../src/node/running-node.ts';
import { freePorts } from '../support/free-ports.ts';
import { probe } from '../support/probe.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { TestSession } from './in-process-cluster.ts';
import { RawClient } from './raw-client.ts';

/** Nodes whose directories exist until the end of the test. */
export class Disks implements AsyncDisposable {
  readonly path: string;
  readonly addresses: readonly string[];
  readonly #running = new Set<RunningNode>();

  private constructor(path: string, addresses: readonly string[]) {
    this.path = path;
    this.addresses = addresses;
  }

  static async create(nodes: number): Promise<Disks> {
    const ports = await freePorts(nodes);
    const path = temporaryDirectory();
    return new Disks(
      path,
      ports.map((port) => `127.0.0.1:${port}`),
    );
  }

  directory(id: number): string {
    return join(this.path, `n${id}`);
  }

  async start(
    id: number,
    { protocol, ...changes }: Partial<NodeSettings> & { protocol?: number } = {},
    options: NodeOptions = {},
  ): Promise<RunningNode> {
    const members = this.addresses.map((address, at) => ({ id: at + 1, address }));
    const settings = {
      id,
      clusterId: 'disks',
      members,
      directory: this.directory(id),
      tickMs: 5,
      ...changes,
    };
    const node = await startNode(
      { ...nodeConfig(settings), ...(protocol !== undefined && { protocol }) },
      options,
    );
    this.#running.add(node);
    return node;
  }

  startAll(): Promise<readonly RunningNode[]> {
    return Promise.all(this.addresses.map((_, at) => this.start(at + 1)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running].map((node) => node.stop()));
  }
}

/** Waits until one of these nodes is a serving leader, and returns it. */
export async function leaderOf(nodes: readonly RunningNode[]): Promise<RunningNode> {
  return until('a leader that serves', async () => {
    for (const node of nodes) {
      if (node.status().role === 'leader' && (await isReady(node))) return node;
    }
    return undefined;
  });
}

/** Whether `/ready` reports the node as ready, so that the next node may be stopped. */
export async function isReady(node: RunningNode): Promise<boolean> {
  const { ok } = await probe(`http://${node.address}/ready`);
  return ok;
}

/** Puts `count` keys, `k0`, `k1` and so on, and closes the connection. */
export async function putAndClose(node: RunningNode, count: number): Promise<void> {
  const client = await RawClient.open(node.address);
  const session = await TestSession.open(client);
  for (let at = 0; at < count; at++) expect((await session.put(`k${at}`, `${at}`)).kind).toBe('result');
  client.close();
}
