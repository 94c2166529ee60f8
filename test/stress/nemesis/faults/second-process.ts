import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { spawnNode } from '../../../../cluster/spawn-node.ts';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { signal, stateOf } from '../../../../src/lib/platform/process-identity.ts';
import type { ProcessIdentity } from '../../../../src/lib/platform/process-identity.ts';
import { release, reserveNode } from './fault-context.ts';
import type { FaultKind, FaultContext } from './fault-context.ts';
import { waitUntilReplicating } from './operator.ts';
import { describeNode } from './process-faults.ts';

const REFUSED_TIMEOUT_MS = 60_000;

/**
 * Starts a second process on the data directory of a running node, like another container with the same volume. The
 * second process must refuse to start, and the first must keep running.
 */
export const secondProcess: FaultKind = {
  name: 'second-process',
  scope: 'node',
  lastsMs: [0, 0],
  strike: async (field, random) => {
    const id = reserveNode(field, random);
    if (id === undefined) return undefined;
    const { cluster } = field;
    const first = cluster.directory.readProcess(id);
    const printed = await runSecondProcess(field, id);
    if (!printed.includes('DIRECTORY_LOCKED'))
      throw new Error(`a second process on the directory of node ${id} ended otherwise:\n${printed}`);
    const heal = async (): Promise<void> => {
      await waitUntilReplicating(field, id);
      if (first === undefined || stateOf(first) !== 'running')
        throw new Error(`node ${id} did not survive a second process on its directory`);
      release(field, [id]);
    };
    const description = `one more process on the directory of ${describeNode(field, id)}`;
    return { description, nodes: [id], heal, fired: () => 1 };
  },
};

/** Starts a second process for a node on a different port, and returns everything it printed before it exited. */
async function runSecondProcess({ cluster }: FaultContext, id: NodeId): Promise<string> {
  const { clusterId, directory, nodeFlags, nodes } = cluster;
  const logPath = join(directory.path, `second-${id}.log`);
  rmSync(logPath, { force: true });
  const second = spawnNode({
    id,
    clusterId,
    // The OS picks a free port, so only the directory can be the reason for the refusal.
    members: nodes.map((node) => (node.id === id ? { ...node, listen: '127.0.0.1:0' } : node)),
    dataPath: directory.dataPath(id),
    logPath,
    flags: nodeFlags,
  });
  const end = (): void => void signal(second, 'SIGKILL');
  process.on('exit', end);
  try {
    await waitUntilExited(second, `the refusal of a second process on the directory of node ${id}`);
  } finally {
    end();
    process.off('exit', end);
  }
  return readFileSync(logPath, 'utf8');
}

async function waitUntilExited(identity: ProcessIdentity, what: string): Promise<void> {
  await waitUntil({ what, timeoutMs: REFUSED_TIMEOUT_MS }, () =>
    stateOf(identity) === 'stopped' ? true : undefined,
  );
}
