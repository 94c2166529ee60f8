import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PLATFORM = new URL('install-platform.ts', import.meta.url).href;

/**
 * Runs a program in a child process on the virtual platform; see `world.ts`. The program gets the request as JSON in its
 * first argument, and prints its result as JSON.
 */
export async function runVirtually<Result>(
  program: URL,
  request: unknown,
  variables: Readonly<Record<string, string>> = {},
): Promise<Result> {
  const words = ['--import', PLATFORM, fileURLToPath(program), JSON.stringify(request)];
  const env = { ...process.env, ...variables };
  const running = promisify(execFile)(process.execPath, words, { env, maxBuffer: Infinity });
  running.child.stderr?.pipe(process.stderr);
  return JSON.parse((await running).stdout) as Result;
}
