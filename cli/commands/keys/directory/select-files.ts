/** Decides which files an import publishes. */

import { realpathSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { tryOr } from '../../../../src/lib/base/try-or.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { type FileSelection, parentsOf, withParents } from './file-selection.ts';
import { GitCheckout, readIgnored } from './git-checkout.ts';
import { type DirectoryEntry, listDirectory, pathsOf } from './list-directory.ts';
import { namePaths, type SkippedPath } from './skipped-paths.ts';

/** What an import makes of a directory. */
export interface SelectedFiles {
  /** The relative paths to publish. They may lead through symbolic links. */
  readonly paths: readonly string[];
  readonly skipped: readonly SkippedPath[];
  /** Whether `--include` has added a file that git ignores. */
  readonly hasIgnored: boolean;
}

/** @throws CommandFailure BAD_USAGE for files about which the user must decide */
export function selectFiles(
  root: string,
  selection: FileSelection,
  { git }: { readonly git: boolean },
): SelectedFiles {
  const listed = listDirectory(root, selection);
  const isIgnored = git ? readIgnored(root, listed) : () => false;
  const candidates = pathsOf(listed, ['file', 'link']);
  refuse(
    selection.findUnnamed(candidates, isIgnored),
    'git ignores',
    'Leave such files out with --exclude GLOB, or publish them with an --include GLOB of their own.',
  );
  const entries = followLinks(root, listed, selection);
  refuse(
    pathsOf(entries, ['misnamed']),
    'these names are not UTF-8:',
    'Rename them, or leave them out with --exclude GLOB.',
  );
  refuse(pathsOf(entries, ['special']), 'these are no regular files:', 'Leave them out with --exclude GLOB.');
  refuse(
    pathsOf(entries, ['link']),
    'these symbolic links lead to no selected file:',
    'Leave them out with --exclude GLOB. If a target lies in the directory, you can also select it.',
  );
  const paths = pathsOf(entries, ['file']);
  return { paths, skipped: listSkipped(entries, paths), hasIgnored: candidates.some(isIgnored) };
}

/**
 * Refuses to prune the keys of files that the repository has, but this checkout lacks.
 *
 * @param pruned - the relative paths whose keys would be deleted
 * @throws CommandFailure BAD_USAGE
 */
export function checkPruned(root: string, pruned: readonly string[]): void {
  if (pruned.length === 0) return;
  const absent = new Set(GitCheckout.find(root)?.listAbsent());
  refuse(
    pruned.filter((path) => withParents(path).some((each) => absent.has(each))),
    '--prune would delete keys only because git has not checked out',
    'Run `git submodule update --init`, widen the sparse checkout, or spare those keys with --exclude GLOB.',
  );
}

function refuse(paths: readonly string[], problem: string, advice: string): void {
  if (paths.length > 0)
    throw new CommandFailure(
      'BAD_USAGE',
      EXIT.badUsage,
      `${problem} ${namePaths(paths)}; nothing was imported`,
      advice,
    );
}

/** Replaces each selected link by the entries of its target, under the link's name. A link without a selected target stays. */
function followLinks(
  root: string,
  listed: readonly DirectoryEntry[],
  selection: FileSelection,
): readonly DirectoryEntry[] {
  const realRoot = realpathSync.native(root);
  const byPath = new Map(listed.map((entry) => [entry.path, entry]));
  // `entered` holds the targets of the links that have led here. Meeting one again, or a link's own parent, is a cycle.
  const follow = (
    entry: DirectoryEntry,
    path: string,
    entered: readonly string[],
  ): readonly DirectoryEntry[] => {
    const own = { path, kind: entry.kind, skipReason: entry.skipReason ?? selection.skipReason(path) };
    if (own.kind !== 'link' || own.skipReason !== undefined) return [own];
    const real = tryOr(() => realpathSync.native(join(root, entry.path)), undefined);
    // Only listed paths are read, so no link leads out of the directory, or into `.git`.
    const target = real === undefined ? undefined : byPath.get(relative(realRoot, real).replaceAll(sep, '/'));
    if (target === undefined || entered.includes(target.path) || entry.path.startsWith(`${target.path}/`))
      return [own];
    const inner =
      target.kind === 'directory' ? listed.filter((each) => each.path.startsWith(`${target.path}/`)) : [];
    if ([target, ...inner].every(({ skipReason }) => skipReason !== undefined)) return [own];
    return [
      { ...own, kind: target.kind },
      ...inner.flatMap((each) =>
        follow(each, path + each.path.slice(target.path.length), [...entered, target.path]),
      ),
    ];
  };
  return listed.flatMap((entry) => (entry.kind === 'link' ? follow(entry, entry.path, []) : entry));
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
