import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { findProgram } from '../../src/lib/platform/programs.ts';

const run = promisify(execFile);

/** Runs a system command and returns its output. Throws if the command fails. */
export async function shell(program: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await run(program, [...args]);
  return stdout;
}

/** Directories of system executables, which are not always on a user's PATH. */
const SYSTEM_DIRECTORIES: readonly string[] = ['/usr/sbin', '/sbin', '/usr/bin', '/bin'];

/** Whether an executable is installed, on the PATH or in a system directory. */
export function hasProgram(name: string): boolean {
  return findProgram(name, SYSTEM_DIRECTORIES) !== undefined;
}

/** Whether this process runs as root. */
export function isRoot(): boolean {
  return process.getuid?.() === 0;
}
