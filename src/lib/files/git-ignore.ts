/** Keeps the secrets and data that Kvorum creates out of git, as `git add .` would otherwise stage them. */

import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryOr } from '../base/try-or.ts';
import { systemCode } from './disk-error.ts';
import { makeDirectory } from './persist-file.ts';

/** Name of the file that lists what git ignores in a directory. */
export const GIT_IGNORE = '.gitignore';

const HEADING = '# Created by Kvorum. These files contain secrets or data.\n';

/**
 * Creates a directory that only Kvorum writes to, and makes git ignore all of it. A directory that has files already may
 * be a user's project, and stays as it is.
 */
export function makeDataDirectory(path: string, mode?: number): void {
  makeDirectory(path, mode);
  if (readdirSync(path).some((name) => name !== 'lost+found')) return;
  const file = join(path, GIT_IGNORE);
  try {
    writeFileSync(file, `${HEADING}*\n`, { flag: 'wx', mode: 0o600, flush: true });
  } catch (error) {
    // The caller's own writes report a full or read-only disk. An incomplete file would prevent the next attempt.
    if (systemCode(error) !== 'EEXIST') tryOr(() => rmSync(file, { force: true }), undefined);
  }
}

/** Like `makeDataDirectory`, for the directory of a file. One that exists is the user's, even if it is empty. */
export function makeDataDirectoryFor(file: string, mode?: number): void {
  if (!existsSync(dirname(file))) makeDataDirectory(dirname(file), mode);
}

/** Makes git ignore these files of a directory. The lines of an existing `.gitignore` stay. */
export function ignoreInGit(directory: string, names: readonly string[]): void {
  const file = join(directory, GIT_IGNORE);
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const lines = text.split(/\r?\n/);
  const missing = names.map((name) => `/${name}`).filter((line) => !lines.includes(line));
  if (missing.length === 0) return;
  appendFileSync(file, `${text === '' ? '' : '\n'}${HEADING}${missing.join('\n')}\n`, { flush: true });
}
