import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  syncDirectory,
  syncDirectorySync,
  trySyncDirectory,
  trySyncDirectorySync,
} from '../../../src/lib/platform/sync-directory.ts';
import { imitatePlatform } from '../../support/imitate-platform.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test.runIf(process.platform === 'linux')(
  'only a strict sync fails on a file system that cannot sync directories',
  async () => {
    await expect(syncDirectory('/proc')).rejects.toThrow('EINVAL');
    expect(() => syncDirectorySync('/proc')).toThrow('EINVAL');
    await trySyncDirectory('/proc');
    trySyncDirectorySync('/proc');
  },
);

test('a tolerant sync reports other errors', async () => {
  const missing = join(temporaryDirectory(), 'missing');
  await expect(trySyncDirectory(missing)).rejects.toThrow('ENOENT');
  expect(() => trySyncDirectorySync(missing)).toThrow('ENOENT');
});

test.runIf(process.platform === 'linux')(
  'on Windows, a strict sync tolerates a refusal, as by a share',
  async () => {
    imitatePlatform('win32');
    await syncDirectory('/proc');
    syncDirectorySync('/proc');
    await expect(syncDirectory('/proc/missing')).rejects.toThrow('ENOENT');
  },
);
