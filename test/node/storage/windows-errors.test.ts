import { expect, test } from 'vitest';
import { diskError } from '../../../src/lib/files/disk-error.ts';
import { hasExternalCause, isCorruption } from '../../../src/node/storage/state/state-errors.ts';

test.each([
  ['There is not enough space on the disk.', 'DISK_FULL', true],
  ['Access is denied.', 'DISK_FAILED', true],
  ['Zugriff verweigert', 'DISK_FAILED', false],
])("LevelDB's error on Windows %j is %s, and never corruption", (text, code, isKnown) => {
  const error = Object.assign(new Error(`IO error: C:\\data/000005.ldb: ${text}\r\n`), {
    code: 'LEVEL_IO_ERROR',
  });
  expect(diskError(error, 'opening').code).toBe(code);
  expect(hasExternalCause(error)).toBe(isKnown);
  expect(isCorruption(error)).toBe(false);
});
