/** The flags that `import` and `export` of a directory share. */

import type { Command } from 'commander';
import { checkReplaceable } from '../../../../src/client/mvcc/replace-keys.ts';
import { collect } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';

/** The flags that both directions have. */
export interface DirectoryFlags {
  readonly prefix?: string;
  readonly prune?: boolean;
  readonly include?: readonly string[];
  readonly exclude?: readonly string[];
  readonly skipCheck?: readonly string[];
  /** False with `--no-git`. */
  readonly git: boolean;
}

/** The flags that `addSelectionFlags` adds. */
export const SELECTION_FLAGS: readonly string[] = ['--include', '--exclude', '--skip-check', '--no-git'];

/** Adds the flags that select files. */
export function addSelectionFlags(command: Command): Command {
  return command
    .option(
      '--include <glob>',
      'for a directory: also select these dot files, or files that git ignores (repeatable)',
      collect,
    )
    .option(
      '--exclude <glob>',
      'for a directory: leave these files and their keys alone (repeatable)',
      collect,
    )
    .option(
      '--skip-check <glob>',
      'for a directory: do not check the syntax of these files (repeatable)',
      collect,
    )
    .option('--no-git', 'for a directory: do not run git, so that ignored files count like all others');
}

/** Returns the prefix of a directory's keys. Without its slash, `config` would also select and prune `configs/`. */
export function readDirectoryPrefix({ prefix }: DirectoryFlags): string {
  if (prefix?.endsWith('/') !== true)
    throw badUsage('a directory needs a --prefix that ends with /, such as config/');
  checkReplaceable({ prefix });
  return prefix;
}
