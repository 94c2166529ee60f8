import { expect, test } from 'vitest';
import { crashOf } from '../../../src/lib/platform/programs.ts';

test('only an exception code of Windows is a crash, and no status with which Node.js exits itself', () => {
  expect(crashOf([0xc000_0005, null])).toBe('0xc0000005');
  for (let status = 0; status < 256; status++) expect(crashOf([status, null])).toBeUndefined();
});
