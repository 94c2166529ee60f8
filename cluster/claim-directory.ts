import { randomUUID } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { identifyDirectory, isCopyOf } from '../src/lib/files/directory-identity.ts';
import { acquireDirectoryLock, type DirectoryLock } from '../src/node/storage/directory-lock.ts';
import { readIdentity, writeIdentity } from '../src/node/storage/identity.ts';
import { ClusterError } from './cluster-error.ts';
import { ClusterDirectory, type ClusterFile } from './cluster-file.ts';
import { unpublishEndpoints } from './cluster-run.ts';

const MACHINE_FLAG = '--machine=';

/**
 * Ties a stopped cluster to its current directory. A copy gets a new cluster ID, so that its nodes and the original's refuse
 * each other. The cluster file is written last, so the next start repeats an interrupted claim.
 */
export async function claimDirectory(directory: ClusterDirectory, file: ClusterFile): Promise<ClusterFile> {
  const origin = identifyDirectory(directory.path);
  if (isDeepStrictEqual(origin, file.origin)) return file;
  const former = file.origin ?? origin;
  const isCopy = isCopyOf(directory.path, former);
  const isMoved = !isCopy || resolveLinks(former.path) === origin.path;
  const nodeFlags = file.nodeFlags.map((flag) => {
    if (!flag.startsWith(MACHINE_FLAG) || former.path === origin.path) return flag;
    const saved = flag.slice(MACHINE_FLAG.length);
    // A link within the project has been copied or moved with it, unlike its target.
    const isInProject = saved.startsWith(join(dirname(former.path), sep));
    const own = resolve(origin.path, relative(former.path, isInProject ? saved : resolveLinks(saved)));
    // Data that has moved without its project still uses the project's module.
    return isMoved && !existsSync(own) ? flag : `${MACHINE_FLAG}${own}`;
  });
  const clusterId = isCopy ? await separateCopy(new ClusterDirectory(origin.path), file) : file.clusterId;
  return directory.write({ ...file, clusterId, nodeFlags, origin });
}

function resolveLinks(path: string): string {
  return existsSync(path) ? realpathSync(path) : path;
}

/** Gives the nodes a new cluster ID, and returns it. It changes none of them unless it can lock all. */
async function separateCopy(directory: ClusterDirectory, { nodes }: ClusterFile): Promise<string> {
  const clusterId = randomUUID();
  const paths = nodes.map(({ id }) => directory.dataPath(id)).filter((path) => existsSync(path));
  const link = paths.find((path) => realpathSync(path) !== path);
  if (link !== undefined)
    throw new ClusterError('bad-request', `${link} is a copied link; replace it with a copy of its target`);
  const locks: DirectoryLock[] = [];
  try {
    for (const path of paths) locks.push(await acquireDirectoryLock(path));
    for (const path of paths) {
      const identity = await readIdentity(path);
      if (identity !== undefined) await writeIdentity(path, { ...identity, clusterId });
    }
  } finally {
    for (const lock of locks) await lock.release();
  }
  unpublishEndpoints(directory.path);
  return clusterId;
}
