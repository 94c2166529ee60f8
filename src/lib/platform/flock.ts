import { closeSync, constants, openSync } from 'node:fs';
import { systemCode } from '../files/disk-error.ts';

/** A flag of macOS for which Node.js has no constant. */
const O_EXLOCK = 0x20;

/**
 * Locks a directory with flock(2), and returns the descriptor that holds the lock, or `held` if another has it. Unlike
 * an fcntl lock, it outlasts the closing of other descriptors. Returns undefined where it is unavailable: on Windows,
 * on a network file system, or without the program `flock`.
 */
export async function flock(directory: string): Promise<number | 'held' | undefined> {
  if (process.platform === 'darwin') return openLocked(directory);
  if (process.platform !== 'linux') return undefined;
  const { spawnSync } = await import('node:child_process');
  const descriptor = openSync(directory, 'r');
  // Node.js has no flock. The lock belongs to the open file, which the program shares, so it outlasts the program.
  const { status, stderr } = spawnSync('flock', ['-n', '0'], { stdio: [descriptor, 'ignore', 'pipe'] });
  if (status === 0) return descriptor;
  closeSync(descriptor);
  return status === 1 && stderr.length === 0 ? 'held' : undefined;
}

function openLocked(directory: string): number | 'held' | undefined {
  try {
    return openSync(directory, constants.O_RDONLY | constants.O_NONBLOCK | O_EXLOCK);
  } catch (error) {
    return systemCode(error) === 'EAGAIN' ? 'held' : undefined;
  }
}
