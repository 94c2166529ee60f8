/**
 * Finds npm among the ancestors of this process, as after `npx kvorum node` or `npm start`.
 *
 * npm runs a command in a shell, and forwards signals only to that shell. Most shells then exit without signalling the
 * command. So the command must detect that npm or the shell has exited, which is possible only on Linux.
 */

import { readFileSync, readlinkSync } from 'node:fs';
import { tryOr } from '../base/try-or.ts';
import { readStatFields } from '../platform/process-identity.ts';

/** Matches the start of npm's command line. npm sets its process title to its name and its command. */
const NPM = /^npm(?: |$)/;
const QUOTED = /'[^']*'|"(?:\\.|[^"\\])*"/g;

/**
 * Returns the ancestors that wait for this process, from its parent up to npm. Empty if npm did not start this process,
 * or if the process is meant to outlive npm: it has its own session, or its shell put it in the background.
 */
export function npmAncestors(): readonly number[] {
  if (process.env['npm_lifecycle_event'] === undefined) return [];
  const above: number[] = [];
  let count = 0;
  let isBackground = false;
  for (let pid = process.ppid; pid > 0; pid = parentOf(pid)) {
    const [program = '', option, script = ''] = argumentsOf(pid);
    const isNpm = NPM.test(program);
    if (!isNpm && (option !== '-c' || !NPM.test(argumentsOf(parentOf(pid))[0] ?? ''))) break;
    isBackground ||= !isNpm && hasBackground(script);
    above.push(pid);
    if (isNpm) count = above.length;
  }
  // A shell gives its background commands no standard input, so both conditions must hold.
  return hasOwnSession() || (isBackground && hasNoStdin()) ? [] : above.slice(0, count);
}

/** Whether the processes returned by `npmAncestors` are still running. */
export function areAncestorsAlive(above: readonly number[]): boolean {
  let pid = process.ppid;
  for (const [position, each] of above.entries()) {
    if (each !== pid) return false;
    if (position < above.length - 1) pid = parentOf(pid);
  }
  return true;
}

/** Whether a shell script runs a command in the background, with a single `&` after it. */
export function hasBackground(script: string): boolean {
  return /(?<![&<>|\\])&(?![&>])/.test(script.replaceAll(QUOTED, ''));
}

function hasOwnSession(): boolean {
  return readStatFields(process.pid)?.[3] === String(process.pid);
}

function hasNoStdin(): boolean {
  return tryOr(() => readlinkSync('/proc/self/fd/0') === '/dev/null', true);
}

function parentOf(pid: number): number {
  return Number(readStatFields(pid)?.[1] ?? 0);
}

/** Returns the command line of a process. Empty if it has exited, or if the system has no /proc. */
function argumentsOf(pid: number): readonly string[] {
  return tryOr(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0'), []);
}
