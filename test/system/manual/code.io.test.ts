/** Compiles the manual's TypeScript as a reader would: against the package, with a strict compiler. */

import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { codeBlocks, FRAMEWORKS, PAGES } from './pages.ts';
import { compile, createProject, writeBlock } from './project.ts';

const directory = temporaryDirectory();

test('the TypeScript of every page compiles in a strict project', () => {
  createProject(directory);
  const blocks = PAGES.flatMap(codeBlocks).filter(
    ({ language, page }) => language === 'ts' && page !== FRAMEWORKS,
  );
  expect(blocks.length).toBeGreaterThan(0);
  for (const block of blocks) writeBlock(directory, block);
  expect(compile(directory, { noEmit: true })).toEqual([]);
});
