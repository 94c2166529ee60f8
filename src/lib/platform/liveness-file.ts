/**
 * Windows has neither signals nor a cheap way to read the start time of a process. Instead, each process of a local cluster
 * holds a liveness file open exclusively, which the kernel deletes at its exit. A second file beside it asks the
 * process to stop.
 */

import { constants, existsSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HAS_EXCLUSIVE_OPEN, openExclusively } from './files.ts';

export interface LivenessFile {
  readonly path: string;
  readonly descriptor: number;
}

/** Gives a child process the path of the liveness file that it has inherited as its standard input. */
export const LIVENESS_FILE_VARIABLE = 'KVORUM_LIFE_FILE';

/** A flag of libuv for which Node.js has no constant. */
const UV_FS_O_TEMPORARY = 0x40;
const POLL_INTERVAL_MS = 100;

/** Returns undefined on systems that need none. */
export function createLivenessFile(): LivenessFile | undefined {
  if (!HAS_EXCLUSIVE_OPEN) return undefined;
  const path = join(tmpdir(), `kvorum-${crypto.randomUUID()}.life`);
  return { path, descriptor: openExclusively(path, constants.O_EXCL | UV_FS_O_TEMPORARY) };
}

/** Imitates a signal. No process is ever paused, so SIGCONT does nothing. */
export function signalByLivenessFile(pid: number, path: string, name: NodeJS.Signals): boolean {
  if (name === 'SIGTERM') writeFileSync(`${path}.stop`, '');
  else if (name !== 'SIGCONT') process.kill(pid, name);
  return true;
}

/** Turns a request to stop into SIGTERM, if this process has inherited a liveness file. */
export function watchLivenessFile(): void {
  const path = process.env[LIVENESS_FILE_VARIABLE];
  if (path === undefined) return;
  delete process.env[LIVENESS_FILE_VARIABLE];
  setInterval(() => {
    if (!existsSync(`${path}.stop`)) return;
    rmSync(`${path}.stop`, { force: true });
    if (!process.emit('SIGTERM', 'SIGTERM')) process.kill(process.pid, 'SIGTERM');
  }, POLL_INTERVAL_MS).unref();
}
