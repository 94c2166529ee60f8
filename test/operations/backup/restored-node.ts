import { connect, type Client } from '../../../src/client/client.ts';
import { restoreBackup } from '../../../src/node/backup/restore-backup.ts';
import { nodeConfig } from '../../../src/node/config.ts';
import { startNode } from '../../../src/node/node.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

export interface RestoredNode extends AsyncDisposable {
  readonly node: RunningNode;
  readonly client: Client;
}

/** Restores a backup, and starts its node. */
export async function startRestored(backup: AsyncIterable<Uint8Array>): Promise<RestoredNode> {
  const [directory, address] = [temporaryDirectory(), `127.0.0.1:${(await freePorts(1))[0]}`];
  const { nodeId: id, clusterId } = await restoreBackup(backup, directory);
  const node = await startNode(nodeConfig({ id, clusterId, directory, address, tickMs: 5 }));
  const client = connect(address, { timeoutMs: 60_000 });
  const close = async (): Promise<void> => {
    await client.close();
    await node.stop();
  };
  return { node, client, [Symbol.asyncDispose]: close };
}
