import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type Client, connect } from '../src/client/client.ts';
import { StoreError } from '../src/lib/base/errors.ts';
import { tryOr } from '../src/lib/base/try-or.ts';
import { OPERATOR_FILE } from '../src/node/auth/login-tokens.ts';
import { BackupCounts } from '../src/node/backup/backup-counts.ts';
import type { BackupHeader } from '../src/node/backup/backup-file.ts';
import { type RestoredBackup, restoreBackup } from '../src/node/backup/restore-backup.ts';
import { nodeConfig } from '../src/node/config.ts';
import { loadMachines } from '../src/node/load-machines.ts';
import { startNode } from '../src/node/node.ts';
import type { RunningNode } from '../src/node/running-node.ts';
import { createTemporaryDirectory, type TemporaryDirectory } from './temporary-directory.ts';
import { waitUntil } from './wait-until.ts';

const HOST = '127.0.0.1';
/** Timeout for a restored node to start serving, in ms. */
const START_TIMEOUT_MS = 60_000;

/** Highest number that the client's `count` can return. */
const COUNT_MAX = 1_000_000;

/** A single-node, in-process cluster restored from a backup. Disposing of it deletes everything it wrote. */
export class DrillCluster implements AsyncDisposable {
  readonly header: BackupHeader;
  readonly authMode: RestoredBackup['authMode'];
  readonly counts: BackupCounts;
  readonly address: string;
  /** Path of the operator token, which grants all permissions. Undefined if permissions are not enforced. */
  readonly tokenFile: string | undefined;
  readonly #directory: TemporaryDirectory;
  readonly #node: RunningNode;

  private constructor(
    directory: TemporaryDirectory,
    node: RunningNode,
    restored: RestoredBackup,
    counts: BackupCounts,
  ) {
    this.header = restored.header;
    this.authMode = restored.authMode;
    this.counts = counts;
    this.address = node.address;
    this.tokenFile = counts.hasAuth ? join(directory.path, OPERATOR_FILE) : undefined;
    this.#directory = directory;
    this.#node = node;
  }

  /**
   * Restores a backup into a temporary directory and starts its node on a free loopback port.
   *
   * @param modules - modules that define the user's custom state machines
   * @throws StoreError
   */
  static async start(
    backup: AsyncIterable<Uint8Array>,
    modules: readonly string[] = [],
  ): Promise<DrillCluster> {
    const machines = await loadMachines(modules);
    const directory = createTemporaryDirectory('kvorum-drill-');
    try {
      const counts = new BackupCounts();
      const restored = await restoreBackup(backup, directory.path, { onRecords: (part) => counts.add(part) });
      const address = `${HOST}:${await freePort()}`;
      const { nodeId: id, clusterId } = restored;
      const { valuesOnDisk = false } = restored.header;
      const node = await startNode(
        nodeConfig({ id, clusterId, directory: directory.path, address, machines, valuesOnDisk }),
      );
      return new DrillCluster(directory, node, restored, counts);
    } catch (error) {
      directory[Symbol.dispose]();
      throw error;
    }
  }

  /**
   * Counts the keys through a client and compares the count with the backup's. Resolves to the count.
   *
   * @throws StoreError BACKUP_CORRUPT if keys or collections are missing
   */
  async check(): Promise<number> {
    await using client = await this.#connect();
    const keys = await client.kv.count({ prefix: '' }, { timeoutMs: START_TIMEOUT_MS });
    const { lastingKeys, collections } = this.counts;
    if (keys < Math.min(lastingKeys, COUNT_MAX))
      throw new StoreError(
        'BACKUP_CORRUPT',
        `the new cluster has ${keys} keys; expected at least ${lastingKeys}`,
      );
    const listed = collections === 0 ? [] : await client.collections.list({ timeoutMs: START_TIMEOUT_MS });
    if (listed.length < collections)
      throw new StoreError(
        'BACKUP_CORRUPT',
        `the new cluster has ${listed.length} of ${collections} collections`,
      );
    return keys;
  }

  async #connect(): Promise<Client> {
    const { tokenFile } = this;
    if (tokenFile === undefined) return connect(this.address, { tls: false });
    // Retries until the token file exists. The node writes that file once it has loaded the permissions.
    return waitUntil({ what: 'the operator token', timeoutMs: START_TIMEOUT_MS }, () =>
      tryOr(() => connect(this.address, { tls: false, tokenFile }), undefined),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#node.stop();
    this.#directory[Symbol.dispose]();
  }
}

/** Lets the operating system choose an ephemeral port, which cannot clash with the ports usually configured for nodes. */
async function freePort(): Promise<number> {
  const server = createServer().listen({ host: HOST, port: 0, exclusive: true });
  await once(server, 'listening');
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  if (typeof address !== 'object' || address === null)
    throw new StoreError('PORT_IN_USE', `no port is free on ${HOST}`);
  return address.port;
}
