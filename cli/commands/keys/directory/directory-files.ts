/** What `import` and `export` of a directory share. Both ignore names that begin with a dot, such as `.git`. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { checkReplaceable } from '../../../../src/client/mvcc/replace-keys.ts';
import { badUsage } from '../../../output/failure.ts';

/** The flags that both directions have. */
export interface DirectoryFlags {
  readonly prefix?: string;
  readonly prune?: boolean;
}

/** Returns the prefix of a directory's keys. Without its slash, `config` would also select and prune `configs/`. */
export function readDirectoryPrefix({ prefix }: DirectoryFlags): string {
  if (prefix?.endsWith('/') !== true)
    throw badUsage('a directory needs a --prefix that ends with /, such as config/');
  checkReplaceable({ prefix });
  return prefix;
}

/** Whether a relative path has a name that begins with a dot. */
export function isHidden(path: string): boolean {
  return /(?:^|\/)\./.test(path);
}

/**
 * Lists the relative paths of all files and subdirectories, with `/` as the separator on every system.
 *
 * @throws CommandFailure BAD_USAGE for a symbolic link, a special file, or a name that is not UTF-8
 */
export function listDirectory(root: string): {
  readonly files: readonly string[];
  readonly directories: readonly string[];
  /** The hidden files and directories, without their contents. */
  readonly hidden: readonly string[];
} {
  const files: string[] = [];
  const directories: string[] = [];
  const hidden: string[] = [];
  const visit = (within: string): void => {
    for (const entry of readdirSync(join(root, within), { withFileTypes: true })) {
      const path = within + entry.name;
      if (isHidden(entry.name)) hidden.push(path);
      else if (entry.name.includes('\ufffd')) throw refusal(root, path, 'has a name that is not UTF-8');
      else if (entry.isFile()) files.push(path);
      else if (entry.isDirectory()) {
        directories.push(path);
        visit(`${path}/`);
      } else
        throw refusal(root, path, entry.isSymbolicLink() ? 'is a symbolic link' : 'is not a regular file');
    }
  };
  visit('');
  return { files, directories, hidden };
}

function refusal(root: string, path: string, problem: string): Error {
  return badUsage(`${JSON.stringify(join(root, path))} ${problem}; nothing was changed`);
}
