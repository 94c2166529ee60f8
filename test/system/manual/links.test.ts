import { expect, test } from 'vitest';
import { brokenLinks, linksOf } from './links.ts';
import { codeBlocks, INDEX, PAGES, readPage, ROOT, SHIPPED_PAGES } from './pages.ts';

test.each(PAGES)('all links on page %s resolve', (page) => {
  expect(brokenLinks(ROOT, page)).toEqual([]);
});

test.each(SHIPPED_PAGES)('page %s links only to files that the package ships', (page) => {
  const { files }: { readonly files: readonly string[] } = JSON.parse(readPage('package.json'));
  const isShipped = (path: string): boolean =>
    ['README.md', ...files].some((each) => path === each || path.startsWith(`${each}/`));
  expect(linksOf(ROOT, page).filter(({ path }) => !isShipped(path))).toEqual([]);
});

test.each([
  ['five-node cluster', 'npx kvorum cluster start --nodes 5'],
  ['`put`', 'npx kvorum put '],
  ['`get`', 'npx kvorum get '],
  ['`watch`', 'npx kvorum watch '],
  ['partition tests', 'npm run test:partitions'],
])('the index links "%s" to a page that begins with its command', (label, command) => {
  const [, page] = new RegExp(`${label}[^\\]\\n]*\\]\\((.+?)\\)`).exec(readPage(INDEX)) ?? [];
  expect(codeBlocks(`src/docs/${page}`)[0]?.text).toContain(command);
});

test('the front page links to the index, which lists every page of the manual or its overview', () => {
  expect(linksOf(ROOT, 'README.md').map(({ path }) => path)).toContain(INDEX);
  const overviews = [INDEX, 'src/docs/reference/client-api.md', 'src/docs/reference/commands.md'];
  const listed = new Set([
    'README.md',
    INDEX,
    ...overviews.flatMap((page) => linksOf(ROOT, page)).map(({ path }) => path),
  ]);
  expect(SHIPPED_PAGES.filter((page) => !listed.has(page))).toEqual([]);
});
