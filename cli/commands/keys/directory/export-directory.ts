import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { KeyValue } from '../../../../src/client/kv/key-value.ts';
import { readKeySnapshot } from '../../../../src/client/mvcc/replace-keys.ts';
import { unlessMissing } from '../../../../src/lib/files/disk-error.ts';
import { makeDirectory, persistFileBy } from '../../../../src/lib/files/persist-file.ts';
import { ALLOWS_BACKSLASH_IN_NAMES } from '../../../../src/lib/platform/files.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { writeSteps } from '../../../connection/write-steps.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { noteWarning, printDone } from '../../../output/output.ts';
import { type DirectoryFlags, isHidden, listDirectory, readDirectoryPrefix } from './directory-files.ts';

interface ExportDirectoryFlags extends DataFlags, DirectoryFlags {
  readonly force?: boolean;
}

/** Contents by relative path. */
type Files = ReadonlyMap<string, Uint8Array>;

/** Maximum size in bytes of a file's name on common file systems. */
const NAME_BYTES_MAX = 255;
/** Number of files that are written at once. */
const WRITES_MAX = 16;
/** Mode of a new file, before the umask. */
const FILE_MODE = 0o666;

/** Writes the keys of one revision as files. It checks all keys and paths before it changes the directory. */
export async function exportDirectory(
  { client, call }: CliContext,
  directory: string,
  flags: ExportDirectoryFlags,
): Promise<void> {
  const prefix = readDirectoryPrefix(flags);
  const { entries, revision } = await readKeySnapshot(client.kv, { prefix }, call);
  const files = toFiles([...entries.values()], prefix);
  const existing = existsSync(directory)
    ? listDirectory(directory)
    : { files: [], directories: [], hidden: [] };
  if (existing.files.length > 0 && flags.force !== true)
    throw badUsage(`${directory} is not empty: add --force to replace its files`);
  checkHiddenFilesStay(files, existing.hidden);
  const others = existing.files.filter((path) => !files.has(path));
  if (flags.prune !== true) checkUnobstructed(files, others, existing.directories);
  const pruned = flags.prune === true ? others : [];
  for (const path of pruned) rmSync(join(directory, path));
  if (flags.prune === true) removeEmptyDirectories(directory, existing.directories, files);
  const { error } = await writeSteps([...files], WRITES_MAX, ([path, value]) =>
    writeIfChanged(join(directory, path), value),
  );
  if (error !== undefined) throw error;
  const hidden = entries.size - files.size;
  if (hidden > 0) noteWarning(`skipped ${plural(hidden, 'key')} with a name that begins with a dot`);
  const deleted = pruned.length === 0 ? '' : `, ${plural(pruned.length, 'file')} deleted`;
  printDone(
    flags,
    { directory, keys: files.size, pruned: pruned.length, revision },
    `${plural(files.size, 'key')} written to ${directory}${deleted}`,
  );
}

/** @throws CommandFailure if there is no key, or a key cannot be a path */
function toFiles(entries: readonly KeyValue[], prefix: string): Files {
  const visible = entries.filter(({ key }) => !isHidden(key.slice(prefix.length)));
  // A mistyped prefix must not prune all files.
  if (visible.length === 0)
    throw notFound(`there are no keys with the prefix ${JSON.stringify(prefix)}; nothing was written`);
  const files = new Map(visible.map(({ key, value }) => [key.slice(prefix.length), value]));
  for (const { key, keyBytes } of visible) {
    const path = key.slice(prefix.length);
    const isValid =
      isUtf8(keyBytes) &&
      path.split('/').every(isFileName) &&
      !parentsOf(path).some((each) => files.has(each));
    if (!isValid)
      throw badUsage(`the key ${JSON.stringify(key)} cannot be the path of a file; nothing was written`);
  }
  return files;
}

function isFileName(name: string): boolean {
  if (name.includes('\\') && !ALLOWS_BACKSLASH_IN_NAMES) return false;
  return /^\P{Cc}+$/u.test(name) && Buffer.byteLength(name) <= NAME_BYTES_MAX;
}

function parentsOf(path: string): readonly string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** Refuses a key in place of a directory that `--prune` cannot remove, because it never deletes a hidden file. */
function checkHiddenFilesStay(files: Files, hidden: readonly string[]): void {
  for (const path of hidden) {
    const parent = parentsOf(path).find((each) => files.has(each));
    if (parent !== undefined)
      throw badUsage(
        `${JSON.stringify(parent)} must become a file, but contains the hidden ${JSON.stringify(path)}: move or delete that; nothing was written`,
      );
  }
}

/** Refuses a file where the keys need a directory, and the reverse. */
function checkUnobstructed(
  files: Files,
  otherFiles: readonly string[],
  directories: readonly string[],
): void {
  const needed = new Set([...files.keys()].flatMap(parentsOf));
  const obstacle = otherFiles.find((path) => needed.has(path)) ?? directories.find((path) => files.has(path));
  if (obstacle !== undefined)
    throw badUsage(
      `${JSON.stringify(obstacle)} must change between file and directory: add --prune; nothing was written`,
    );
}

/** @param directories - parents before their children */
function removeEmptyDirectories(root: string, directories: readonly string[], files: Files): void {
  const needed = new Set([...files.keys()].flatMap(parentsOf));
  for (const path of directories.toReversed())
    if (!needed.has(path) && readdirSync(join(root, path)).length === 0) rmdirSync(join(root, path));
}

/** A replaced file keeps its mode, so that a script stays executable and a secret stays private. */
async function writeIfChanged(path: string, value: Uint8Array): Promise<void> {
  const found = await unlessMissing(stat(path));
  if (found?.size === value.length && (await readFile(path)).equals(value)) return;
  if (found === undefined) makeDirectory(dirname(path));
  // An import ignores the temporary file that an interruption leaves, since its name begins with a dot.
  const draft = join(dirname(path), `.${randomUUID()}.draft`);
  await persistFileBy(
    path,
    async (file) => {
      // The umask has narrowed the mode, and some file systems have no modes.
      if (found !== undefined) await file.chmod(found.mode).catch(() => undefined);
      await file.writeFile(value);
    },
    { draft, mode: found?.mode ?? FILE_MODE },
  );
}
