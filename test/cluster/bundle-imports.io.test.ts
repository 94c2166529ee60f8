/** Tests which code the files of the package load. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPage, ROOT } from '../system/manual/pages.ts';

const PACKAGE = join(ROOT, 'dist/package');
const { dependencies }: { dependencies: Record<string, string> } = JSON.parse(readPage('package.json'));
const read = (name: string) => readFileSync(join(PACKAGE, name), 'utf8');

/** Returns the dependencies that some code names in an `import` or a `require`. */
function loadedBy(code: string): readonly string[] {
  return Object.keys(dependencies).filter((name) => new RegExp(`(from |import |\\()"${name}["/]`).test(code));
}

test("the log's thread loads no other file of the package, and only code for storage", () => {
  const code = read('log-worker.js');
  expect(code).not.toMatch(/(from |import\(|import )"\./);
  const modules = [...code.matchAll(/^\/\/ ((?:src|node_modules)\/\S+)$/gm)].map(([, path]) => path);
  expect(modules).toContain('src/node/storage/log/log-worker.ts');
  expect(modules.filter((path) => !/^src\/(lib|node\/storage\/log)\//.test(path!))).toEqual([]);
});

test('each dependency has a caret range and is loaded, or is pinned to the version that is tested', () => {
  const { components }: { components: Record<string, string>[] } = JSON.parse(read('sbom.cdx.json'));
  const scripts = readdirSync(PACKAGE).filter((name) => name.endsWith('.js'));
  const loaded = new Set(scripts.flatMap((name) => loadedBy(read(name))));
  const pinned = Object.entries(dependencies).filter(
    ([name, range]) => !loaded.has(name) || range[0] !== '^',
  );
  const bundled = components.filter(({ name }) => ['commander', 'msgpackr', 'ws'].includes(name!));
  // `encryptStream` reads a private field of the encryption library.
  expect(pinned).toEqual([
    ['age-encryption', '0.4.0'],
    ...bundled.map(({ name, version }) => [name, version]),
  ]);
});

test('the encryption library is loaded only on demand', () => {
  const scripts = readdirSync(PACKAGE).filter((name) => /\.c?js$/.test(name));
  const loads = scripts.flatMap((name) => read(name).match(/\w+[ (]"age-encryption"/g) ?? []);
  expect(new Set(loads)).toEqual(new Set(['import("age-encryption"', '__import("age-encryption"']));
  // The fast-loading bundles are scripts, in which only the loader's `__import` works.
  for (const name of ['quick.cjs', 'quick-node.cjs']) expect(read(name).match(/.*\bimport\(".*/g)).toBeNull();
});

test('the licence of each bundled library is included', () => {
  const { components }: { components: Record<string, string>[] } = JSON.parse(read('sbom.cdx.json'));
  const licences = read('LICENSES.txt');
  expect(components.map(({ name }) => name)).toContain('ws');
  expect(components.filter(({ name, version }) => !licences.includes(`${name} ${version}`))).toEqual([]);
});

test.for(['dashboard', 'play'])('the page of %s uses no getOrInsert, which older browsers lack', (name) => {
  expect(read(`${name}/page.js`)).not.toContain('.getOrInsert');
});

test('the CommonJS files require no package that is only an ES module, which Jest could not load', () => {
  const scripts = readdirSync(PACKAGE).filter((name) => name.endsWith('.cjs'));
  const required = scripts.flatMap((name) => loadedBy(read(name).replaceAll(/import\("[^"]+"\)/g, '')));
  expect([...new Set(required)].toSorted()).toEqual([
    '@node-rs/crc32',
    'level',
    'minimatch',
    'undici',
    'yaml',
  ]);
});

test.for(['quick.cjs', 'quick-node.cjs'])('%s loads no dependency before it is used', (name) => {
  expect(
    loadedBy(
      read(name)
        .match(/^let \w+ = require\(.*$/gm)
        ?.join('\n') ?? '',
    ),
  ).toEqual([]);
});
