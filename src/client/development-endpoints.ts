import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { StoreError } from '../lib/base/errors.ts';
import { type DirectoryIdentity, isCopyOf } from '../lib/files/directory-identity.ts';
import { DEFAULT_DIRECTORY } from './default-endpoints.ts';

/** File in a local cluster's directory that holds its endpoints, from the start of `kvorum dev` until the cluster stops. */
export const ENDPOINTS_FILE = 'endpoints';
/** File beside it that describes the cluster. */
export const CLUSTER_FILE = 'cluster.json';

/**
 * Returns the endpoints of the `kvorum dev` that runs in the working directory, or in the project's root; undefined if
 * there is none. No other parent directory counts, since it may belong to another project or user.
 *
 * @throws StoreError CONFIG_INVALID in a copy of a project, where even the default endpoints may be the original's
 */
export function developmentEndpoints(): string | undefined {
  try {
    const directory = process.cwd();
    return endpointsIn(directory) ?? endpointsIn(projectRootOf(directory) ?? directory);
  } catch (error) {
    if (error instanceof StoreError) throw error;
    return undefined; // The runtime allows no file access.
  }
}

function endpointsIn(directory: string): string | undefined {
  const folder = join(directory, DEFAULT_DIRECTORY);
  refuseCopiedCluster(folder);
  const path = join(folder, ENDPOINTS_FILE);
  if (!existsSync(path)) return undefined;
  return readFileSync(path, 'utf8').trim() || undefined;
}

/** Throws StoreError CONFIG_INVALID for a copy of a local cluster that has not been started, and so still names the original. */
export function refuseCopiedCluster(folder: string): void {
  const origin = readOrigin(join(folder, CLUSTER_FILE));
  if (origin === undefined || !isCopyOf(folder, origin)) return;
  throw new StoreError('CONFIG_INVALID', `${folder} is a copy of ${origin.path}, and has no running node`, {
    advice:
      'Start it with `npx kvorum dev` or `npx kvorum cluster start`. For another cluster, set KVORUM_ENDPOINTS.',
  });
}

function readOrigin(path: string): DirectoryIdentity | undefined {
  try {
    return (JSON.parse(readFileSync(path, 'utf8')) as { readonly origin?: DirectoryIdentity }).origin;
  } catch {
    // A client does not need this file. The commands that do need it report its damage.
    return undefined;
  }
}

/** As for npm, the root is the nearest directory that has a `package.json`. */
export function projectRootOf(directory: string): string | undefined {
  if (existsSync(join(directory, 'package.json'))) return directory;
  return dirname(directory) === directory ? undefined : projectRootOf(dirname(directory));
}
