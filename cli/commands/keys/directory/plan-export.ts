/** Decides what an export changes in a directory, and checks every path. It changes nothing itself. */

import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync, type Stats, statSync } from 'node:fs';
import { join, parse, resolve } from 'node:path';
import type { KeyValue } from '../../../../src/client/kv/key-value.ts';
import { ALLOWS_BACKSLASH_IN_NAMES } from '../../../../src/lib/platform/files.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { isDirectoryMarker } from '../../../shared/is-directory-marker.ts';
import type { DirectoryFlags } from './directory-flags.ts';
import { FileSelection, parentsOf, withParents } from './file-selection.ts';
import { readIgnored } from './git-checkout.ts';
import { type DirectoryEntry, listDirectory, pathsOf } from './list-directory.ts';
import type { SkippedPath } from './skipped-paths.ts';

/** The flags that decide what an export changes. */
export interface ExportPlanFlags extends DirectoryFlags {
  readonly force?: boolean;
  readonly allowEmpty?: boolean;
}

/** A file that is created or replaced. */
export interface FileWrite {
  readonly path: string;
  readonly value: Uint8Array;
  /** Undefined for a new file. */
  readonly replaced: Stats | undefined;
}

/** The changes of an export. All paths are relative to its directory. */
export interface ExportPlan {
  /** Number of keys that have their file afterwards, including unchanged ones. */
  readonly keys: number;
  readonly writes: readonly FileWrite[];
  readonly deletions: readonly string[];
  /** The directories that the deletions leave empty and no key needs, or that a key replaces. Children precede their parents. */
  readonly emptied: readonly string[];
  /** The keys that get no file. */
  readonly skipped: readonly SkippedPath[];
}

/** Contents by relative path. */
type Files = ReadonlyMap<string, Uint8Array>;
type Existing = ReadonlyMap<string, DirectoryEntry>;

/** Maximum size in bytes of a file's name on common file systems. */
const NAME_BYTES_MAX = 255;

/** @throws CommandFailure if there is no key, or a key cannot become a file */
export function planExport(
  root: string,
  keys: readonly KeyValue[],
  prefix: string,
  flags: ExportPlanFlags,
): ExportPlan {
  // An unset variable turns "$DIR/" into the root.
  if (flags.prune === true && resolve(root) === parse(resolve(root)).root)
    throw badUsage('--prune never deletes from the root directory; nothing was written');
  const selection = new FileSelection(flags);
  const entries = existsSync(root) ? listDirectory(root, selection) : [];
  const existing: Existing = new Map(entries.map((entry) => [entry.path, entry]));
  const { files, skipped } = toFiles(keys, prefix, selection, existing);
  // A mistyped prefix must not prune all files.
  if (files.size === 0 && !skipped.some(({ reason }) => reason === 'link') && flags.allowEmpty !== true)
    throw notFound(
      `there are no ${skipped.length === 0 ? '' : 'selected '}keys with the prefix ${JSON.stringify(prefix)}; nothing was written`,
      'If that is intended, add --allow-empty.',
    );
  const selected = pathsOf(entries, ['file']);
  if (selected.length > 0 && flags.force !== true)
    throw badUsage(`${root} is not empty: add --force to replace its files`);
  const others = flags.prune === true ? selected.filter((path) => !files.has(path)) : [];
  const isIgnored = flags.git && others.length > 0 ? readIgnored(root, entries) : () => false;
  const spared = new Set(selection.findUnnamed(pathsOf(entries, ['file', 'link']), isIgnored));
  const deletions = others.filter((path) => !spared.has(path));
  const emptied = flags.prune === true ? findEmptied(entries, deletions, files) : [];
  const removed = new Set([...deletions, ...emptied]);
  checkUnobstructed(
    files,
    entries.filter(({ path }) => !removed.has(path)),
    flags,
  );
  const writes = [...files].flatMap(([path, value]) => {
    const replaced = existing.get(path)?.kind === 'file' ? statSync(join(root, path)) : undefined;
    const isSame = replaced?.size === value.length && readFileSync(join(root, path)).equals(value);
    return isSame ? [] : { path, value, replaced };
  });
  return { keys: files.size, writes, deletions, emptied, skipped };
}

/** @throws CommandFailure BAD_USAGE if a selected key cannot be a path */
function toFiles(
  keys: readonly KeyValue[],
  prefix: string,
  selection: FileSelection,
  existing: Existing,
): { readonly files: Files; readonly skipped: readonly SkippedPath[] } {
  const files = new Map<string, Uint8Array>();
  const skipped: SkippedPath[] = [];
  for (const { key, keyBytes, value } of keys.filter((entry) => !isDirectoryMarker(entry))) {
    const path = key.slice(prefix.length);
    const isLinked = withParents(path).some((each) => existing.get(each)?.kind === 'link');
    const reason = selection.skipReason(path) ?? (isLinked ? 'link' : undefined);
    if (reason !== undefined) skipped.push({ path, reason });
    // The keys are sorted, so each follows those that are its parents.
    else if (
      isUtf8(keyBytes) &&
      path.split('/').every(isFileName) &&
      !parentsOf(path).some((each) => files.has(each))
    )
      files.set(path, value);
    else throw badUsage(`the key ${JSON.stringify(key)} cannot be the path of a file; nothing was written`);
  }
  return { files, skipped };
}

function isFileName(name: string): boolean {
  if (name === '.' || name === '..' || (name.includes('\\') && !ALLOWS_BACKSLASH_IN_NAMES)) return false;
  return /^\P{Cc}+$/u.test(name) && Buffer.byteLength(name) <= NAME_BYTES_MAX;
}

function findEmptied(
  entries: readonly DirectoryEntry[],
  deletions: readonly string[],
  files: Files,
): readonly string[] {
  const deleted = new Set(deletions);
  const shrunk = new Set(deletions.flatMap(parentsOf));
  // A directory that was empty before may be a mount point, a submodule, or the destination of logs.
  const isObsolete = (path: string): boolean =>
    shrunk.has(path) || withParents(path).some((each) => files.has(each));
  const isRemovable = ({ path, kind, skipReason }: DirectoryEntry): boolean =>
    kind === 'directory' ? skipReason === undefined && isObsolete(path) : deleted.has(path);
  const staying = [...files.keys(), ...entries.flatMap((entry) => (isRemovable(entry) ? [] : entry.path))];
  const needed = new Set(staying.flatMap(parentsOf));
  return entries
    .filter((entry) => entry.kind === 'directory' && isRemovable(entry) && !needed.has(entry.path))
    .map(({ path }) => path)
    .toReversed();
}

/** Refuses anything that stays where the keys need a directory, or a regular file. */
function checkUnobstructed(
  files: Files,
  staying: readonly DirectoryEntry[],
  { prune }: ExportPlanFlags,
): void {
  const needed = new Set([...files.keys()].flatMap(parentsOf));
  const obstacle = staying.find(
    ({ path, kind }) => (files.has(path) && kind !== 'file') || (needed.has(path) && kind !== 'directory'),
  );
  if (obstacle === undefined) return;
  const name = JSON.stringify(obstacle.path);
  if (prune !== true && (obstacle.kind === 'file' || obstacle.kind === 'directory'))
    throw badUsage(`${name} must change between file and directory: add --prune; nothing was written`);
  const spared = staying.findLast(({ path }) => path.startsWith(`${obstacle.path}/`)) ?? obstacle;
  throw badUsage(
    `a key needs the path ${name}, but --prune never deletes ${JSON.stringify(spared.path)}: move or delete that; nothing was written`,
  );
}
