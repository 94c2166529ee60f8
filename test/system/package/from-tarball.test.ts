import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { codeBlocks, readPage } from '../manual/pages.ts';
import { createInstalledProject, pack, putGetAndWatch, readWithDependencies, runIn } from './installed.ts';

const project = join(temporaryDirectory(), 'project');
const TESTED_DUCKDB: string = JSON.parse(readPage('package.json')).devDependencies['@duckdb/node-api'];

beforeAll(() =>
  createInstalledProject(project, ['pnpm@12.31.0', 'better-auth@1.2.12', '@duckdb/node-api@1.5.6-r.1']),
);

test('installed with npm beside old optional peers, the package runs a cluster and its servers', async () => {
  expect(await putGetAndWatch(project, 'hi', readWithDependencies)).toEqual(Array(5).fill('hi'));
});

test.each([
  ['better-auth', '@latest`.', "(await import('kvorum/better-auth')).kvorumAdapter(client)"],
  [
    '@duckdb/node-api',
    `@${TESTED_DUCKDB}\` in the project that has kvorum.`,
    "await (await import('kvorum/sql')).sql(client, 'SELECT 1')",
  ],
])('the feature that needs a newer %s says so', async (peer, rest, use) => {
  const program = `const client = await (await import('kvorum/testing')).memoryStore();
    try { ${use} } catch (error) { console.log(error.code, error.advice ?? error) }
    await client.close();`;
  expect(await runIn(project, process.execPath, ['--input-type=module', '--eval', program])).toBe(
    `CONFIG_INVALID Run \`npm install ${peer}${rest}`,
  );
});

test('installed with pnpm as the manual says, the package runs a cluster', async () => {
  const other = temporaryDirectory();
  const configuration = codeBlocks('src/docs/start/installation.md').find(
    ({ language }) => language === 'yaml',
  );
  writeFileSync(join(other, 'pnpm-workspace.yaml'), configuration!.text);
  writeFileSync(join(other, 'package.json'), '{ "private": true }');
  const registry = await runIn(other, 'npm', ['config', 'get', 'registry']);
  const flags = ['--registry', registry, '--store-dir', join(other, 'store')];
  await runIn(other, join(project, 'node_modules/.bin/pnpm'), ['add', await pack(other), ...flags]);
  expect(await putGetAndWatch(other, 'hi')).toEqual(['hi', 'hi']);
});

test('the SBOM lists the bundled libraries', () => {
  const sbom = JSON.parse(
    readFileSync(join(project, 'node_modules/kvorum/dist/package/sbom.cdx.json'), 'utf8'),
  );
  const versions = new Map(
    (sbom.components as Record<string, string>[]).map(({ name, version }) => [name, version]),
  );
  const libraries = Object.keys(JSON.parse(readPage('cluster/build/package.json')).dependencies);
  expect(libraries.filter((name) => !versions.has(name))).toEqual(['rolldown']);
  // The AWS SDK, and one of its dependencies.
  expect([...versions.keys()]).toEqual(expect.arrayContaining(['@aws-sdk/client-s3', '@smithy/core']));
});
