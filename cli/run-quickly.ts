import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readRelease } from '../src/lib/process/release.ts';
import { loadCompiled } from './load-compiled.ts';
import type * as Quick from './quick.ts';

/** The commands in the fast-loading bundle `cli/quick.ts`: the key-value commands and their aliases. */
export const QUICK_COMMANDS: readonly string[] =
  'get put delete add touch ttl txn watch log history lease export import set incr del rm remove ls'.split(
    ' ',
  );

/** Fast path: runs a key-value command or a node from one file with a compile cache. Returns false for any other command. */
export function runQuickly(program: string): boolean {
  const [, , word = '', ...others] = process.argv;
  if (others.length === 0 && (word === '--version' || word === '-V')) return printVersion();
  // The build creates this file, so it does not exist when running from source.
  const quick = join(dirname(program), word === 'node' ? 'quick-node.cjs' : 'quick.cjs');
  // Those files lack the help pages and the tables of encodings.
  const needsMore = others.some((each) => /^(?:--help$|-h$|--encoding)/.test(each));
  const isBundled = word === 'node' || QUICK_COMMANDS.includes(word);
  if (!isBundled || needsMore || !existsSync(quick)) return false;
  const { runProgram } = loadCompiled(quick) as typeof Quick;
  process.once('exit', setUnsettledExitCode);
  void runProgram().then(() => process.off('exit', setUnsettledExitCode));
  return true;
}

/** Returns false if stdout is not writable, so that the whole CLI runs and reports that. */
function printVersion(): boolean {
  try {
    writeFileSync(1, `${readRelease()}\n`);
    return true;
  } catch {
    return false;
  }
}

/** Sets exit code 13, which Node uses when the event loop ends while a top-level await is still pending. */
function setUnsettledExitCode(): void {
  process.exitCode ??= 13;
}
