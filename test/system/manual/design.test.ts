import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { mutantNames } from '../../stress/mutants/mutant.ts';
import { prose, ROOT } from './pages.ts';

const DESIGN = 'src/core/design/design.md';

test.each([DESIGN, 'src/core/design/design-decisions.md', 'src/core/design/test-evidence.md'])(
  'every file that %s names exists',
  (page) => {
    const paths = Array.from(prose(page).matchAll(/`((?:src|test)\/[^`]+)`/g), ([, path = '']) => path);
    expect(paths.length).toBeGreaterThan(0);
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  },
);

test('every mechanism on the design page names mutants that exist', () => {
  const named = prose(DESIGN)
    .split('\n\n')
    .filter((paragraph) => paragraph.startsWith('| Mechanism | File | Mutant |'))
    .flatMap((table) => table.split('\n').slice(2))
    .flatMap((row) => (row.split('|')[3] ?? '').replaceAll(/[` ]/g, '').split(','));
  const known = new Set(mutantNames(ROOT));
  expect(named).toContain('ack-before-disk');
  expect(named.filter((name) => !known.has(name))).toEqual([]);
});
