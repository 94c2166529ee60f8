/** Names what an import or an export leaves alone. */

import type { SkipReason } from './file-selection.ts';

/** A file, a whole directory or a key that is left alone. */
export interface SkippedPath {
  /** Relative to the directory or the prefix. That of a directory ends with `/`. */
  readonly path: string;
  /** Only an export has `link`: the key's file is a symbolic link, or lies behind one. */
  readonly reason: SkipReason | 'link';
}

/** Maximum number of paths that one error names. */
export const NAMED_PATHS_MAX = 10;

/** Names the first paths for an error, and counts the others. */
export function namePaths(paths: readonly string[]): string {
  const named = paths.slice(0, NAMED_PATHS_MAX).map((path) => JSON.stringify(path));
  return named.join(', ') + (paths.length > named.length ? ` and ${paths.length - named.length} more` : '');
}
