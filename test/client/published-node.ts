import { cpSync } from 'node:fs';
import { type Client, connect } from '../../src/client/client.ts';
import { nodeConfig, type NodeSettings } from '../../src/node/config.ts';
import { recoverDirectory } from '../../src/node/disk/recover-directory.ts';
import { startNode } from '../../src/node/node.ts';
import type { RunningNode } from '../../src/node/running-node.ts';
import { readIdentity } from '../../src/node/storage/identity.ts';
import { probe } from '../support/probe.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';

/** A single node as the host of its container sees it: it advertises one address, and may be reached at another. */
export class PublishedNode implements AsyncDisposable {
  readonly endpoint: string;
  readonly #advertised: string;
  #directory = temporaryDirectory();
  #node: RunningNode | undefined;

  constructor(endpoint: string, advertised: string) {
    this.endpoint = endpoint;
    this.#advertised = advertised;
  }

  /** Starts the node, and does not wait for its election. */
  async listen(settings: Partial<NodeSettings> = {}): Promise<RunningNode> {
    const [directory, address, listen] = [this.#directory, this.#advertised, this.endpoint];
    const { nodeId: id = 1, clusterId = 'kvorum' } = (await readIdentity(directory)) ?? {};
    const members = [{ id, address }];
    this.#node = await startNode(
      nodeConfig({ id, clusterId, members, directory, listen, tickMs: 2, ...settings }),
    );
    return this.#node;
  }

  async start(settings: Partial<NodeSettings> = {}): Promise<void> {
    const node = await this.listen(settings);
    await until('the election', async () => (await probe(`http://${this.endpoint}/ready`)).ok);
    await until("the cluster's number", () => node.status().counts['clusterNumber']);
  }

  /** Runs an action with a new client. */
  async use<Result>(act: (client: Client) => Promise<Result>): Promise<Result> {
    await using client = connect(this.endpoint, { timeoutMs: 60_000 });
    return await act(client);
  }

  wipe(): void {
    this.#directory = temporaryDirectory();
  }

  /** Replaces the data by a recovered copy of a stopped node's. */
  async recoverFrom(source: PublishedNode): Promise<void> {
    const from = source.#directory;
    this.wipe();
    cpSync(from, this.#directory, { recursive: true });
    await recoverDirectory(this.#directory, () => true);
  }

  async stop(): Promise<void> {
    await this.#node?.stop();
    this.#node = undefined;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
