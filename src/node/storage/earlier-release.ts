/** Locks a data directory against the first build of 0.1.0 (commit 29fe4d5), which is "the earlier release" here. */

import { rmSync } from 'node:fs';
import { mkdir, readdir, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StoreError } from '../../lib/base/errors.ts';
import { unlessMissing } from '../../lib/files/disk-error.ts';
import { lockDirectory } from '../../lib/files/lock-directory.ts';
import { identify } from '../../lib/platform/process-identity.ts';
import { poll, sleep } from '../../lib/process/retry.ts';

/**
 * Matches the name of a claim: a lock file of the earlier release. The file is empty, and its name identifies a process
 * by id, start time and a random token. Claims are the only locks that the earlier release checks.
 */
const CLAIM = /^lock-(\d+)-([0-9a-z.]+)-[0-9a-f]{16}$/;
/**
 * Name of the lock file (claim) that tells the earlier release that this release uses the directory. The name refers to
 * process 1, without a start time. Process 1 exists in every container, so the earlier release respects the file
 * wherever it runs.
 */
const OWN_CLAIM = 'lock-1-unknown-6b766f72756d0002';
/** Temporary directory that `isLocked` uses to test whether another database is locked. */
const TRIAL_DIRECTORY = 'lock-trial';
const ATTEMPTS_MAX = 5;
const RETRY_DELAY_MS = 50;
/** Time in ms that a node of the earlier release needs between creating its lock file and locking its state database. */
const STARTING_MS = 1_000;

/**
 * Ensures that no node of the earlier release uses a directory, and creates a lock file (claim) that keeps such nodes
 * out. This process must already hold the directory's lock.
 *
 * @returns a function that removes the lock file
 * @throws StoreError DIRECTORY_LOCKED (names the process); or the file system's error
 */
export async function excludeEarlierRelease(directory: string): Promise<() => void> {
  const claim = join(directory, OWN_CLAIM);
  const removeClaim = (): void => removeQuietly(claim);
  try {
    await requireNoOther(directory, claim);
  } catch (error) {
    removeClaim();
    throw error;
  }
  // Remove the lock file on a crash too: the operator may then downgrade, and the earlier release must be able to start.
  process.on('exit', removeClaim);
  return () => {
    process.off('exit', removeClaim);
    removeClaim();
  };
}

/**
 * Removes the lock file, ignoring errors: a failed disk must not change how the process exits. Only the earlier release
 * reads the file.
 */
function removeQuietly(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // A leftover file is harmless: the next node in this directory creates the same lock file, and removes it.
  }
}

/**
 * Throws if a node of the earlier release uses the directory. Creates this node's lock file (`claim`) before checking
 * for others, so that if two nodes start at once, at least one backs off.
 */
async function requireNoOther(directory: string, claim: string): Promise<void> {
  await poll({ delayMs: () => RETRY_DELAY_MS * Math.random() }, async (attempt) => {
    await writeFile(claim, '', { mode: 0o600 });
    const others = (await readdir(directory)).filter((name) => name !== OWN_CLAIM && CLAIM.test(name));
    if (others.length === 0) return true;
    const rival = await findRival(directory, others);
    if (rival === undefined) {
      for (const name of others) await rm(join(directory, name), { force: true });
      return true;
    }
    if (attempt === ATTEMPTS_MAX) {
      throw new StoreError('DIRECTORY_LOCKED', `${directory} is used by ${rival}`);
    }
    // Remove this node's lock file and retry, since the other node may be backing off as well.
    await rm(claim, { force: true });
    return undefined;
  });
}

/**
 * Returns the name of a running process that owns one of these lock files (claims); undefined if all are stale. A
 * process id that is not visible, or now belongs to another process, does not prove staleness: the file may be from
 * another container. In that case the kernel lock on the state database decides.
 */
async function findRival(directory: string, claims: readonly string[]): Promise<string | undefined> {
  for (const name of claims) {
    const [, pid = '', started] = CLAIM.exec(name) ?? [];
    if ((await startOf(pid)) === started) return `process ${pid}`;
  }
  for (let waitedMs = 0; waitedMs <= STARTING_MS; waitedMs += RETRY_DELAY_MS) {
    if (await isStateLocked(directory)) return 'a process of an older release, possibly in another container';
    await sleep(RETRY_DELAY_MS);
  }
  return undefined;
}

/** Returns the host's boot id and the clock tick at which a process started; undefined if it has exited or is hidden. */
async function startOf(pid: string): Promise<string | undefined> {
  const boot = await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => undefined);
  if (boot === undefined) return undefined;
  const identity = identify(Number(pid));
  return identity && `${boot.trim().replaceAll('-', '')}.${identity.startedAt}`;
}

/** Whether another process has a state database open. This process has none yet: it has only just locked the directory. */
async function isStateLocked(directory: string): Promise<boolean> {
  const state = join(await realpath(directory), 'state');
  for (const name of (await unlessMissing(readdir(state))) ?? []) {
    if (/^state-\d+$/.test(name) && (await isLocked(directory, join(state, name, 'LOCK')))) return true;
  }
  return false;
}

/** Tests a database's lock without opening the database, which would change its files. */
async function isLocked(directory: string, lockFile: string): Promise<boolean> {
  const trial = join(await realpath(directory), TRIAL_DIRECTORY);
  await rm(trial, { recursive: true, force: true });
  await mkdir(trial, { mode: 0o700 });
  await symlink(lockFile, join(trial, 'LOCK'));
  const lock = await lockDirectory(trial);
  await lock?.release();
  await rm(trial, { recursive: true, force: true });
  return lock === undefined;
}
