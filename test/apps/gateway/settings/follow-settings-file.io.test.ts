import { appendFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { followSettingsFile } from '../../../../src/apps/gateway/settings/follow-settings-file.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';

const WAIT = 'the new settings';

let directory: string;

beforeEach(async () => {
  directory = temporaryDirectory();
});

test('the gateway reloads its configuration file on change, and ignores an invalid configuration', async () => {
  const file = join(directory, 'gateway.yaml');
  await writeFile(file, 'shop: false\nroutes: [{ path: /a, to: a }]');
  const live = await followSettingsFile(file);
  try {
    const names = (): readonly string[] => live.table.routes.map(({ name }) => name);
    let changes = 0;
    live.onChange(() => {
      changes += 1;
    });
    expect(names()).toEqual(['/a']);
    await writeFile(file, 'shop: false\nroutes: [{ path: /a, too: a }]');
    await until(WAIT, () => live.problem);
    expect(live.problem).toContain('routes[0].too, line 2');
    expect([names(), changes]).toEqual([['/a'], 0]);
    await writeFile(`${file}.new`, 'shop: false\nroutes: [{ path: /b, to: b }]');
    await rename(`${file}.new`, file);
    await until(WAIT, () => names()[0] === '/b');
    expect([live.problem, changes]).toEqual([undefined, 1]);
  } finally {
    live.close();
  }
});

test('the gateway also reloads a module that exports the configuration', async () => {
  const file = join(directory, 'gateway.mjs');
  await writeFile(
    file,
    'export default { shop: false, routes: [{ path: `/${1 + 1}`, to: "a", host: undefined }] }',
  );
  const live = await followSettingsFile(file);
  try {
    expect(live.table.routes[0]?.name).toBe('/2');
    // A reload also picks up changes in imported modules.
    await writeFile(join(directory, 'path.mjs'), 'export const path = "/a"');
    await writeFile(
      file,
      'import { path } from "./path.mjs"; export default { shop: false, routes: [{ path, to: "a" }] }',
    );
    await until(WAIT, () => live.table.routes[0]?.name === '/a');
    await writeFile(join(directory, 'path.mjs'), 'export const path = "/b"');
    await appendFile(file, '\n');
    await until(WAIT, () => live.table.routes[0]?.name === '/b');
  } finally {
    live.close();
  }
});

test('a configuration module that calls process.exit is reported as an error', async () => {
  const file = join(directory, 'gateway.mjs');
  await writeFile(file, 'export default { shop: false, routes: [] }');
  const live = await followSettingsFile(file);
  try {
    await writeFile(file, 'process.exit(0)');
    await until(WAIT, () => live.problem);
    expect(live.problem).toContain('exits the process');
  } finally {
    live.close();
  }
});

test('a gateway does not start with a missing or invalid configuration file', async () => {
  const file = join(directory, 'gateway.mjs');
  await expect(followSettingsFile(file)).rejects.toThrow('there is no such file');
  await writeFile(file, 'export const settings = {}');
  await expect(followSettingsFile(file)).rejects.toThrow('export default defineGateway');
});
