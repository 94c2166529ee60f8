/** Tests the client of both packages in applications that are bundled for a server, or tested under Jest, with those tools' defaults. */

import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { pack, packClient } from './installed.ts';

/** Each has a project of its own in a directory with its name, below the tools. */
const PACKAGES = ['kvorum', 'kvorum-client'];
const directory = temporaryDirectory();
const cluster = join(directory, 'cluster');
const env: Record<string, string | undefined> = { ...process.env };

const ENTRIES = ['kvorum/client', 'kvorum/service', 'kvorum'];
/** Writes a value large enough that the client needs its checksum for long messages. */
const WORK = `
const client = connect();
const value = 'x'.repeat(5_000);
client.kv.put('bundled', value)
  .then(() => client.kv.get('bundled'))
  .then((found) => { console.log(found.text() === value ? 'works' : 'wrong'); return client.close(); });
`;
const JEST = `const { connect } = require('kvorum/client');
const { StoreError } = require('kvorum');
test('the client works', async () => {
  const client = connect();
  await client.kv.put('jest', Buffer.from('x'.repeat(5_000)));
  expect((await client.kv.get('jest')).text()).toHaveLength(5_000);
  await expect(client.kv.put('', 'x')).rejects.toBeInstanceOf(StoreError);
  await expect(client.gateway.apply({ rotues: [] }, { base: 0 })).rejects.toThrow('no such field');
  jest.useFakeTimers();
  await client.kv.put('jest', new Uint8Array([65]));
  jest.useRealTimers();
  expect((await client.kv.get('jest')).text()).toBe('A');
  await client.close();
});
`;
/** A Jest pragma, split from its prefix so that Vitest does not apply it to this file. */
const PAGE = 'environment jsdom';
const FILES = {
  'package.json': '{ "private": true }',
  'imports.mjs': `${ENTRIES.map((each, at) => `import * as entry${at} from '${each}';`).join('\n')}
import { connect } from 'kvorum/client';
console.log(${ENTRIES.map((_, at) => `typeof entry${at}`).join(', ')});${WORK}`,
  'requires.cjs': `console.log(${ENTRIES.map((each) => `typeof require('${each}')`).join(', ')});
const { connect } = require('kvorum/client');${WORK}`,
  'typed.ts': `import { StoreError } from 'kvorum';
import { connect } from 'kvorum/client';
export const read = async (): Promise<string | undefined> => (await connect().kv.get('typed'))?.text();
export const wrong: number = new StoreError('TIMEOUT', 'late').code;
`,
  'client.test.js': JEST,
  'sql.test.js': `const { sql } = require('kvorum/sql');
const { memoryStore } = require('kvorum/testing');
test('SQL works', async () => {
  const client = memoryStore();
  expect((await sql(client, 'SELECT 1 AS one')).rows).toEqual([{ one: 1 }]);
  const large = sql(client, 'SELECT list(range) FROM range(50000000)', [], { memoryBytesMax: 2e7 });
  await expect(large).rejects.toMatchObject({ code: 'NO_SPACE' });
  await client.close();
}, 120_000);
`,
  'page.test.js': `/** @jest-${PAGE} */\n${JEST}`,
};

/** Returns a file as a user of `kvorum-client` writes it. */
function withClientImports(text: string): string {
  return text.replaceAll(/'kvorum(?:\/client)?(\/service)?'/g, "'kvorum-client$1'");
}

async function run(
  program: string,
  args: readonly string[],
  cwd = join(directory, 'kvorum'),
): Promise<string> {
  try {
    const { stdout, stderr } = await promisify(execFile)(program, args, { cwd, env });
    return stdout.trim() || stderr;
  } catch (error) {
    const { stdout, stderr } = error as { readonly stdout: string; readonly stderr: string };
    throw new Error(`${program} ${args.join(' ')}\n${stdout}${stderr}`, { cause: error });
  }
}

beforeAll(async () => {
  const tools = [
    'esbuild@0.28',
    'webpack@5',
    'webpack-cli@7',
    '@vercel/ncc@0.45',
    '@duckdb/node-api@2.0.1-r.2',
    'jest@30',
    'jest-environment-jsdom@30',
    'typescript@5',
  ];
  const install = ['install', '--silent', '--no-audit', '--no-fund'];
  writeFileSync(join(directory, 'package.json'), FILES['package.json']);
  await run('npm', [...install, ...tools], directory);
  for (const name of PACKAGES) {
    const [project, isWhole] = [join(directory, name), name === 'kvorum'];
    mkdirSync(project);
    for (const [file, text] of Object.entries(FILES))
      if (isWhole || file !== 'sql.test.js')
        writeFileSync(join(project, file), isWhole ? text : withClientImports(text));
    await run('npm', [...install, await (isWhole ? pack : packClient)(project)], project);
  }
  const port = present(await findFreeBlock(clusterPort(), 3), 'three ports are free');
  env['KVORUM_ENDPOINTS'] = [0, 1, 2].map((n) => `127.0.0.1:${port + n}`).join(',');
  await run('npx', [
    '--no',
    'kvorum',
    'cluster',
    'start',
    '--detach',
    '--port',
    String(port),
    '--dir',
    cluster,
  ]);
});

afterAll(async () => {
  await run('npx', ['--no', 'kvorum', 'cluster', 'stop', '--dir', cluster]);
});

const BUNDLERS = [
  [
    'esbuild',
    'bundle.js',
    (from: string, to: string) => [from, '--bundle', '--platform=node', `--outfile=${to}/bundle.js`],
  ],
  [
    'webpack',
    'main.js',
    (from: string, to: string) => ['--mode=production', '--target=node', '--entry', from, '-o', to],
  ],
  ['ncc', '', (from: string, to: string) => ['build', from, '-o', to]],
] as const;

test.each(PACKAGES.flatMap((name) => BUNDLERS.map((bundler) => [name, ...bundler] as const)))(
  'an application of %s, bundled by %s, works without its npm packages',
  async (name, tool, output, flags) => {
    // A bundler that supports `require` in one output format supports it in all.
    for (const program of tool === 'esbuild' ? ['imports.mjs', 'requires.cjs'] : ['imports.mjs']) {
      const out = join(directory, `${name}-${tool}-${program}`);
      await run('npx', [tool, ...flags(`./${program}`, out)], join(directory, name));
      const alone = temporaryDirectory();
      mkdirSync(join(alone, 'app'));
      const file =
        output ||
        present(
          readdirSync(out).find((each) => /^index\.[cm]?js$/.test(each)),
          'it is built',
        );
      copyFileSync(join(out, file), join(alone, 'app', basename(file)));
      expect(await run(process.execPath, [file], join(alone, 'app'))).toBe('object object object\nworks');
    }
  },
);

test.each([
  ['kvorum', 3],
  ['kvorum-client', 2],
])('%s works under Jest, with fake timers and under jsdom', async (name, count) => {
  expect(await run('npx', ['jest', '--ci'], join(directory, name))).toContain(`Tests:       ${count} passed`);
});

test.each(PACKAGES)(
  'TypeScript finds the types of %s in a CommonJS project that ignores `exports`',
  async (name) => {
    const settings = ['--module', 'commonjs', '--moduleResolution', 'node10', '--target', 'es2022'];
    const compiled = run(
      'npx',
      ['tsc', ...settings, '--skipLibCheck', '--noEmit', 'typed.ts'],
      join(directory, name),
    );
    // A failed import would be reported as the first error.
    await expect(compiled).rejects.toThrow(/typed\.ts\ntyped\.ts\(4,14\): error TS2322/);
  },
);

test.each(PACKAGES)('Node gets the same classes of %s through import and through require', async (name) => {
  const program = `import { StoreError } from '${name}'; import { createRequire } from 'node:module';
    console.log(createRequire(import.meta.url)('${name}').StoreError === StoreError);`;
  expect(
    await run(
      process.execPath,
      ['--input-type=module', '--no-warnings', '-e', program],
      join(directory, name),
    ),
  ).toBe('true');
});
