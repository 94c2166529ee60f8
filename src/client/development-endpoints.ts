import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { StoreError } from '../lib/base/errors.ts';
import { type DirectoryIdentity, isCopyOf } from '../lib/files/directory-identity.ts';
import { DEFAULT_DIRECTORY } from './default-endpoints.ts';

/** File in a local cluster's directory that holds its endpoints while `kvorum dev` runs. */
export const ENDPOINTS_FILE = 'endpoints';
/** File beside it that identifies the directory for which the endpoints were written. */
export const ORIGIN_FILE = 'endpoints-origin.json';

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
  const [path, originPath] = [join(folder, ENDPOINTS_FILE), join(folder, ORIGIN_FILE)];
  if (!existsSync(path)) return undefined;
  const origin =
    existsSync(originPath) && (JSON.parse(readFileSync(originPath, 'utf8')) as DirectoryIdentity);
  if (origin !== false && isCopyOf(folder, origin))
    throw new StoreError('CONFIG_INVALID', `${folder} is a copy of ${origin.path}, and has no running node`, {
      advice: `Run \`npx kvorum dev\` in this project, or set KVORUM_ENDPOINTS, or delete ${path}.`,
    });
  return readFileSync(path, 'utf8').trim() || undefined;
}

/** As for npm, the root is the nearest directory that has a `package.json`. */
export function projectRootOf(directory: string): string | undefined {
  if (existsSync(join(directory, 'package.json'))) return directory;
  return dirname(directory) === directory ? undefined : projectRootOf(dirname(directory));
}
