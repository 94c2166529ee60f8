import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { loadSettings } from '../../../../src/apps/gateway/settings/reading/load-settings.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

let directory: string;

beforeEach(async () => {
  directory = temporaryDirectory();
});

/** Writes a file and loads it. Returns the configuration, or the error message if it is invalid. */
async function load(name: string, text: string | Uint8Array): Promise<unknown> {
  const file = join(directory, name);
  await writeFile(file, text);
  return loadSettings(file).catch((error: unknown) => {
    expect(error).toMatchObject({ code: 'CONFIG_INVALID' });
    return (error as Error).message.slice(directory.length + 1);
  });
}

test('a configuration module may be ESM or CommonJS, and is reloaded each time', async () => {
  expect(await load('a.mjs', 'export default Promise.resolve({ shop: false })')).toEqual({ shop: false });
  expect(await load('a.cjs', 'module.exports = { shop: false }')).toEqual({ shop: false });
  expect(await load('a.cjs', 'module.exports = { shop: true }')).toEqual({ shop: true });
});

test('a module behind a link, in a path with a space, is reloaded, and its error names the line', async () => {
  await mkdir(join(directory, 'my site'));
  await symlink('my site', join(directory, 'current'));
  for (const shop of [false, true])
    expect(await load('current/a.cjs', `module.exports = { shop: ${shop} }`)).toEqual({ shop });
  for (const name of ['current/b.mjs', 'current/b.cjs'])
    expect(await load(name, '\nthrow new Error("no key")')).toBe(`${name}: line 2: cannot be read: no key`);
});

test('a module that is not UTF-8 is rejected if decoding corrupts its configuration', async () => {
  const routes = Buffer.from('\nexport default { routes: [{ path: "/grüße", to: "shop" }] }', 'latin1');
  const comment = Buffer.from('// grüße\nexport default { shop: false }', 'latin1');
  expect(await load('a.mjs', routes)).toBe('a.mjs: line 2: is not UTF-8: save the file as UTF-8');
  expect(await load('b.mjs', comment)).toEqual({ shop: false });
});

test('a module that does not export a valid configuration is rejected with a reason', async () => {
  const modules = {
    'nothing.mjs': 'export const settings = {}',
    'function.mjs': 'export default () => ({ routes: [] })',
    'inside.mjs': 'export default { routes: () => [] }',
    'class.mjs': 'export default new Map([["routes", []]])',
    'bigint.mjs': 'export default { routes: [{ to: { a: 1n } }] }',
    'circle.mjs': 'const circle = {};\ncircle.shop = circle;\nexport default circle',
    'throws.mjs': '\nthrow new Error("no key")',
    'missing.mjs': 'import "kvorum-that-is-not-there"',
  };
  const results = await Promise.all(Object.entries(modules).map(([name, text]) => load(name, text)));
  expect(results.map((each) => String(each).replace(/ imported from .*/, ''))).toMatchInlineSnapshot(`
    [
      "nothing.mjs: exports no configuration; write \`export default defineGateway({ … })\`",
      "function.mjs: exports a function; call it, and use its result",
      "inside.mjs: has in \`routes\` a function; call it, and use its result",
      "class.mjs: exports a class instance (Map); only plain objects can be stored",
      "bigint.mjs: has in \`a\` a bigint; write the number without \`n\`",
      "circle.mjs: contains a circular reference",
      "throws.mjs: line 2: cannot be read: no key",
      "missing.mjs: cannot be read: Cannot find package 'kvorum-that-is-not-there'",
    ]
  `);
});

test('error pages in files next to the configuration are inlined into it', async () => {
  await writeFile(join(directory, 'lost.html'), '<p>lost');
  await writeFile(join(directory, 'text.html'), 'no page');
  const inline = { errorPages: { 503: '<p>sorry' }, maintenance: true };
  const settings = { errorPages: { '4xx': 'lost.html' }, policies: { a: inline }, routes: [] };
  expect(await load('a.json', JSON.stringify(settings))).toEqual({
    ...settings,
    errorPages: { '4xx': '<p>lost' },
  });
  expect(await load('a.mjs', "export default { errorPages: { 404: './lost.html' } }")).toEqual({
    errorPages: { 404: '<p>lost' },
  });
  const wrong = 'routes: [{ to: a, errorPages: { 404: text.html } }]\nerrorPages: { 5xx: ./gone.html }';
  const message = await load('a.yaml', wrong);
  expect(message).toContain('errorPages.5xx: `./gone.html` is not an HTML file');
  expect(message).toContain('routes[0].errorPages.404: `text.html` is not an HTML file');
});
