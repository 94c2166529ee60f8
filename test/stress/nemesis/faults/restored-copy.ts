import { cp, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { connect } from '../../../../src/client/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { clientLinks, release, startAgain, reserveAllNodes } from './fault-context.ts';
import type { FaultKind, FaultContext } from './fault-context.ts';
import { DONE_TIMEOUT_MS } from './operator.ts';

/** More writes than the cluster can make automatically in the meantime, when services expire. */
const LOST_PUTS = 100;
const PREFIX = 'restored-copy';

/**
 * Rolls every node back to an older copy of its data directory. The workloads' clients are disconnected meanwhile, so
 * nothing they saw is lost. Only two clients created by this fault see the lost writes, and each must be notified of
 * the loss.
 */
export const restoredCopy: FaultKind = {
  name: 'restored-copy',
  scope: 'all',
  lastsMs: [0, 0],
  strike: async (field) => {
    const ids = reserveAllNodes(field);
    if (ids === undefined) return undefined;
    const connectAgain = await field.network.inject(clientLinks(field), { cut: true });
    const heal = async (): Promise<void> => {
      await connectAgain();
      release(field, ids);
    };
    try {
      const notified = await loseWrites(field, ids);
      return { description: 'all are put back to a copy', nodes: ids, heal, fired: () => notified };
    } catch (error) {
      await heal();
      throw error;
    }
  },
};

/** Returns the number of clients that were notified of the loss. */
async function loseWrites(field: FaultContext, ids: readonly NodeId[]): Promise<number> {
  const { cluster } = field;
  const client = (name: string): Client =>
    // Bypass the proxies, which currently refuse clients.
    connect(
      ids.map((id) => cluster.listenOf(id)),
      { name, timeoutMs: DONE_TIMEOUT_MS },
    );
  const run = `${PREFIX}/${Math.round(performance.now())}`;
  // The copy contains the first client's session, but not the second client's.
  await using early = client('early');
  await early.kv.put(`${run}/copied`, 'x');
  await cluster.stop(ids);
  await Promise.all(
    ids.map((id) => cp(cluster.directory.dataPath(id), copyOf(field, id), { recursive: true })),
  );
  await startAgain(field, ids);

  await using late = client('late');
  await Promise.all(Array.from({ length: LOST_PUTS }, (_, at) => late.kv.put(`${run}/lost/${at}`, 'x')));
  await early.kv.put(`${run}/lost/last`, 'x');
  await cluster.stop(ids);
  await Promise.all(ids.map((id) => restoreCopy(field, id)));
  await startAgain(field, ids);

  // This client opens a new session, which must not be confused with the session lost in the rollback.
  await using fresh = client('fresh');
  await fresh.kv.put(`${run}/fresh`, 'x');
  for (const [name, each] of Object.entries({ early, late }))
    await checkClient(each, fresh, `${run}/${name}`);
  const { entries } = await fresh.kv.range({ prefix: `${run}/lost/` });
  if (entries.length > 0) throw new Error(`${entries.length} keys are there that the copy cannot hold`);
  return 2;
}

/**
 * Checks a client that has seen a later revision than the store's. Its next put must fail for that reason and report
 * its outcome correctly. Later puts must succeed.
 */
async function checkClient(client: Client, fresh: Client, key: string): Promise<void> {
  const outcome = await client.kv.put(key, 'told').then(
    () => 'acknowledged',
    (error: unknown) => {
      if (error instanceof StoreError && error.code === 'REVISION_FUTURE') return error.outcome;
      throw error;
    },
  );
  const isThere = (await fresh.kv.get(key)) !== undefined;
  if (outcome === 'acknowledged' || isThere !== (outcome === 'applied'))
    throw new Error(`a put of ${key} was ${outcome}, and the key ${isThere ? 'exists' : 'does not exist'}`);
  await client.kv.put(key, 'again');
  if ((await fresh.kv.get(key))?.text() !== 'again') throw new Error(`an acknowledged put of ${key} is lost`);
}

function copyOf({ cluster }: FaultContext, id: NodeId): string {
  return join(dirname(cluster.directory.dataPath(id)), 'copy');
}

/** Replaces the contents of a data directory with its copy. The directory itself stays, because it may be a mount point. */
async function restoreCopy(field: FaultContext, id: NodeId): Promise<void> {
  const directory = field.cluster.directory.dataPath(id);
  const copy = copyOf(field, id);
  for (const name of await readdir(directory)) await rm(join(directory, name), { recursive: true });
  await cp(copy, directory, { recursive: true });
  // A later power cut must not undo this.
  await field.disks.get(id)?.sync();
  await rm(copy, { recursive: true });
}
