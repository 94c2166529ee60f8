/** Compares `import` and `export` of generated checkouts with a model of the selection. It needs git. */

import { lstatSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { op } from '../../../../src/client/txn/operations.ts';
import { cases } from '../../../support/cases.ts';
import { directoryOf, git, setUp } from './directory-fixture.ts';

const FILES = [
  'a.txt',
  'b.log',
  '.env',
  'app/a.txt',
  'app/b.log',
  'app/.env',
  'app/deep/c.txt',
  '.dot/b.log',
  'out/ä [1].txt',
];
/** Links by their paths, and their targets. */
const LINKS: Readonly<Record<string, string>> = { link: 'app/a.txt', 'link.log': 'b.log', env: '.env' };

/** Each pattern, with the paths that it is meant to match. */
const IGNORES = {
  '*.log': /\.log$/,
  'out/': /^out\//,
  '.env': /(^|\/)\.env$/,
  '/a.txt': /^a\.txt$/,
  deep: /\/deep\//,
};
const INCLUDES = {
  '.env': /(^|\/)\.env$/,
  '/.env': /^\.env$/,
  '*.log': /^(?!\.).*\.log$/,
  '.dot': /^\.dot\//,
  'app/**': /^app\/(?!\.)/,
  '**': /^(?!(.*\/)?\.)/,
};
const EXCLUDES = {
  '*.log': /\.log$/,
  'app/**': /^app\//,
  './a.txt': /^a\.txt$/,
  '{out,deep}/': /^out\/|\/deep\//,
  '*env': /env$/,
};

const some = (names: readonly string[], maxLength = names.length) => fc.subarray([...names], { maxLength });
const scenario = fc.record({
  files: fc.subarray(FILES, { minLength: 3 }),
  links: some(Object.keys(LINKS), 1),
  tracked: some(FILES, 3),
  ignores: some(Object.keys(IGNORES), 2),
  includes: some(Object.keys(INCLUDES), 3),
  excludes: some(Object.keys(EXCLUDES), 2),
  keys: some([...FILES, ...Object.keys(LINKS), 'gone.txt']),
});
type Scenario = typeof scenario extends fc.Arbitrary<infer Value> ? Value : never;

const matches = (table: Readonly<Record<string, RegExp>>, chosen: readonly string[], path: string): boolean =>
  chosen.some((pattern) => table[pattern]!.test(path));

function modelOf({ files, links, tracked, ignores, includes, excludes }: Scenario) {
  const isSkipped = (path: string): boolean =>
    matches(EXCLUDES, excludes, path) || (/(^|\/)\./.test(path) && !matches(INCLUDES, includes, path));
  const isIgnored = (path: string): boolean => matches(IGNORES, ignores, path) && !tracked.includes(path);
  const wanted = [...files, ...links].filter((path) => !isSkipped(path));
  const ignored = wanted.filter((path) => isIgnored(path) && !matches(INCLUDES, includes, path));
  const dangling = wanted.filter((path) => links.includes(path) && !wanted.includes(LINKS[path]!));
  return { isSkipped, wanted, stops: ignored.length > 0 ? ignored : dangling, ignored };
}

function createCheckout({ files, links, tracked, ignores }: Scenario): string {
  const root = directoryOf(Object.fromEntries(files.map((path) => [path, path])));
  for (const link of links) symlinkSync(LINKS[link]!, join(root, link));
  git(root, 'init');
  git(root, '--literal-pathspecs', 'add', '--', ...tracked.filter((path) => files.includes(path)));
  writeFileSync(join(root, '.gitignore'), ignores.join('\n'));
  return root;
}

test('the keys equal the selected files apart from spared keys, each other file is named, and an export deletes none of those', async () => {
  const { client, kvorum, stored } = await setUp();
  const storeKeys = async (paths: readonly string[]): Promise<void> => {
    await client.kv.deletePrefix('config/');
    await client
      .txn()
      .do(paths.map((path) => op.put(`config/${path}`, 'stored')))
      .commit();
  };
  const property = fc.property(scenario, async (given) => {
    const { files, links, includes, excludes, keys } = given;
    const { isSkipped, wanted, stops, ignored } = modelOf(given);
    const root = createCheckout(given);
    const flags = [
      ...includes.flatMap((glob) => ['--include', glob]),
      ...excludes.flatMap((glob) => ['--exclude', glob]),
    ];
    await storeKeys(keys);
    const { status, stdout, stderr } = await kvorum('import --prefix config/ --prune --json', root, ...flags);
    const isRefused = stops.length > 0 || wanted.length === 0;
    const spared = keys.filter((path) => isRefused || isSkipped(path)).map((path) => [path, 'stored']);
    const published = isRefused ? [] : wanted.map((path) => [path, LINKS[path] ?? path]);
    expect([status, await stored()]).toEqual([
      isRefused ? 2 : 0,
      Object.fromEntries([...spared, ...published]),
    ]);
    if (isRefused) for (const path of stops) expect(JSON.parse(stderr).error.message).toContain(`"${path}"`);
    else {
      const { skipped }: { skipped: { path: string }[] } = JSON.parse(
        Buffer.from(stdout, 'latin1').toString(),
      );
      const isNamed = (file: string) =>
        skipped.some(({ path }) => path === file || (path.endsWith('/') && file.startsWith(path)));
      for (const path of [...files, ...links]) expect([path, isNamed(path)]).toEqual([path, isSkipped(path)]);
    }

    await storeKeys(keys);
    expect(
      await kvorum('export --prefix config/ --force --prune --allow-empty', root, ...flags),
    ).toMatchObject({ status: 0 });
    for (const path of [...FILES, ...Object.keys(LINKS), 'gone.txt']) {
      const found = lstatSync(join(root, path), { throwIfNoEntry: false });
      const actual = found && (found.isSymbolicLink() ? 'link' : readFileSync(join(root, path), 'utf8'));
      const stays = files.includes(path) && (isSkipped(path) || ignored.includes(path));
      const contents = keys.includes(path) && !isSkipped(path) ? 'stored' : stays ? path : undefined;
      expect([path, actual]).toEqual([path, links.includes(path) ? 'link' : contents]);
    }
  });
  await fc.assert(property, { numRuns: cases(30) });
});
