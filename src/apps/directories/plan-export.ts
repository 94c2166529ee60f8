/** Decides what an export changes in a directory, and checks every path. It changes nothing itself. */

import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync, type Stats, statSync } from 'node:fs';
import { join, parse, resolve } from 'node:path';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { OperationError } from '../../lib/base/operation-error.ts';
import { ALLOWS_BACKSLASH_IN_NAMES } from '../../lib/platform/files.ts';
import { FileSelection, parentsOf, withParents } from './file-selection.ts';
import { GitStates } from './git-states.ts';
import { isDirectoryMarker } from './is-directory-marker.ts';
import { type DirectoryEntry, listDirectory, pathsOf } from './list-directory.ts';
import type { DirectoryOptions } from './select-files.ts';
import type { SkippedPath } from './skipped-paths.ts';

/** What decides the changes of an export. */
export interface ExportOptions extends DirectoryOptions {
  /** The files with decrypted secrets. */
  readonly secretPaths: ReadonlySet<string>;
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

/** The permissions of other users, which a file with a decrypted secret loses. */
export const OTHERS_MODE = 0o007;
/** Maximum size in bytes of a file's name on common file systems. */
const NAME_BYTES_MAX = 255;

/** @throws OperationError if there is no key, or a key cannot become a file */
export function planExport(root: string, keys: readonly KeyValue[], options: ExportOptions): ExportPlan {
  const { prefix } = options;
  // An unset variable turns "$DIR/" into the root.
  if (options.prune === true && resolve(root) === parse(resolve(root)).root)
    throw badUsage('--prune never deletes from the root directory; nothing was written');
  const selection = new FileSelection(options);
  const entries = existsSync(root) ? listDirectory(root, selection, { followsLinks: false }) : [];
  const keyPaths = keys.map(({ key }) => key.slice(prefix.length));
  const all = [...entries.map(({ path }) => path), ...keyPaths];
  selection.checkExcludes(root, prefix, all).forEach((glob) => options.onUnmatched(glob));
  const existing: Existing = new Map(entries.map((entry) => [entry.path, entry]));
  const { files, skipped } = toFiles(keys, prefix, selection, existing);
  // A mistyped prefix must not prune all files.
  if (files.size === 0 && !skipped.some(({ reason }) => reason === 'link') && options.allowEmpty !== true)
    throw new OperationError(
      'NOT_FOUND',
      `there are no ${skipped.length === 0 ? '' : 'selected '}keys with the prefix ${JSON.stringify(prefix)}; nothing was written`,
      'If that is intended, add --allow-empty.',
    );
  const selected = pathsOf(entries, ['file']);
  if (selected.length > 0 && options.force !== true)
    throw badUsage(`${root} is not empty: add --force to replace its files`);
  const others = options.prune === true ? selected.filter((path) => !files.has(path)) : [];
  const git = others.length === 0 ? undefined : new GitStates(root, entries, options.gitEnvironment);
  const spared = new Set(
    git && selection.findUnnamed(git.candidates(entries, keyPaths, selection), { isLiteral: true }),
  );
  const deletions = others.filter((path) => !spared.has(path));
  const emptied = options.prune === true ? findEmptied(entries, deletions, files) : [];
  const removed = new Set([...deletions, ...emptied]);
  checkUnobstructed(
    files,
    entries.filter(({ path }) => !removed.has(path)),
    options,
  );
  const writes = [...files].flatMap(([path, value]) => {
    const replaced = existing.get(path)?.kind === 'file' ? statSync(join(root, path)) : undefined;
    const isSame = replaced?.size === value.length && readFileSync(join(root, path)).equals(value);
    const isExposed = options.secretPaths.has(path) && ((replaced?.mode ?? 0) & OTHERS_MODE) !== 0;
    return isSame && !isExposed ? [] : { path, value, replaced };
  });
  return { keys: files.size, writes, deletions, emptied, skipped };
}

/** @throws OperationError BAD_USAGE if a selected key cannot be a path */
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
function checkUnobstructed(files: Files, staying: readonly DirectoryEntry[], { prune }: ExportOptions): void {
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

function badUsage(message: string): OperationError {
  return new OperationError('BAD_USAGE', message);
}
