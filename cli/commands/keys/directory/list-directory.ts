import { type Dirent, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { FileSelection, SkipReason } from './file-selection.ts';

/** Something in a directory tree. */
export interface DirectoryEntry {
  /** Relative to the tree's root, with `/` as the separator on every system. */
  readonly path: string;
  /** `special` is a device, a socket or a pipe. A `misnamed` entry has a name that is not UTF-8. */
  readonly kind: 'file' | 'directory' | 'link' | 'special' | 'misnamed';
  /** Undefined if the path is selected. */
  readonly skipReason: SkipReason | undefined;
}

/**
 * Lists a tree in the order of its names, parents first. It enters no link, and no directory in which nothing can be selected.
 *
 * @throws CommandFailure BAD_USAGE if an `--exclude` is not relative to the tree
 */
export function listDirectory(root: string, selection: FileSelection): readonly DirectoryEntry[] {
  const entries: DirectoryEntry[] = [];
  const visit = (within: string): void => {
    const children = readdirSync(join(root, within), { withFileTypes: true });
    for (const child of children.toSorted((one, other) => (one.name < other.name ? -1 : 1))) {
      const path = within + child.name;
      const kind = kindOf(child);
      const skipReason = selection.skipReason(path);
      entries.push({ path, kind, skipReason });
      const maySelect = skipReason === undefined || (skipReason === 'dot' && selection.hasIncludes);
      if (kind === 'directory' && maySelect) visit(`${path}/`);
    }
  };
  visit('');
  selection.checkExcludes(
    root,
    entries.map(({ path }) => path),
  );
  return entries;
}

/** Returns the selected paths of these kinds. */
export function pathsOf(
  entries: readonly DirectoryEntry[],
  kinds: readonly DirectoryEntry['kind'][],
): readonly string[] {
  return entries.flatMap(({ path, kind, skipReason }) =>
    skipReason === undefined && kinds.includes(kind) ? path : [],
  );
}

function kindOf(entry: Dirent): DirectoryEntry['kind'] {
  if (entry.name.includes('\ufffd')) return 'misnamed';
  if (entry.isFile()) return 'file';
  if (entry.isDirectory()) return 'directory';
  return entry.isSymbolicLink() ? 'link' : 'special';
}
