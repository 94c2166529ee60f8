import { type Dirent, readdirSync, realpathSync, type Stats, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { tryOr } from '../../lib/base/try-or.ts';
import { type FileSelection, isOutside, pathFrom, type SkipReason } from './file-selection.ts';

/** Something in a directory tree. */
export interface DirectoryEntry {
  /** The path of its key, relative to the tree's root. */
  readonly path: string;
  /** Where it is, relative to the root. For a link that was followed, that is its target. */
  readonly realPath: string;
  /** The real path of the link itself, if the entry is one that was followed. */
  readonly linkPath?: string;
  /**
   * `special` is a device, a socket or a pipe. A `misnamed` entry has a name that is not UTF-8. A `link` was not followed,
   * and a `cycle` is a link to a directory that contains it.
   */
  readonly kind: 'file' | 'directory' | 'link' | 'cycle' | 'special' | 'misnamed';
  /** Undefined if the path is selected. */
  readonly skipReason: SkipReason | undefined;
}

/** How a listing has reached a directory. The directories are absolute and real. */
interface Descent {
  /** The directories in which a link may end: the root, and the targets that an `--include` has named. */
  readonly readable: readonly string[];
  /** The directories of the links that were followed. */
  readonly left: readonly string[];
}

/**
 * Lists a tree in the order of its names, parents first. It enters no directory in which nothing can be selected.
 *
 * @param followsLinks - whether a selected link stands for its target. One that leaves the tree needs an exact `--include`.
 */
export function listDirectory(
  root: string,
  selection: FileSelection,
  { followsLinks }: { readonly followsLinks: boolean },
): readonly DirectoryEntry[] {
  const realRoot = realpathSync.native(root);
  const entries: DirectoryEntry[] = [];
  const visit = (directory: string, within: string, descent: Descent): void => {
    const children = readdirSync(directory, { withFileTypes: true });
    for (const child of children.toSorted((one, other) => (one.name < other.name ? -1 : 1))) {
      const path = within + child.name;
      const location = join(directory, child.name);
      const realPath = pathFrom(realRoot, location);
      const kind = child.name.includes('\ufffd') ? 'misnamed' : kindOf(child);
      const own = { path, realPath, kind, skipReason: selection.skipReason(path, realPath) } as const;
      const isFollowed = followsLinks && kind === 'link' && own.skipReason === undefined;
      const [entry, next] = isFollowed ? followLink(own, descent, realRoot, selection) : [own, descent];
      entries.push(entry);
      const maySelect =
        entry.skipReason === undefined || (entry.skipReason === 'dot' && selection.hasIncludes);
      if (entry.kind === 'directory' && maySelect) visit(resolve(realRoot, entry.realPath), `${path}/`, next);
    }
  };
  visit(realRoot, '', { readable: [realRoot], left: [] });
  return entries;
}

/** Returns the link's target under the link's name, or the link itself if that target may not be read. */
function followLink(
  link: DirectoryEntry,
  descent: Descent,
  realRoot: string,
  selection: FileSelection,
): readonly [DirectoryEntry, Descent] {
  const location = resolve(realRoot, link.realPath);
  const target = tryOr(() => realpathSync.native(location), undefined);
  if (target === undefined) return [link, descent];
  const left = [...descent.left, dirname(location)];
  if (left.some((directory) => contains(target, directory))) return [{ ...link, kind: 'cycle' }, descent];
  const realPath = pathFrom(realRoot, target);
  const isReadable =
    selection.includesExactly(link.path) || descent.readable.some((directory) => contains(directory, target));
  if (!isReadable || selection.skipReason(link.path, realPath) !== undefined) return [link, descent];
  return [
    { ...link, realPath, linkPath: link.realPath, kind: kindOf(statSync(target)) },
    { readable: [...descent.readable, target], left },
  ];
}

function contains(directory: string, path: string): boolean {
  return !isOutside(pathFrom(directory, path));
}

/** Returns the selected entries of these kinds. */
export function selectedOf(
  entries: readonly DirectoryEntry[],
  kinds: readonly DirectoryEntry['kind'][],
): readonly DirectoryEntry[] {
  return entries.filter(({ kind, skipReason }) => skipReason === undefined && kinds.includes(kind));
}

/** Returns the selected paths of these kinds. */
export function pathsOf(
  entries: readonly DirectoryEntry[],
  kinds: readonly DirectoryEntry['kind'][],
): readonly string[] {
  return selectedOf(entries, kinds).map(({ path }) => path);
}

function kindOf(entry: Dirent | Stats): DirectoryEntry['kind'] {
  if (entry.isFile()) return 'file';
  if (entry.isDirectory()) return 'directory';
  return entry.isSymbolicLink() ? 'link' : 'special';
}
