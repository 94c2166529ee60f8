import { statfsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { freeSpaceReader } from '../../../src/node/disk/free-space.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const VIRTIOFS = { bavail: 10, bsize: 1_048_576, files: 0, ffree: 0 };

test('free blocks count by their own size, not by the transfer size', async () => {
  const directory = temporaryDirectory();
  const reported = freeSpaceReader(() => Promise.resolve({ ...VIRTIOFS, frsize: 4_096 }));
  expect(await reported(directory)).toEqual({ bytes: 40_960, files: Infinity });
  const withoutFragmentSize = freeSpaceReader(() => Promise.resolve(VIRTIOFS));
  const blockBytes = process.platform === 'linux' ? statfsSync(directory).bsize : VIRTIOFS.bsize;
  expect((await withoutFragmentSize(directory)).bytes).toBe(10 * blockBytes);
});
