/** The flags that `import` and `export` of a directory share. */

import type { Command } from 'commander';
import type { DirectoryOptions } from '../../../../src/apps/directories/select-files.ts';
import { checkReplaceable } from '../../../../src/client/mvcc/replace-keys.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { context } from '../../../context.ts';
import { collect } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';
import { printWarning } from '../../../output/output.ts';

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
      'for a directory: also select these dot files, files that git ignores, or links that leave it (repeatable)',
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

/** Checks the flags, and returns them as the options of the selection. */
export function readDirectoryOptions(flags: DirectoryFlags): DirectoryOptions {
  const { prefix } = flags;
  // Without its slash, `config` would also select and prune `configs/`.
  if (prefix?.endsWith('/') !== true)
    throw badUsage('a directory needs a --prefix that ends with /, such as config/');
  checkReplaceable({ prefix });
  return {
    ...flags,
    prefix,
    gitEnvironment: flags.git ? context().env : undefined,
    onUnmatched: (glob) => printWarning(`--exclude ${shellQuote(glob)} excludes no file and no key`),
  };
}
