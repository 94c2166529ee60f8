import { readFileSync } from 'node:fs';

/** Possible paths of the generated `release.json`: next to a bundle, or relative to this source file. */
const RELEASE_FILE_PATHS = ['./release.json', '../../../dist/package/release.json'];

/** Returns the release of this build and its commit, such as `1.2.3+7bd9c861a`. */
export function readRelease(): string {
  for (const path of RELEASE_FILE_PATHS) {
    try {
      const text = readFileSync(new URL(path, import.meta.url), 'utf8');
      return (JSON.parse(text) as { readonly version: string }).version;
    } catch {
      // Try the next path.
    }
  }
  return 'unknown';
}
