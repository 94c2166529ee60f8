import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { serveGateway } from '../../../../src/apps/gateway/serve-gateway.ts';
import { followSettings, readCachedSettings } from '../../../../src/apps/gateway/settings/follow-settings.ts';
import { serveShop } from '../../../../src/apps/shop/serve-shop.ts';
import { type Client, connect } from '../../../../src/client/client.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { startService } from '../../../service/fixture.ts';
import { storeUnchecked } from '../../../support/store-unchecked.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { ALLOW_ALL } from '../allow-all.ts';

const TIMEOUT_MS = 60_000;
const WAIT = { what: 'the settings', timeoutMs: TIMEOUT_MS };

let cluster: InProcessCluster;
let client: Client;
let keep: string;

beforeEach(async () => {
  keep = join(temporaryDirectory(), 'settings.json');
  cluster = await InProcessCluster.start(1);
  client = connect(cluster.address(1), { timeoutMs: TIMEOUT_MS });
  await until('the version of this release', async () => {
    const { clusterVersion, protocol } = await client.status(cluster.address(1));
    return clusterVersion === protocol;
  });
});

afterEach(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

test('gateways watch the store, keep the last valid configuration, and can start without the store', async () => {
  const live = await followSettings(client, { keep });
  expect([live.table.revision, live.table.routes.length]).toEqual([0, 6]);
  const reached = (revision: number): Promise<true> => until(WAIT, () => live.table.revision === revision);
  await client.gateway.apply({ shop: false, routes: [{ path: '/a', to: 'a' }] }, { base: 0, author: 'ann' });
  await reached(1);
  expect(live.table.routes.map(({ name }) => name)).toEqual(['/a']);

  await storeUnchecked(client, { rotues: [] }, 1);
  await until(WAIT, () => live.problem);
  expect(live.problem).toContain('revision 2 of the configuration: rotues: there is no such field');
  expect(live.table.revision).toBe(1);
  const late = await followSettings(client);
  expect([late.table.revision, late.problem]).toEqual([1, live.problem]);
  late.close();

  await client.gateway.rollback(1, { base: 2 });
  await reached(3);
  expect(live.problem).toBeUndefined();
  await until(WAIT, async () => (await readCachedSettings(keep))?.revision === 3);
  live.close();

  await cluster.nodes.get(1)?.stop();
  const alone = await followSettings(client, { keep, startMs: 1 });
  expect([alone.table.revision, alone.table.routes.length]).toEqual([3, 1]);
  alone.close();
});

test('a gateway reports missing permission to read the configuration, and loads it once permitted', async () => {
  await client.gateway.apply({ shop: false, routes: [{ path: '/a', to: 'a' }] }, { base: 0 });
  await client.auth.addUser('ann', { password: 'open sesame', roles: ['admin'] });
  await client.auth.addUser('front', { password: 'open sesame', roles: ['service'] });
  await client.auth.setMode('on');
  const [admin, front] = ['ann', 'front'].map((user) =>
    connect(cluster.address(1), { timeoutMs: TIMEOUT_MS, user, password: 'open sesame' }),
  );
  const live = await followSettings(front as Client, { startMs: 1 });
  expect(await until(WAIT, () => live.problem)).toContain('front may not read gateway "settings"');
  await (admin as Client).auth.updateUser('front', { roles: ['gateway'] });
  // If the role arrives between the watch and the read, the denied watch remains a problem until its retry.
  await until(WAIT, () => live.problem === undefined);
  expect(live.table.revision).toBe(1);
  live.close();
  await Promise.all([admin?.close(), front?.close()]);
});

test('a gateway is not ready until it knows its configuration, which may be that none was applied', async () => {
  await cluster.stop(1);
  const keepInstances = `${keep}.instances`;
  const settings = await followSettings(client, { keep, keepInstances, startMs: 1 });
  const gateway = await serveGateway({
    guard: ALLOW_ALL,
    client,
    settings,
    signals: false,
    limits: { noticeMs: 0 },
  });
  const statuses = () =>
    Promise.all(
      ['/livez', '/metrics', '/readyz', '/readyz?verbose', '/a'].map(
        async (path) =>
          (await fetch(`${/metrics|verbose/.test(path) ? gateway.metricsUrl : gateway.url}${path}`)).status,
      ),
    );
  expect(await statuses()).toEqual([200, 200, 503, 503, 503]);
  await cluster.startNode(1);
  await until(WAIT, () => readCachedSettings(keep));
  expect(await statuses()).toEqual([200, 200, 200, 200, 404]);
  await gateway.close();
  settings.close();

  await cluster.stop(1);
  const isUnknown = async (): Promise<boolean | undefined> => {
    const source = await followSettings(client, { keep, keepInstances, startMs: 1 });
    source.close();
    return source.isUnknown;
  };
  expect(await isUnknown()).toBe(false);
  writeFileSync(keepInstances, '{}');
  writeFileSync(keep, 'damaged');
  expect(await isUnknown()).toBe(true);
  // A directory may hold only the instances.
  rmSync(keep);
  expect(await isUnknown()).toBe(false);
});

test('a gateway that rejects the only configuration uses its cached one, but never the default routes', async () => {
  const running = await followSettings(client, { keep, startMs: TIMEOUT_MS });
  await until(WAIT, () => readCachedSettings(keep));
  await storeUnchecked(client, { rotues: [] }, 0);
  await until(WAIT, async () => (await readCachedSettings(keep)) === undefined);
  const started = await followSettings(client, { startMs: TIMEOUT_MS });
  writeFileSync(`${keep}.other`, JSON.stringify({ revision: 7, document: '{}' }));
  const cached = await followSettings(client, { keep: `${keep}.other`, startMs: TIMEOUT_MS });
  const all = [running, started, cached];
  expect(all.map(({ isUnknown }) => isUnknown)).toEqual([true, true, false]);
  for (const { problem } of all) expect(problem).toContain('rotues');
  await client.gateway.apply({}, { base: 1 });
  await until(WAIT, () => all.every(({ table, isUnknown }) => table.revision === 2 && !isUnknown));
  for (const file of [keep, `${keep}.other`])
    await until(WAIT, async () => (await readCachedSettings(file))?.revision === 2);
  for (const each of all) each.close();
});

test("without a configuration, a gateway publishes only Kvorum's own shop, and with one only what it names", async () => {
  const settings = await followSettings(client);
  const gateway = await serveGateway({
    client,
    settings,
    guard: ALLOW_ALL,
    signals: false,
    limits: { noticeMs: 0 },
  });
  const shop = await serveShop({ client, signals: false, noticeMs: 1, services: ['products'] });
  const api = { openapi: '3.1.0', paths: { '/v1/users/internal': { get: {} } } };
  await startService({ service: 'users', store: client, openapi: '/openapi.json' }, (_, response) =>
    response.end(JSON.stringify(api)),
  );
  const statuses = () =>
    Promise.all(['users', 'products'].map(async (name) => (await fetch(`${gateway.url}/v1/${name}`)).status));
  await expect.poll(statuses).toEqual([503, 200]);
  expect(await (await fetch(`${gateway.url}/openapi.json`)).text()).not.toContain('/internal');
  await storeUnchecked(client, { routes: [], sharedKey: true }, 0);
  await expect.poll(statuses).toEqual([404, 404]);
  await client.gateway.apply({ shop: true }, { base: 1 });
  await expect.poll(statuses).toEqual([200, 200]);
  await Promise.all([gateway.close(), shop.close()]);
  settings.close();
});

test('a gateway serves a stored configuration that loses a guard, although `apply` refuses it', async () => {
  const routes = [
    { path: '/admin/*', to: 'app', allow: '10.0.0.0/8' },
    { host: 'a.test', to: 'app' },
  ];
  await storeUnchecked(client, { routes }, 0);
  const live = await followSettings(client);
  live.close();
  expect([live.table.revision, live.problem]).toEqual([1, undefined]);
});
