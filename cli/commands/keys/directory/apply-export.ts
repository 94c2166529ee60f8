/** Makes the changes of an export. Whatever can be refused happens before the first of them. */

import { accessSync, constants, lstatSync, rmdirSync, rmSync, type Stats, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  type ExportPlan,
  type FileWrite,
  OTHERS_MODE,
} from '../../../../src/apps/directories/plan-export.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { tryOr } from '../../../../src/lib/base/try-or.ts';
import { systemCode } from '../../../../src/lib/files/disk-error.ts';
import { makeDirectory } from '../../../../src/lib/files/persist-file.ts';
import { allocateDraft } from '../../../../src/lib/files/unique-draft.ts';
import { move } from '../../../../src/lib/platform/files.ts';
import { trySyncDirectory } from '../../../../src/lib/platform/sync-directory.ts';
import { writeSteps } from '../../../connection/write-steps.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';

/** Number of files that are written at once. */
const WRITES_MAX = 16;
/** Mode of a new file, before the umask. */
const FILE_MODE = 0o666;

/** Asks the system whether it accepts each path, and lets this user change its directory. Throws otherwise. */
export function checkPaths(root: string, { writes, deletions, emptied }: ExportPlan): void {
  for (const { path } of writes) {
    try {
      lstatSync(join(root, path));
    } catch (error) {
      if (systemCode(error) === 'ENAMETOOLONG')
        throw badUsage(`the path ${JSON.stringify(path)} is too long for a file; nothing was written`);
    }
  }
  const paths = [...writes.map(({ path }) => path), ...deletions, ...emptied];
  for (const directory of new Set(paths.map((path) => dirname(join(root, path)))))
    accessSync(nearestDirectory(directory), constants.W_OK | constants.X_OK);
}

/**
 * Writes all new contents to temporary files first, so that a full disk or a refused owner leaves the old files.
 *
 * @param secretPaths - the files with decrypted secrets. Only the owner may read a new one, and other users never.
 */
export async function applyExport(
  root: string,
  { writes, deletions, emptied }: ExportPlan,
  secretPaths: ReadonlySet<string>,
): Promise<void> {
  makeDirectory(root);
  const drafts = writes.map((write) => {
    const target = join(root, write.path);
    // An import skips the draft that an interruption leaves, since its name begins with a dot. The next export deletes it.
    return { ...write, target, draft: allocateDraft(join(nearestDirectory(dirname(target)), 'export')) };
  });
  try {
    const { error } = await writeSteps(drafts, WRITES_MAX, (each) =>
      writeDraft(each.draft, each, { isSecret: secretPaths.has(each.path) }),
    );
    if (error !== undefined) throw error;
    // Deleting comes before renaming, since a file and a directory may change places, or two names differ only in case.
    for (const path of deletions) rmSync(join(root, path));
    for (const path of emptied) rmdirSync(join(root, path));
    for (const { draft, target } of drafts) {
      makeDirectory(dirname(target));
      await move(draft, target);
    }
  } catch (error) {
    for (const { draft } of drafts) tryOr(() => rmSync(draft), undefined);
    throw error;
  }
  const changed = [...drafts.map(({ target }) => target), ...deletions.map((path) => join(root, path))];
  for (const directory of new Set(changed.map((path) => dirname(path))))
    await trySyncDirectory(nearestDirectory(directory));
}

/** Returns this directory, or else the closest one above it that exists. */
function nearestDirectory(path: string): string {
  let directory = resolve(path);
  while (directory !== dirname(directory) && !tryOr(() => statSync(directory).isDirectory(), false))
    directory = dirname(directory);
  return directory;
}

async function writeDraft(
  draft: string,
  { path, value, replaced }: FileWrite,
  { isSecret }: { readonly isSecret: boolean },
): Promise<void> {
  const mode = isSecret ? (replaced?.mode ?? 0o600) & ~OTHERS_MODE : (replaced?.mode ?? FILE_MODE);
  await using file = await open(draft, 'wx', mode);
  // The owner comes first, so that no other group can read the contents.
  if (replaced !== undefined) await copyOwner(file, replaced, path);
  await file.writeFile(value);
  // The umask has narrowed the mode, and a new owner clears its set-ID bits. Some file systems have no modes.
  if (replaced !== undefined) await file.chmod(mode).catch(() => undefined);
  await file.sync();
}

async function copyOwner(file: FileHandle, { uid, gid }: Stats, path: string): Promise<void> {
  const own = await file.stat();
  if (own.uid === uid && own.gid === gid) return;
  await file.chown(uid, gid).catch((error: unknown) => {
    throw new CommandFailure(
      'BAD_USAGE',
      EXIT.badUsage,
      `${JSON.stringify(path)} cannot keep its owner ${uid} and group ${gid}: ${errorMessage(error)}; nothing was written`,
      'Run the export as that user or as root, or delete the file first.',
    );
  });
}
