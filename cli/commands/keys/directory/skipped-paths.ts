/** Names what an import or an export leaves alone. */

import type { DataFlags } from '../../../connection/data-command.ts';
import { note } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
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

const HEADINGS: Readonly<Record<SkippedPath['reason'], string>> = {
  git: "skipped as git's own data",
  excluded: 'skipped by --exclude',
  dot: 'skipped as dot files, which --include adds',
  link: 'skipped as symbolic links',
};

/** Prints one line for each reason. With `--json`, the result lists the paths instead. */
export function noteSkipped({ json }: DataFlags, skipped: readonly SkippedPath[]): void {
  if (json === true) return;
  for (const [reason, own] of Map.groupBy(skipped, (each) => each.reason))
    note(`${HEADINGS[reason]}: ${own.map(({ path }) => printable(path)).join(', ')}`);
}

/** Names the first paths for an error, and counts the others. */
export function namePaths(paths: readonly string[]): string {
  const named = paths.slice(0, NAMED_PATHS_MAX).map((path) => JSON.stringify(path));
  return named.join(', ') + (paths.length > named.length ? ` and ${paths.length - named.length} more` : '');
}
