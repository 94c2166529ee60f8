import { expect, test } from 'vitest';
import { isUnlinked } from '../../../src/lib/files/is-unlinked.ts';

test('an open file counts as deleted if it has no link, or if its file system no longer finds it', () => {
  expect([0, 1].map((nlink) => isUnlinked({ nlink }))).toEqual([true, false]);
  const codes = ['ENOENT', 'ESTALE', 'EIO', 'EMFILE'];
  expect(codes.filter((code) => isUnlinked({ error: Object.assign(new Error(code), { code }) }))).toEqual([
    'ENOENT',
    'ESTALE',
  ]);
});
