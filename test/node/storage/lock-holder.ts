import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/** A process that holds a lock until it is killed. */
export interface LockHolder extends AsyncDisposable {
  readonly pid: number;
  kill(): Promise<void>;
}

const PROGRAMS = {
  /** Locks the directory as this release does. */
  lock: `
    const { acquireDirectoryLock } = await import('./src/node/storage/directory-lock.ts');
    await acquireDirectoryLock(directory);`,
  /** The same, but exits quietly if the directory is locked. */
  attempt: `
    const { acquireDirectoryLock } = await import('./src/node/storage/directory-lock.ts');
    await acquireDirectoryLock(directory).catch(({ code }) => code === 'DIRECTORY_LOCKED' && process.exit());`,
  /** Opens a database, as a node of any release does with its state. */
  database: `
    const { Level } = await import('level');
    await new Level(directory).open();`,
};

/**
 * Starts a process that locks a directory, and waits until it has the lock.
 *
 * @param before - command that runs the process, such as `unshare` with its flags
 */
export async function lockHolder(
  kind: keyof typeof PROGRAMS,
  directory: string,
  before: readonly string[] = [],
): Promise<LockHolder> {
  const program = `const directory = process.argv[1];${PROGRAMS[kind]}
    console.log(process.pid);
    setInterval(() => undefined, 1000);`;
  const [command, ...args] = [...before, process.execPath, '--input-type=module', '-e', program, directory];
  const child = spawn(command, args, {
    cwd: fileURLToPath(new URL('../../../', import.meta.url)),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exit = once(child, 'exit');
  const ended = exit.then(() => {
    throw new Error('the holder ended before it had the lock');
  });
  const [line] = (await Promise.race([once(child.stdout, 'data'), ended])) as [Buffer];
  ended.catch(() => undefined);
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exit;
  };
  return { pid: Number(line.toString()), kill, [Symbol.asyncDispose]: kill };
}
