/** Finds, starts and terminates other programs. */

import { type ChildProcess, spawn, type SpawnOptions, spawnSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import type { Socket } from 'node:net';
import { basename, delimiter, extname, join, resolve } from 'node:path';
import { OperationError } from '../base/operation-error.ts';

/** Exit status of a process, or else the signal that terminated it. */
export type Exit = [status: number | null, signal: NodeJS.Signals | null];

const WINDOWS_EXTENSIONS = ['.com', '.exe', '.bat', '.cmd'];
const CRASH_SIGNALS: readonly unknown[] = ['SIGABRT', 'SIGSEGV', 'SIGBUS', 'SIGILL', 'SIGFPE'];
/** Their exception codes on Windows: fail-fast (abort), access violation, illegal instruction and division by zero. */
const CRASH_STATUSES = [0xc000_0409, 0xc000_0005, 0xc000_001d, 0xc000_0094];
/** Exit statuses of a process that Ctrl-C or `taskkill` has terminated on Windows. */
const CONTROL_C_STATUS = 0xc000_013a;
const TASKKILL_STATUS = 1;

/** The signal in whose place `taskkill` has terminated a child. */
const imitatedSignals = new WeakMap<ChildProcess, NodeJS.Signals>();

/**
 * Returns the path of an executable, searching the PATH; undefined if there is none.
 *
 * @param moreDirectories - directories to search after those in the PATH
 */
export function findProgram(name: string, moreDirectories: readonly string[] = []): string | undefined {
  const { PATH = '/usr/bin:/bin' } = process.env;
  const directories = [...PATH.split(delimiter), ...moreDirectories];
  const paths = basename(name) === name ? directories.map((directory) => join(directory, name)) : [name];
  const isComplete = process.platform !== 'win32' || WINDOWS_EXTENSIONS.includes(extname(name).toLowerCase());
  const extensions = isComplete ? [''] : WINDOWS_EXTENSIONS;
  return paths.flatMap((path) => extensions.map((extension) => path + extension)).find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Like `spawn`. On Windows it also runs batch files, such as `npm`, and never detaches the child, so that the system
 * terminates it with this process.
 *
 * @throws OperationError BAD_USAGE if a batch file cannot receive an argument unchanged
 */
export function startProgram(command: readonly string[], options: SpawnOptions): ChildProcess {
  const [name = '', ...args] = command;
  if (process.platform !== 'win32') return spawn(name, args, options);
  const attached = { ...options, detached: false };
  const line = options.shell === true ? undefined : batchLineOf(command, options.cwd?.toString());
  if (line === undefined) return spawn(name, args, attached);
  const verbatim = { ...attached, windowsVerbatimArguments: true };
  return spawn(systemProgram('cmd.exe'), ['/d', '/v:off', '/s', '/c', `"${line}"`], verbatim);
}

/** Throws what `startProgram` would, for a command that runs later. */
export function checkArguments(command: readonly string[]): void {
  if (process.platform === 'win32') batchLineOf(command);
}

/** Returns the command line for `cmd.exe`; undefined if the program is no batch file. */
function batchLineOf([name = '', ...args]: readonly string[], directory = '.'): string | undefined {
  const path = findProgram(basename(name) === name ? name : resolve(directory, name), [directory]);
  if (path === undefined || !/\.(?:bat|cmd)$/i.test(path)) return undefined;
  const words = [resolve(path), ...args];
  // A batch file parses its arguments a second time, so no escape is safe for these characters.
  if (words.some((word) => /["%\r\n]/.test(word))) {
    const message = `${path} is a batch file, whose command line cannot contain ", % or a line break`;
    throw new OperationError('BAD_USAGE', message, 'Run the program directly, as in `node script.js`.');
  }
  return words
    .map((word) => (/^[\w.:/@+-]+$/.test(word) ? word : `"${word.replace(/\\+$/, '$&$&')}"`))
    .join(' ');
}

/**
 * Signals a child, or the process group that a `detached` child leads. Returns whether any process exists. On Windows,
 * every signal but 0 terminates the child and its descendants at once.
 */
export function signalProgram(
  child: ChildProcess,
  signal: NodeJS.Signals | 0,
  { isGroup }: { readonly isGroup: boolean },
): boolean {
  if (child.pid === undefined) return false;
  if (process.platform === 'win32') return terminateTree(child, signal);
  try {
    return isGroup ? process.kill(-child.pid, signal) : child.kill(signal);
  } catch {
    return false; // all processes of the group have exited
  }
}

function terminateTree(child: ChildProcess, signal: NodeJS.Signals | 0): boolean {
  // Until Node.js has reported the exit, its handle keeps the pid from being reused.
  if (child.exitCode !== null || child.signalCode !== null) return false;
  if (signal === 0) return true;
  imitatedSignals.set(child, signal);
  const args = ['/f', '/t', '/pid', String(child.pid)];
  spawnSync(systemProgram('taskkill.exe'), args, { stdio: 'ignore', windowsHide: true });
  // If `taskkill` has failed, at least the child itself must not continue.
  child.kill(signal);
  return true;
}

function systemProgram(name: string): string {
  return join(process.env['SystemRoot'] ?? String.raw`C:\Windows`, 'System32', name);
}

/** Returns how a child has exited, in the terms of POSIX. */
export function exitOf(child: ChildProcess): Exit {
  if (child.exitCode === CONTROL_C_STATUS) return [null, 'SIGINT'];
  const imitated = child.exitCode === TASKKILL_STATUS ? imitatedSignals.get(child) : undefined;
  return imitated === undefined ? [child.exitCode, child.signalCode] : [null, imitated];
}

/** Names the failure in native code that has terminated a process; undefined if there was none. */
export function crashOf([status, signal]: Exit): string | undefined {
  if (status === null) return CRASH_SIGNALS.includes(signal) ? String(signal) : undefined;
  return CRASH_STATUSES.includes(status) ? `0x${status.toString(16)}` : undefined;
}

/**
 * Runs a shell script if this process is killed and cannot clean up itself. A watcher shell waits for EOF on a pipe that
 * the OS closes when this process dies. Returns a function that stops the shell. Does nothing on Windows.
 */
export function runIfKilled(script: string, values: readonly (string | number)[]): () => void {
  if (process.platform === 'win32') return () => undefined;
  const shell = spawn('/bin/sh', ['-c', `read -r _; ${script}`, 'sh', ...values.map(String)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    cwd: '/',
    // Signals from the terminal must not reach the shell.
    detached: true,
  });
  // If the watcher shell cannot start, the program runs without it. If too many files are open, `shell.stdin` is
  // missing too.
  shell.on('error', () => undefined);
  shell.unref();
  const input = shell.stdin as Socket | null;
  input?.on('error', () => undefined).unref();
  return () => void shell.kill('SIGKILL');
}
