import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DEFAULT_DIRECTORY } from './default-endpoints.ts';

/** File in a local cluster's directory that holds its endpoints while `kvorum dev` runs. */
export const ENDPOINTS_FILE = 'endpoints';

/**
 * Returns the endpoints of the `kvorum dev` that runs in the working directory, or in the project's root; undefined if
 * there is none. No other parent directory counts, since it may belong to another project or user.
 */
export function developmentEndpoints(): string | undefined {
  try {
    const directory = process.cwd();
    return endpointsIn(directory) ?? endpointsIn(projectRootOf(directory) ?? directory);
  } catch {
    return undefined; // The runtime allows no file access.
  }
}

function endpointsIn(directory: string): string | undefined {
  const path = join(directory, DEFAULT_DIRECTORY, ENDPOINTS_FILE);
  return existsSync(path) ? readFileSync(path, 'utf8').trim() || undefined : undefined;
}

/** As for npm, the root is the nearest directory that has a `package.json`. */
function projectRootOf(directory: string): string | undefined {
  if (existsSync(join(directory, 'package.json'))) return directory;
  return dirname(directory) === directory ? undefined : projectRootOf(dirname(directory));
}
