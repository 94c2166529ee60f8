/** Decides which files an import publishes. */

import { join, resolve } from 'node:path';
import { OperationError } from '../../lib/base/operation-error.ts';
import {
  type Candidates,
  FileSelection,
  isOutside,
  parentsOf,
  pathFrom,
  type SelectionGlobs,
  withParents,
} from './file-selection.ts';
import type { GitEnvironment } from './git-checkout.ts';
import { GitStates } from './git-states.ts';
import { isLfsPointer } from './is-lfs-pointer.ts';
import { type DirectoryEntry, listDirectory, pathsOf, selectedOf } from './list-directory.ts';
import { namePaths, type SkippedPath } from './skipped-paths.ts';

/** How a directory and a prefix are compared, in both directions. */
export interface DirectoryOptions extends SelectionGlobs {
  readonly prefix: string;
  readonly prune?: boolean;
  /** Undefined if git must not run. */
  readonly gitEnvironment: GitEnvironment | undefined;
  /** Gets each `--exclude` that matches neither a file nor a key. */
  readonly onUnmatched: (glob: string) => void;
}

/** What an import makes of a directory. */
export interface SelectedFiles {
  /** The relative paths to publish. They may lead through symbolic links. */
  readonly paths: readonly string[];
  readonly skipped: readonly SkippedPath[];
  /** The relative paths of the keys to delete. */
  readonly pruned: ReadonlySet<string>;
  /** Describes the commit that the files come from; undefined if there is none. */
  readonly describeCommit: () => string | undefined;
}

/**
 * @param keys - the relative paths of the keys that the prefix has now
 * @throws OperationError BAD_USAGE for files about which the user must decide
 */
export function selectFiles(root: string, keys: readonly string[], options: DirectoryOptions): SelectedFiles {
  const selection = new FileSelection(options);
  const entries = listDirectory(root, selection, { followsLinks: true });
  const all = [...entries.flatMap(({ path, realPath }) => [path, realPath]), ...keys];
  selection.checkExcludes(root, options.prefix, all).forEach((glob) => options.onUnmatched(glob));
  const git = new GitStates(root, entries, options.gitEnvironment);
  const candidates = git.candidates(entries, keys, selection);
  checkNamed(selection.findUnnamed(candidates), git);
  checkReadable(root, entries, git);
  const paths = pathsOf(entries, ['file']);
  // A failed checkout leaves an empty directory, which must not prune all keys.
  if (paths.length === 0)
    throw new OperationError('BAD_USAGE', `${root} has no files to import; nothing was changed`);
  return {
    paths,
    skipped: listSkipped(entries, paths),
    pruned: new Set(options.prune === true ? findPruned(entries, keys, selection, git) : []),
    describeCommit: () => describeCommit(entries, candidates, selection, git),
  };
}

function checkNamed(unnamed: readonly string[], git: GitStates): void {
  const advice =
    'Leave such files out with --exclude GLOB, or publish them with an --include GLOB of their own.';
  const { hidden = [], ignored = [] } = Object.groupBy(unnamed, (path) =>
    git.has('hidden', path) ? 'hidden' : 'ignored',
  );
  refuse(ignored, 'git ignores', advice);
  refuse(hidden, 'because of --skip-worktree or --assume-unchanged, git overlooks the changes of', advice);
}

/** Refuses the selected entries that have no contents to publish. */
function checkReadable(root: string, entries: readonly DirectoryEntry[], git: GitStates): void {
  const advice = 'Leave them out with --exclude GLOB.';
  refuse(
    pathsOf(entries, ['misnamed']),
    'these names are not UTF-8:',
    'Rename them, or leave them out with --exclude GLOB.',
  );
  refuse(pathsOf(entries, ['special']), 'these are no regular files:', advice);
  refuse(pathsOf(entries, ['cycle']), 'these symbolic links form a cycle:', advice);
  refuse(
    pathsOf(entries, ['link']),
    'these symbolic links lead to no selected file:',
    `${advice} To read a target outside the directory, name the link's exact path with --include.`,
  );
  const files = selectedOf(entries, ['file']);
  refuse(
    files.flatMap(({ path, realPath }) => (git.has('plainLinks', realPath) ? path : [])),
    'these symbolic links were checked out as plain files:',
    'Clone with `git clone -c core.symlinks=true`, or leave them out with --exclude GLOB.',
  );
  refuse(
    files.flatMap(({ path }) => (isLfsPointer(join(root, path)) ? path : [])),
    'these files are pointers of Git LFS:',
    'Run `git lfs pull`, or leave them out with --exclude GLOB.',
  );
}

/** Returns the selected keys without a file. Refuses those whose files the repository has, but this checkout lacks. */
function findPruned(
  entries: readonly DirectoryEntry[],
  keys: readonly string[],
  selection: FileSelection,
  git: GitStates,
): readonly string[] {
  const files = new Set(pathsOf(entries, ['file']));
  const links = new Map(
    entries.flatMap((entry) => (entry.linkPath === undefined ? [] : [[entry.path, entry.realPath]])),
  );
  const realPathOf = (path: string): string => {
    const link = parentsOf(path).findLast((parent) => links.has(parent));
    return link === undefined ? path : `${links.get(link)}${path.slice(link.length)}`;
  };
  // The selection alone does not know the keys behind a link that is skipped by its own real path.
  const skipped = new Set(entries.flatMap(({ path, skipReason }) => (skipReason === 'excluded' ? path : [])));
  const pruned = keys.filter(
    (path) =>
      !files.has(path) &&
      selection.skipReason(path, realPathOf(path)) === undefined &&
      !withParents(path).some((each) => skipped.has(each)),
  );
  refuse(
    pruned.filter((path) => git.has('absent', realPathOf(path))),
    '--prune would delete keys only because git has not checked out',
    'Run `git submodule update --init`, widen the sparse checkout, undo --assume-unchanged, or spare those keys with --exclude GLOB.',
  );
  return pruned;
}

function describeCommit(
  entries: readonly DirectoryEntry[],
  { levels }: Candidates,
  selection: FileSelection,
  { checkout }: GitStates,
): string | undefined {
  if (checkout === undefined) return undefined;
  const targets = entries.flatMap(({ linkPath, realPath }) => (linkPath === undefined ? [] : realPath));
  const isInCheckout = (path: string): boolean =>
    !isOutside(pathFrom(checkout.top, resolve(checkout.directory, path)));
  // A change that is no selected file may be a deletion, or a submodule.
  const isSelected = (path: string): boolean =>
    levels.has(path) ||
    (isOutside(path)
      ? targets.some((target) => `${path}/`.startsWith(`${target}/`) || target.startsWith(`${path}/`))
      : selection.skipReason(path) === undefined);
  const hasOthers = levels.values().some((level) => level > 0) || !targets.every(isInCheckout);
  return checkout.describe(isSelected, { hasOthers });
}

function refuse(paths: readonly string[], problem: string, advice: string): void {
  if (paths.length > 0)
    throw new OperationError('BAD_USAGE', `${problem} ${namePaths(paths)}; nothing was imported`, advice);
}

/** Names a skipped directory once, instead of its contents, unless one of those is published. */
function listSkipped(
  entries: readonly DirectoryEntry[],
  published: readonly string[],
): readonly SkippedPath[] {
  const used = new Set(published.flatMap(parentsOf));
  const named = new Set<string>();
  return entries.flatMap(({ path, kind, skipReason: reason }) => {
    if (reason === undefined || used.has(path) || parentsOf(path).some((parent) => named.has(parent)))
      return [];
    named.add(path);
    return { path: kind === 'directory' ? `${path}/` : path, reason };
  });
}
