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
  '.env.local',
  'app/a.txt',
  'app/b.log',
  'app/.env',
  'app/deep/c.txt',
  '.dot/b.log',
  '.dot/c.txt',
  'out/ä [1].txt',
];
/** The files beside the imported directory, by their paths through the link `common`. */
const SHARED: Readonly<Record<string, string>> = {
  'common/s.txt': '../shared/s.txt',
  'common/s.log': '../shared/s.log',
};
/** Links by their paths, and their targets. */
const LINKS: Readonly<Record<string, string>> = {
  link: 'app/a.txt',
  'link.log': 'b.log',
  env: '.env',
  mounted: '.dot/c.txt',
  common: '../shared',
};
/** Files by their paths, whose contents only stand for the real ones. `plain` is a link in the index. */
const PLACEHOLDERS: Readonly<Record<string, string>> = {
  plain: 'a.txt',
  'large.bin': `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 9\n`,
};
const PATHS = [...FILES, ...Object.keys({ ...LINKS, ...PLACEHOLDERS }), 'gone.txt', 'gone.log'];

/** Each pattern, with the paths that it is meant to match. */
const IGNORES = {
  '*.log': /\.log$/,
  'out/': /^out\//,
  '.env': /(^|\/)\.env$/,
  '*.local': /\.local$/,
  '/a.txt': /^a\.txt$/,
  deep: /\/deep\//,
};
const INCLUDES = {
  '.env': /(^|\/)\.env$/,
  '/.env': /^\.env$/,
  '.env*': /^(app\/)?\.env/,
  '*.log': /^(?!\.).*\.log$/,
  '.dot': /^\.dot\//,
  app: /^app\/(?!\.)/,
  'app/**': /^app\/(?!\.)/,
  '**': /^(?!(.*\/)?\.)/,
  'comm*': /^common/,
  '../shared/s.log': /^\.\.\/shared\/s\.log$/,
  common: /^common/,
};
const EXCLUDES = {
  '*.log': /\.log$/,
  'app/**': /^app\//,
  './a.txt': /^a\.txt$/,
  '{out,deep}/': /^out\/|\/deep\//,
  '*env': /env$/,
};

const some = (names: readonly string[], maxLength = names.length) => fc.subarray([...names], { maxLength });
const seldom = (names: readonly string[]) =>
  fc.oneof(fc.constant<string[]>([]), fc.constant<string[]>([]), some(names, 1));
const scenario = fc
  .record({
    files: fc.subarray(FILES, { minLength: 3 }),
    links: some(Object.keys(LINKS), 1),
    placeholders: seldom(Object.keys(PLACEHOLDERS)),
    tracked: some(FILES, 3),
    /** The flag of the first tracked file in the index, and whether that file is changed afterwards. */
    flags: some(['--skip-worktree', '--assume-unchanged']),
    isEdited: fc.boolean(),
    ignores: some(Object.keys(IGNORES), 2),
    includes: some(Object.keys(INCLUDES), 3),
    namesLinks: fc.boolean(),
    excludes: some(Object.keys(EXCLUDES), 2),
    keys: some(PATHS),
  })
  .map(({ namesLinks, ...given }) => ({
    ...given,
    tracked: given.tracked.filter((path) => given.files.includes(path)),
    includes: namesLinks && given.links.includes('common') ? [...given.includes, 'common'] : given.includes,
  }));
type Scenario = typeof scenario extends fc.Arbitrary<infer Value> ? Value : never;

const matches = (table: Readonly<Record<string, RegExp>>, chosen: readonly string[], path: string): boolean =>
  chosen.some((pattern) => table[pattern]!.test(path));

function modelOf(given: Scenario) {
  const { files, links, placeholders, tracked, flags, isEdited, ignores, includes, excludes, keys } = given;
  const isExcluded = (path: string): boolean => matches(EXCLUDES, excludes, path);
  const isSkipped = (path: string): boolean =>
    isExcluded(path) || (/(^|\/)\./.test(path) && !matches(INCLUDES, includes, path));
  const hidden = flags.length > 0 && isEdited ? tracked.slice(0, 1) : [];
  const isIgnored = (path: string): boolean =>
    hidden.includes(path) || (matches(IGNORES, ignores, path) && !tracked.includes(path));
  const own = [...files, ...placeholders, ...links];
  const selected = own.filter((path) => !isSkipped(path));
  const fileless = keys.filter((path) => !isSkipped(path) && !own.includes(path));
  const findUnnamed = (realPaths: readonly string[], globs: readonly string[]): readonly string[] => {
    const others = [...realPaths.filter((path) => !isIgnored(path)), ...fileless];
    const names = (glob: string, path: string): boolean =>
      glob.replace(/^\//, '') === path ||
      (matches(INCLUDES, [glob], path) && !others.some((other) => matches(INCLUDES, [glob], other)));
    return realPaths.filter((path) => isIgnored(path) && !globs.some((glob) => names(glob, path)));
  };
  const isRead = (link: string): boolean =>
    link === 'common' ? includes.includes(link) : files.includes(LINKS[link]!) && !isExcluded(LINKS[link]!);
  const unread = selected.filter((path) => links.includes(path) && !isRead(path));
  /** Each published path, with its real path. */
  const wanted = selected.flatMap((path): readonly (readonly [string, string])[] => {
    if (unread.includes(path)) return [];
    return path === 'common'
      ? Object.entries(SHARED).filter(([key]) => !isSkipped(key))
      : [[path, LINKS[path] ?? path]];
  });
  const unnamed = findUnnamed([...selected, ...wanted.map(([, realPath]) => realPath)], includes);
  const refusals = [
    unnamed.filter((path) => !hidden.includes(path)),
    unnamed,
    unread,
    selected.filter((path) => placeholders.includes(path)),
  ];
  const kept = findUnnamed(
    selected,
    includes.filter((glob) => glob.endsWith('.env')),
  );
  return { isSkipped, wanted, stops: refusals.find((paths) => paths.length > 0) ?? [], kept };
}

/** Each file contains its own path. Returns the directory to import, which lies in the checkout. */
function createCheckout({ files, links, placeholders, tracked, flags, isEdited, ignores }: Scenario): string {
  const paths = [...files, ...placeholders, ...Object.values(SHARED)];
  const top = directoryOf(
    Object.fromEntries(paths.map((path) => [join('site', path), PLACEHOLDERS[path] ?? path])),
  );
  const root = join(top, 'site');
  for (const link of links) symlinkSync(LINKS[link]!, join(root, link));
  git(top, 'init');
  const [first] = tracked;
  if (first !== undefined) {
    if (isEdited) writeFileSync(join(root, first), 'added');
    git(root, '--literal-pathspecs', 'add', '--', ...tracked);
    for (const flag of flags) git(root, 'update-index', flag, first);
    writeFileSync(join(root, first), first);
  }
  if (placeholders.includes('plain'))
    git(
      top,
      'update-index',
      '--add',
      '--cacheinfo',
      `120000,${git(root, 'hash-object', '-w', 'plain').trim()},site/plain`,
    );
  for (const directory of ['site', 'shared'])
    writeFileSync(join(top, directory, '.gitignore'), ignores.join('\n'));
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
    const { links, includes, excludes, keys } = given;
    const files = [...given.files, ...given.placeholders];
    const { isSkipped, wanted, stops, kept } = modelOf(given);
    const root = createCheckout(given);
    const flags = [
      ...includes.flatMap((glob) => ['--include', glob]),
      ...excludes.flatMap((glob) => ['--exclude', glob]),
    ];
    await storeKeys(keys);
    const { status, stdout, stderr } = await kvorum('import --prefix config/ --prune --json', root, ...flags);
    const isRefused = stops.length > 0 || wanted.length === 0;
    const spared = keys.filter((path) => isRefused || isSkipped(path)).map((path) => [path, 'stored']);
    const published = isRefused ? [] : wanted;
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
    for (const path of PATHS) {
      const found = lstatSync(join(root, path), { throwIfNoEntry: false });
      const actual = found && (found.isSymbolicLink() ? 'link' : readFileSync(join(root, path), 'utf8'));
      const stays = files.includes(path) && (isSkipped(path) || kept.includes(path));
      const contents =
        keys.includes(path) && !isSkipped(path) ? 'stored' : stays ? (PLACEHOLDERS[path] ?? path) : undefined;
      expect([path, actual]).toEqual([path, links.includes(path) ? 'link' : contents]);
    }
  });
  await fc.assert(property, { numRuns: cases(30) });
});
