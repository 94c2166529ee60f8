import { expect, onTestFinished, test } from 'vitest';
import { serveShop, type ShopServer } from '../../../src/apps/shop/serve-shop.ts';
import type { Client } from '../../../src/client/client.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { clientOf, setUp } from '../../client/fixture.ts';
import type { ScriptedCluster } from '../../client/scripted-cluster.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { SERVICE_KEY } from './shop-fixture.ts';

/** Timeout of the shop's calls on a stopped clock. */
const STORE_MS = 50;

interface Started {
  readonly cluster: ScriptedCluster;
  readonly client: Client;
  readonly server: ShopServer;
}

/** Starts a shop on a cluster with scripted failures. */
async function start(storeMs: number): Promise<Started> {
  const { cluster, client } = await setUp(1);
  const options = { signals: false, noticeMs: 1, serviceKey: SERVICE_KEY, limits: { storeMs } };
  const server = await serveShop({ client, ...options });
  onTestFinished(() => server.close());
  return { cluster, client, server };
}

function addProduct({ url }: ShopServer, key: string): Promise<Response> {
  const price = { amountMinor: 1, currency: 'EUR' };
  return fetch(`${url}/v1/products`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${SERVICE_KEY}`,
      'content-type': 'application/json',
      'idempotency-key': key,
    },
    body: JSON.stringify({ sku: 'mug', name: 'Mug', price, stock: 1 }),
  });
}

test('without a quorum, requests get 503 with Retry-After', async () => {
  const { cluster, server } = await start(STORE_MS);
  using clock = StoppedClock.ofClients();
  cluster.fault = () => {
    clock.advance(STORE_MS);
    return 'NO_LEADER';
  };
  const response = await fetch(`${server.url}/v1/products`);
  expect(response.status).toBe(503);
  expect(response.headers.get('retry-after')).toBe('1');
  expect(await response.json()).toMatchObject({ code: 'unavailable', retryable: true });
  cluster.fault = () => undefined;
  expect((await fetch(`${server.url}/v1/products`)).status).toBe(200);
});

test('a change with an unknown outcome gets 504, and its retry takes effect once', async () => {
  const { cluster, server } = await start(STORE_MS);
  using clock = StoppedClock.ofClients();
  expect((await fetch(`${server.url}/v1/products`)).status).toBe(200);
  cluster.fault = (frame) => {
    if (frame.kind !== 'command' || frame.machine !== 'shop') return undefined;
    clock.advance(STORE_MS);
    return 'mute';
  };
  const response = await addProduct(server, 'once');
  expect(response.status).toBe(504);
  expect(await response.json()).toMatchObject({
    code: 'unknown-outcome',
    outcome: 'unknown',
    retryable: true,
  });
  cluster.fault = () => undefined;
  expect((await addProduct(server, 'once')).status).toBe(201);
  const { items } = (await (await fetch(`${server.url}/v1/products`)).json()) as {
    readonly items: unknown[];
  };
  expect(items).toHaveLength(1);
});

test('a session that is revoked while the watches are down is rejected immediately', async () => {
  const { cluster, client, server } = await start(5_000);
  // A session from 1970 would not be served from the cache.
  cluster.wallMs = Date.now;
  const { users } = client.shop;
  await users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const started = await users.startSession({ name: 'ada', password: 'p' });
  const headers = { authorization: `Bearer ${started?.token}` };
  const status = async (): Promise<number> => (await fetch(`${server.url}/v1/sessions`, { headers })).status;
  expect([await status(), await status()]).toEqual([200, 200]);
  cluster.fault = (frame) => (frame.kind === 'watch' ? 'NO_LEADER' : undefined);
  for (const node of cluster.nodes) node.cut();
  expect(await status()).toBe(200);
  await clientOf(cluster.endpoints).shop.users.endSessions(started?.user.userId ?? 0);
  expect(await status()).toBe(401);
});

test("a session is renewed once a day, even if the cluster's clock is wrong", async () => {
  // This cluster's timestamps are all in 1970.
  const { cluster, client, server } = await start(5_000);
  const { users } = client.shop;
  await users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const { token = '' } = (await users.startSession({ name: 'ada', password: 'p' })) ?? {};
  const renewals = (): number => cluster.seen.filter(({ frame }) => isRenewal(frame)).length;
  for (let request = 0; request < 5; request++)
    await fetch(`${server.url}/v1/users/me`, { headers: { authorization: `Bearer ${token}` } });
  await until('a renewal', () => renewals() > 0);
  expect(renewals()).toBe(1);
});

function isRenewal(frame: ClientFrame): boolean {
  return frame.kind === 'command' && (frame.body as { readonly kind?: string }).kind === 'renew-session';
}

test('a shop whose store was replaced fails its health checks, and asks for a restart', async () => {
  const { cluster, server } = await start(5_000);
  const status = async (path: string): Promise<number> => (await fetch(`${server.url}${path}`)).status;
  await until('the shop to be ready', () => cluster.revision > 0);
  expect([await status('/livez'), await status('/readyz'), await status('/v1/products')]).toEqual([
    200, 200, 200,
  ]);
  const warnings = captureWarnings();
  cluster.clusterId = 'restored';
  for (const node of cluster.nodes) node.cut();
  await until('the warning', () => warnings.length > 0);
  expect(warnings[0]?.message).toContain('now a different cluster');
  expect([await status('/livez'), await status('/readyz')]).toEqual([503, 503]);
  const response = await fetch(`${server.url}/v1/products`);
  expect([response.status, await response.json()]).toMatchObject([503, { code: 'unavailable' }]);
});
