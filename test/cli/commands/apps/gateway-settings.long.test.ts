import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { serveGateway } from '../../../../src/apps/gateway/serve-gateway.ts';
import { followSettings } from '../../../../src/apps/gateway/settings/follow-settings.ts';
import { ALLOW_ALL } from '../../../apps/gateway/allow-all.ts';
import { storeUnchecked } from '../../../support/store-unchecked.ts';
import { until } from '../../../support/until.ts';
import { start } from '../../run-cli.ts';
import { createSettingsFixture } from './gateway/settings-fixture.ts';

const FIRST = 'shop: false\nroutes: [{ path: /a/*, to: a }]';
const SECOND = `${FIRST.replace('to: a', 'to: a, timeout: 3s')}\nsamples: [{ request: GET /a, reaches: a }]`;

test('a configuration can be planned, applied, compared and rolled back', async () => {
  const { gateway, write } = await createSettingsFixture();
  const file = await write(FIRST);
  expect(await gateway('plan', file)).toMatchObject({
    status: 0,
    stdout: 'CHANGE  ROUTE  DETAIL\nadded   /a/*   a\n',
    stderr: 'open without authentication: /a/*\nno running instance of: a\n',
  });
  expect(await gateway('show')).toMatchObject({ status: 1 });
  const applied = await gateway('apply', file, '--reason', 'first', '--author', 'ann', '--json');
  expect(JSON.parse(applied.stdout)).toMatchObject({ revision: 1, changed: true, gateways: 0 });
  expect((await gateway('show')).stdout).toBe('shop: false\nroutes:\n  - path: /a/*\n    to: a\n');

  await write(SECOND);
  expect(await gateway('apply', file, '--if-rev', '7')).toMatchObject({
    status: 6,
    stderr: expect.stringContaining('BASE_CHANGED'),
  });
  expect(await gateway('apply', file, '--author', 'bob')).toMatchObject({ status: 0 });
  expect(JSON.parse((await gateway('diff', '1', '--json')).stdout).lines).toContain('+     timeout: 3s');
  expect(await gateway('rollback', '1', '--author', 'bob')).toMatchObject({ status: 0 });
  const { stdout } = await gateway('history', '--json');
  expect(JSON.parse(stdout).revisions).toMatchObject([
    { revision: 3, author: 'bob', restored: 1 },
    { revision: 2, author: 'bob', message: '' },
    { revision: 1, author: 'ann', message: 'first' },
  ]);
});

test('a user sees what a configuration would change in the gateways, and can decline', async () => {
  const { client, gateway, atTerminal, write } = await createSettingsFixture();
  const file = await write(FIRST);
  for (const input of ['no\n', '']) {
    const { status, stdout, stderr } = await atTerminal(input, 'apply', file);
    expect(stdout).toMatch(/added +\/a\/\*/);
    expect([status, stderr]).toEqual([1, expect.stringContaining('Apply these changes to all gateways?')]);
  }
  expect(await client.gateway.read()).toBeUndefined();
  expect(await atTerminal('y\n', 'apply', file, '--reason', 'first')).toMatchObject({ status: 0 });
  const again = await atTerminal('', 'apply', file);
  expect([again.status, again.stderr]).toEqual([0, expect.not.stringContaining('?')]);
  await write(SECOND);
  await gateway('apply', file, '--if-rev', '1');
  const back = await atTerminal('n\n', 'rollback', '1');
  expect([back.status, back.stderr]).toEqual([
    1,
    expect.stringContaining('Roll back all gateways to revision 1'),
  ]);
  const dry = await gateway('rollback', '1', '--dry-run', '--json');
  expect(JSON.parse(dry.stdout)).toMatchObject({
    dryRun: true,
    changes: [{ key: expect.any(String), action: 'change' }],
  });
  expect(await client.gateway.read()).toMatchObject({ revision: 2 });
  expect((await client.gateway.history()).at(-1)).toMatchObject({ message: 'first' });
});

test('a configuration can be applied even if a service that it already used has no instances', async () => {
  const { client, gateway, write } = await createSettingsFixture();
  const file = await write('routes: [{ path: /shop/*, to: shop-us }]');
  expect(await gateway('apply', file)).toMatchObject({ status: 0 });
  await client.registry.registerOnce({ service: 'shop-eu', address: '127.0.0.1', port: 1 });
  await write('routes: [{ path: /shop/*, to: shop-us, timeout: 3s }, { path: /eu/*, to: shop-ue }]');
  const refused = await gateway('plan', file);
  expect([refused.status, refused.stderr]).toEqual([2, expect.stringContaining('`shop-ue`; did you mean')]);
  expect(refused.stderr).not.toContain('no service `shop-us`');
  await write('routes: [{ path: /shop/*, to: shop-us, timeout: 3s }]');
  expect(await gateway('apply', file)).toMatchObject({ status: 0 });
});

test("`apply` reports which gateway lacks a consumer's key", async () => {
  const { client, gateway, write } = await createSettingsFixture();
  const file = await write('shop: false\nconsumers: { billing: { key: env:BILLING_KEY } }');
  const words = ['gateway', 'start', '--port', '0', '--notice', '1ms', '--keep', `${file}.json`];
  const running = start(words, { endpoints: client.endpoints });
  const address = await until('the gateway', async () => {
    const [found] = await client.registry.lookup('kvorum-gateway');
    return found && `${found.address}:${found.port}`;
  });
  const problem = `${address}: consumer billing cannot authenticate: BILLING_KEY is not set in the environment of this gateway`;
  expect(await gateway('apply', file)).toMatchObject({ status: 0, stderr: `${problem}\n` });
  const { stdout } = await gateway('apply', file, '--json');
  expect(JSON.parse(stdout)).toMatchObject({ changed: false, ready: 1, lacking: [problem] });
  running.process.kill('SIGTERM');
  await running.ended;
});

function longRoutes(count: number): string {
  const routes = Array.from({ length: count }, (_, at) => `  - { path: /${'a'.repeat(200)}/${at}, to: a }`);
  return ['routes:', ...routes].join('\n');
}

test('plan rejects a configuration that is too large, and long lists and messages are truncated', async () => {
  const { gateway, atTerminal, write } = await createSettingsFixture();
  const file = await write(longRoutes(1_500));
  expect(await gateway('plan', file)).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/has \d+ characters .* the store accepts at most 262144; .* `--settings`/),
  });
  expect(await gateway('plan', file, '--no-store')).toMatchObject({ status: 0 });
  await write(longRoutes(30));
  const message = 'é'.repeat(2_000);
  expect(await gateway('apply', file, '--reason', message)).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(/open without authentication: .*\/19 and 10 more; --json lists all\n/),
  });
  const history = async (...args: readonly string[]): Promise<string> =>
    Buffer.from((await gateway('history', ...args)).stdout, 'latin1').toString();
  const stored = JSON.parse(await history('--json')).revisions[0].message;
  expect(stored).toHaveLength(1_024);
  expect(await history()).toContain(`  ${stored}\n`);
  const shown = Buffer.from((await atTerminal('', 'history')).stdout, 'latin1').toString();
  // A terminal wraps the cell.
  expect(shown.replaceAll(/\s+/g, '')).toMatch(/[^é]é{79}…$/);
});

test("explain shows a request's route, and failing samples and invalid configurations are rejected", async () => {
  const { gateway, write } = await createSettingsFixture();
  expect((await gateway('explain', 'GET', '/v1/orders/7?x=1')).stdout).toBe(
    'RULE     VALUE\nroute    /v1/orders/*\nto       orders\nauth     none\ntimeout  15s\n' +
      "only     Kvorum's own shop, until a configuration is applied\ninstances that take requests: none\n",
  );
  expect(await gateway('explain', '/a')).toMatchObject({ status: 1 });
  const file = await write('shop: true\nsamples: [{ request: GET /v1/orders, reaches: users }]');
  expect(await gateway('apply', file)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('GET /v1/orders must reach users, not orders (SAMPLE_FAILED)'),
  });
  const module = `${file}.mjs`;
  await writeFile(module, 'export default {\n  shop: false routes: []\n}');
  expect((await gateway('plan', module)).stderr).toContain(
    "line 2: cannot be read: Unexpected identifier 'routes'",
  );
  await write('rotes: []');
  expect(await gateway('plan', file)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('rotes, line 1: there is no such field; did you mean `routes`?'),
  });
  expect(await gateway('history', '--json')).toMatchObject({ stdout: '{"revisions":[]}\n' });
});

test('plan and rollback also list changes outside the routes', async () => {
  const { client, gateway, write } = await createSettingsFixture();
  const settings =
    'shop: false\nroutes: [{ path: /a, to: a, sunset: 2020-01-01 }]\nservices: { a: { urls: http://127.0.0.1:1 } }';
  const file = await write(settings);
  expect(await gateway('apply', file)).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('responds with 410, since its `sunset` has passed: /a\n'),
  });
  await write(settings.replace(':1 }', ':2 }'));
  // Standard output arrives as raw bytes, so the arrow between the two values is three characters long.
  expect((await gateway('apply', file)).stdout).toMatch(/services\.a\.urls {2}\S+:1 \S+ \S+:2\n/);
  expect((await gateway('rollback', '1')).stdout).toMatch(/services\.a\.urls {2}\S+:2 \S+ \S+:1\n/);
  expect(await gateway('diff', '1')).toMatchObject({ stdout: '', stderr: 'revisions 1 and 3 are equal\n' });
  expect(await gateway('rollback', '99')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('there is no configuration revision 99'),
  });
  // Another release may have accepted a configuration that this release rejects.
  await storeUnchecked(client, { rotues: [] }, 3);
  await client.gateway.apply({ routes: [] }, { base: 4 });
  expect(await gateway('rollback', '4')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('revision 4: rotues: there is no such field'),
  });
  await storeUnchecked(client, { routes: [{ to: 'a', timeout: 'long' }] }, 5);
  expect(await gateway('apply', file)).toMatchObject({
    status: 0,
    stderr: expect.stringContaining(
      'the live configuration is from another release, so everything is shown as new\n',
    ),
  });
});

test('apply waits until all gateways use the configuration, and lists those that do not', async () => {
  const { client, gateway, write } = await createSettingsFixture();
  const settings = await followSettings(client);
  const served = await serveGateway({
    guard: ALLOW_ALL,
    client,
    settings,
    signals: false,
    limits: { noticeMs: 1 },
  });
  try {
    await until(
      'the gateway in the registry',
      async () => (await client.registry.lookup('kvorum-gateway')).length === 1,
    );
    const apart = { service: 'kvorum-gateway', address: '127.0.0.1', port: 2, meta: { config: 'file' } };
    await client.registry.registerOnce(apart);
    const file = await write(FIRST);
    expect(await gateway('apply', file)).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/revision 1 is live\n1 of 1 gateways in \d+ ms\n$/),
    });
    expect(settings.table.revision).toBe(1);
    const old = { service: 'kvorum-gateway', address: '127.0.0.1', port: 1, meta: { config: '1' } };
    await client.registry.registerOnce(old);
    await write(SECOND);
    expect(await gateway('apply', file, '--timeout', '6s')).toMatchObject({
      status: 4,
      stderr: expect.stringMatching(
        /still waiting: 127.0.0.1:1 has revision 1\n.*127.0.0.1:1 has revision 1 \(GATEWAY_BEHIND\)/s,
      ),
    });
  } finally {
    await served.close();
    settings.close();
  }
});
