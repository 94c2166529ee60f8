import { existsSync } from 'node:fs';
import { type FileHandle, lstat, open, readFile, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { present } from '../base/assert.ts';
import { StoreError } from '../base/errors.ts';
import { parseJsonFields } from '../base/parse-json.ts';
import { isOwnPath } from '../platform/files.ts';
import { trySyncDirectory } from '../platform/sync-directory.ts';
import { systemCode, unlessMissing } from './disk-error.ts';
import { ignoreInGit } from './git-ignore.ts';
import { persistFile, removeFileSync } from './persist-file.ts';

export interface NewFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

const READABLE_BY_OTHERS = 0o004;

/**
 * Creates a set of related files in one directory. They survive a power failure once the promise resolves. A journal
 * holds their texts meanwhile, so that a repeated call completes an interrupted one, with the keys of the first.
 * Before it writes anything, it makes git ignore the journal, and the files that only their owner may read.
 *
 * @param request - what the user has asked for; only a call with the same request continues a journal
 * @throws StoreError CONFIG_INVALID if one of them exists, since it may be the only copy of a key
 */
export async function writeNewFiles(files: readonly NewFile[], request: string): Promise<void> {
  const first = present(files[0], 'there is a file to write').path;
  const journal = join(dirname(first), journalName(first));
  const begun = existsSync(first) ? await readJournal(journal, request) : undefined;
  if (begun === undefined) {
    for (const { path } of files) if (await unlessMissing(lstat(path))) throw existsError(path);
    const secrets = files.filter(({ mode }) => (mode & READABLE_BY_OTHERS) === 0);
    ignoreInGit(dirname(first), [...secrets.map(({ path }) => basename(path)), journalName('*')]);
    await persistFile(journal, JSON.stringify({ request, texts: files.map(({ text }) => text) }));
  }
  const written: string[] = [];
  try {
    for (const [at, { path, mode, text: own }] of files.entries()) {
      const text = begun?.[at] ?? own;
      // Of two calls with different keys, the one that creates the first file wins.
      await using file = await openFile({ path, mode, text }, { mayExist: begun !== undefined || at > 0 });
      written.push(path);
      await file.writeFile(text);
      await file.sync();
    }
    await trySyncDirectory(dirname(first));
  } catch (error) {
    if (begun === undefined)
      for (const path of [...written.toReversed(), journal]) await rm(path, { force: true });
    throw error;
  }
  removeFileSync(journal);
}

/** Returns the name of the journal of a set of files, which contains their secrets. */
function journalName(firstPath: string): string {
  return `.${basename(firstPath)}.journal`;
}

async function readJournal(path: string, request: string): Promise<readonly string[] | undefined> {
  // In a shared directory, another user could plant a journal with a key that they know.
  if (!existsSync(path) || !isOwnPath(path)) return undefined;
  const journal = parseJsonFields(await readFile(path, 'utf8'));
  return journal?.['request'] === request ? (journal['texts'] as readonly string[]) : undefined;
}

/** Creates a file. With `mayExist`, it also opens this user's file if that holds only the start of the text. */
async function openFile(
  { path, mode, text }: NewFile,
  { mayExist }: { readonly mayExist: boolean },
): Promise<FileHandle> {
  try {
    return await open(path, 'wx', mode);
  } catch (error) {
    if (systemCode(error) !== 'EEXIST') throw error;
    if (mayExist && isOwnPath(path) && text.startsWith(await readFile(path, 'utf8'))) return open(path, 'r+');
    throw existsError(path);
  }
}

function existsError(path: string): StoreError {
  return new StoreError('CONFIG_INVALID', `${path} already exists, and is never overwritten`, {
    advice: 'Choose another name, or move the file away first.',
  });
}
