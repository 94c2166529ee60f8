/** Compiles the manual's TypeScript as a reader would: against the package, with a strict compiler. */

import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { codeBlocks, FRAMEWORKS, PAGES } from './pages.ts';
import { compile, createProject, STRIPPABLE, writeBlock } from './project.ts';

const directory = temporaryDirectory();

test('the TypeScript of every page compiles in a strict project, and needs only its types stripped', () => {
  createProject(directory);
  const blocks = PAGES.flatMap(codeBlocks).filter(
    ({ language, page }) => language === 'ts' && page !== FRAMEWORKS,
  );
  expect(blocks.length).toBeGreaterThan(0);
  for (const block of blocks) writeBlock(directory, block);
  expect(compile(directory, { ...STRIPPABLE, noEmit: true })).toEqual([]);
});

test('each local import names a file of its page exactly, since Node.js resolves no other extension', () => {
  const unresolved = PAGES.filter((page) => page !== FRAMEWORKS).flatMap((page) => {
    const blocks = codeBlocks(page);
    const files = new Set(blocks.map(({ file }) => `./${file}`));
    return blocks
      .flatMap(({ text }) =>
        Array.from(text.matchAll(/(?:from |import ?\(?)'(\.[^']*)'/g), ([, path = '']) => path),
      )
      .filter((path) => !files.has(path))
      .map((path) => `${page}: ${path}`);
  });
  expect(unresolved).toEqual([]);
});
