import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryOr } from '../src/lib/base/try-or.ts';
import { shellQuote } from '../src/lib/text/shell-quote.ts';
import { IDENTITY_FILES, readIdentity, RESTORING_FILE } from '../src/node/storage/identity.ts';
import { ClusterError } from './cluster-error.ts';
import type { ClusterDirectory } from './cluster-file.ts';
import { allocateAddresses } from './cluster-setup.ts';

/** Where `cluster start --from` restores a backup, and where a restored node waits while it moves to its place. */
export const RESTORED_NAME = '.restored-node';
const NODE_NAME = /^n\d+$/;

/**
 * Makes a node that `backup restore` has created at `DIR/n1` or `DIR/n1/data` the only member of a new local cluster.
 * Returns whether there was one. Each step is a rename, and the cluster file is written last, so the next start completes
 * an interrupted adoption.
 *
 * @throws ClusterError `bad-request` if a start would ignore a node's data
 */
export async function adoptRestoredNode(directory: ClusterDirectory, firstPort: number): Promise<boolean> {
  const nodePaths = listNodePaths(directory);
  const waiting = join(directory.path, RESTORED_NAME);
  const misplaced = [waiting, ...nodePaths].filter(holdsNode);
  const isNew = directory.read() === undefined;
  const found = [...misplaced, ...nodePaths.map((path) => join(path, 'data')).filter(holdsNode)];
  const [path] = found;
  const identity = isNew && path !== undefined && found.length === 1 ? await readIdentity(path) : undefined;
  // A node that has run may have other members elsewhere.
  if (path === undefined || identity === undefined || identity.address !== '') {
    if (misplaced[0] !== undefined) throw misplacedError(misplaced[0], { isNew });
    return false;
  }
  const { nodeId, clusterId } = identity;
  const dataPath = directory.dataPath(nodeId);
  if (path !== dataPath) {
    // A restore that has failed may have left its lock file there.
    if (path !== waiting) rmSync(waiting, { recursive: true, force: true });
    renameSync(path, waiting);
    mkdirSync(dirname(dataPath), { recursive: true });
    renameSync(waiting, dataPath);
  }
  directory.write({ clusterId, nodes: await allocateAddresses(firstPort, [nodeId]), nodeFlags: [] });
  return true;
}

/** Returns the path of a node's data at `DIR/nN` or `DIR/nN/data`; undefined if there is none. */
export function findPlacedNode(directory: ClusterDirectory): string | undefined {
  return listNodePaths(directory)
    .flatMap((path) => [path, join(path, 'data')])
    .find(holdsNode);
}

function listNodePaths(directory: ClusterDirectory): readonly string[] {
  const names = tryOr(() => readdirSync(directory.path), []);
  return names.filter((name) => NODE_NAME.test(name)).map((name) => join(directory.path, name));
}

function holdsNode(path: string): boolean {
  return [...IDENTITY_FILES, RESTORING_FILE].some((name) => existsSync(join(path, name)));
}

function misplacedError(path: string, { isNew }: { readonly isNew: boolean }): ClusterError {
  if (existsSync(join(path, RESTORING_FILE)))
    return new ClusterError('bad-request', `${path} holds an interrupted restore; repeat the restore`);
  const advice = isNew
    ? `start it with \`npx kvorum node --dir ${shellQuote(path)} --address HOST:PORT\``
    : 'restore the backup with `npx kvorum cluster start --from BACKUP` and a new --dir';
  return new ClusterError('bad-request', `${path} holds a node that this cluster would ignore; ${advice}`);
}
