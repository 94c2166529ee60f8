import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { acquireDirectoryLock, LOCK_DIRECTORY } from '../../../src/node/storage/directory-lock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { lockHolder } from './lock-holder.ts';

test('only one process can hold the lock, and another can acquire it after its release', async () => {
  const directory = temporaryDirectory();
  const lock = await acquireDirectoryLock(directory);
  await expect(acquireDirectoryLock(directory)).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
  await lock.release();
  const next = await acquireDirectoryLock(directory);
  await expect(acquireDirectoryLock(directory)).rejects.toThrow(`process ${process.pid}`);
  await next.release();
});

test('if many processes try concurrently, exactly one acquires the lock', async () => {
  const directory = temporaryDirectory();
  for (let round = 0; round < 5; round++) {
    const attempts = await Promise.allSettled(
      Array.from({ length: 4 }, () => acquireDirectoryLock(directory)),
    );
    const holders = attempts.flatMap((attempt) => (attempt.status === 'fulfilled' ? [attempt.value] : []));
    expect(holders).toHaveLength(1);
    await holders[0]?.release();
  }
});

test('a process holds the lock until it is killed, whatever others try', async () => {
  const directory = temporaryDirectory();
  await using holder = await lockHolder('lock', directory);
  for (let attempt = 0; attempt < 3; attempt++) {
    await expect(acquireDirectoryLock(directory)).rejects.toThrow(`process ${holder.pid}`);
  }
  await holder.kill();
  await (await acquireDirectoryLock(directory)).release();
});

test('the lock outlasts a copy of the directory by the process that holds it', async () => {
  const directory = temporaryDirectory();
  const lock = await acquireDirectoryLock(directory);
  await cp(directory, temporaryDirectory(), { recursive: true });
  await expect(lockHolder('attempt', directory)).rejects.toThrow('the holder ended');
  await lock.release();
  await (await lockHolder('attempt', directory)).kill();
});

test('corrupt lock files do not block the directory', async () => {
  const directory = temporaryDirectory();
  await (await acquireDirectoryLock(directory)).release();
  await writeFile(join(directory, LOCK_DIRECTORY, 'CURRENT'), 'damaged');
  await (await acquireDirectoryLock(directory)).release();
});
