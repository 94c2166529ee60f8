/** The gateway configurations of release 0.12.0 in this release, and that release's gateway with a newer configuration. */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { loadSite } from '../../../cli/commands/up/load-site.ts';
import { describeRoute } from '../../../src/apps/gateway/plan/describe-route.ts';
import { explainAddress } from '../../../src/apps/gateway/plan/explain-address.ts';
import { loadFile } from '../../../src/apps/gateway/settings/reading/load-file.ts';
import { GATEWAY_NAME } from '../../../src/service/gateway-name.ts';
import { startInstance } from '../../apps/gateway/proxy/gateway-fixture.ts';
import { createSettingsFixture } from '../../cli/commands/gateway/settings-fixture.ts';
import { startNode } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { GatewayProcess } from '../processes/gateway/gateway-process.ts';

const COMMIT = '3517d66e';
const PAGES = ['', 'filters/', 'guards/', 'https/', 'proxy/'].map(
  (each) => `src/apps/gateway/${each}README.md`,
);

let released: string;

beforeAll(async () => {
  released = (await builtCommit(COMMIT)).program;
}, 600_000);

function examplesIn(page: string): readonly string[] {
  const text = execFileSync('git', ['show', `${COMMIT}:${page}`], { encoding: 'utf8' });
  return Array.from(text.matchAll(/^ *```yaml\n([\s\S]*?)^ *```$/gm), ([, code = '']) => code);
}

test("every example in the release's manual is valid, and each of its routes has the same rules as then", async () => {
  const { client, write } = await createSettingsFixture();
  const examples = PAGES.flatMap(examplesIn);
  expect(examples.length).toBeGreaterThan(10);
  for (const text of examples) {
    const file = await write(text);
    for (const page of text.match(/\w+\.html/g) ?? []) writeFileSync(join(file, '..', page), '<p>{{status}}');
    const settings = await loadFile(file);
    for (const { host, path = '/' } of settings.routes ?? []) {
      const address = `http://${String(host ?? 'any.example')}${path.replace('*', 'a')}`;
      const words = [released, 'gateway', 'explain', address, '--file', file, '--json'];
      const { stdout } = await startNode(words, { endpoints: client.endpoints }).ended;
      const found = explainAddress(settings, { method: 'GET', address });
      const now = found.kind === 'route' && { route: found.route.name, rules: describeRoute(found.route) };
      const { route, rules } = JSON.parse(stdout) as Record<string, unknown>;
      expect(now).toEqual({ route, rules });
    }
  }
});

test('the files that the release has generated start the gateway with the same flags', async () => {
  const cwd = temporaryDirectory();
  const words = [released, 'init', '--hosts', '10.0.0.1', '--names', 'shop.example.org', '--backups', ''];
  expect(await startNode(words, { cwd }).ended).toMatchObject({ status: 0 });
  const { programs } = await loadSite(join(cwd, 'kvorum-site/kvorum.yaml'), { host: '10.0.0.1' });
  const flags = programs.find(({ name }) => name === 'gateway')?.words ?? [];
  expect(flags).toEqual(
    expect.arrayContaining(['--host=0.0.0.0', '--port=443', '--http-port=80', '--log=errors']),
  );
  expect(flags.join(' ')).not.toContain('--response-timeout');
});

test("the release's gateway never serves a route with forwardAuth", async () => {
  const { client, gateway, write } = await createSettingsFixture();
  const urls = [await startInstance((_, response) => response.end('secret'))];
  await using earlier = await GatewayProcess.start(client.endpoints, released);
  const metadata = async (): Promise<Readonly<Record<string, string>> | undefined> =>
    (await client.registry.lookup(GATEWAY_NAME))[0]?.meta;
  await until('its registration', metadata);
  const settings = { routes: [{ path: '/a', to: 'a', forwardAuth: { to: 'a' } }], services: { a: { urls } } };
  expect((await gateway('apply', await write(JSON.stringify(settings)))).stderr).toContain(
    'VERSION_UNSUPPORTED',
  );
  await expect(client.gateway.apply(settings, { base: 0 })).rejects.toThrow('would not enforce');
  // Clients of earlier releases do not make that check.
  const document = JSON.stringify(settings);
  await client.machine(GATEWAY_NAME).command({ kind: 'apply', document, base: 0, author: '', message: '' });
  expect(await until('its rejection', async () => (await metadata())?.['problem'])).toContain('forwardAuth');
  expect((await fetch(`${earlier.url}/a`)).status).toBe(404);
});
