import { execFileSync } from 'node:child_process';
import { until } from '../support/until.ts';
import type { Running } from './run-cli.ts';

/**
 * Kills a command that runs a user's program, once it has the watcher shell that then stops the program. That shell
 * starts after the program, so on a busy host the program's first output can precede it. Windows needs none.
 */
export async function killParent({ process: parent }: Running): Promise<void> {
  if (process.platform !== 'win32') await until('the watcher shell', () => hasWatcher(parent.pid));
  parent.kill('SIGKILL');
}

function hasWatcher(pid: number | undefined): boolean {
  const processes = execFileSync('ps', ['-A', '-ww', '-o', 'ppid=', '-o', 'args='], { encoding: 'utf8' });
  return new RegExp(`^ *${pid} .*kill -s TERM`, 'm').test(processes);
}
