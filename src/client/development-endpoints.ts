import { readFileSync } from 'node:fs';
import { DEFAULT_DIRECTORY } from './default-endpoints.ts';

/** File in a local cluster's directory that holds its endpoints while `kvorum dev` runs. */
export const ENDPOINTS_FILE = 'endpoints';

/** Returns the endpoints of the `kvorum dev` that runs in the working directory; undefined if there is none. */
export function developmentEndpoints(): string | undefined {
  try {
    return readFileSync(`${DEFAULT_DIRECTORY}/${ENDPOINTS_FILE}`, 'utf8').trim() || undefined;
  } catch {
    return undefined; // There is no such file, or the runtime allows no file access.
  }
}
