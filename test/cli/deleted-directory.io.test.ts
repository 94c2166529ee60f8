import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUp } from '../client/fixture.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { start } from './run-cli.ts';

test('a shop and a gateway keep running when their working directory is deleted', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const parent = temporaryDirectory();
  const cwd = join(parent, 'release');
  await mkdir(cwd);
  const settings = join(parent, 'gateway.yaml');
  await writeFile(settings, 'routes: [{ path: /a, redirect: /b }]');
  const shop = start(['shop', 'serve', 'users'], { endpoints, cwd });
  const gateway = start(['gateway', '--port', '0', '--settings', '../gateway.yaml'], { endpoints, cwd });
  await until('both', () => shop.stdout().includes('http') && gateway.stderr().includes('routes on'));
  // The gateway may still be writing its cache there.
  await rm(cwd, { recursive: true, maxRetries: 10 });
  const url = /http:\S+/.exec(shop.stdout())?.[0];
  const response = await fetch(`${url}/v1/users`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name: 'ada', email: 'ada@example.org', password: 'a long secret' }),
  });
  expect(response.status).toBe(201);
  await writeFile(settings, 'routes: [{ path: /a, redirect: /b }, { path: /c, redirect: /d }]');
  await until('the new settings', () => gateway.stderr().includes('now using ../gateway.yaml,'));
});
