import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

/** This module runs from its source under vitest, and otherwise from `dist`. */
const ROOT = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../../..' : '../../../..', import.meta.url),
);

/**
 * Runs a program in a child process on the virtual platform; see `world.ts`. The program gets the request as JSON in its
 * first argument, and prints its result as JSON.
 *
 * @param program - path below `dist/test`
 * @param root - the directory with that `dist`, such as a copy with a mutant
 */
export async function runVirtually<Result>(
  program: string,
  request: unknown,
  root: string = ROOT,
): Promise<Result> {
  const platform = pathToFileURL(join(root, 'dist/test/support/virtual/install-platform.js')).href;
  const words = ['--import', platform, join(root, 'dist/test', program), JSON.stringify(request)];
  const running = promisify(execFile)(process.execPath, words, { maxBuffer: Infinity });
  running.child.stderr?.pipe(process.stderr);
  return JSON.parse((await running).stdout) as Result;
}
