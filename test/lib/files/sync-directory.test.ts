import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  syncDirectory,
  syncDirectorySync,
  trySyncDirectory,
  trySyncDirectorySync,
} from '../../../src/lib/files/sync-directory.ts';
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
