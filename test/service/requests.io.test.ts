import type { ServerResponse } from 'node:http';
import { expect, test } from 'vitest';
import type { FoundRequests } from '../../src/service/handled-request.ts';
import { findRequest, lastRequests } from '../../src/service/requests/find-requests.ts';
import { startGateway } from '../apps/gateway/proxy/gateway-fixture.ts';
import { setUpNodes } from '../node/set-up-nodes.ts';
import { until } from '../support/until.ts';
import { startService, urlOf } from './fixture.ts';

test('a request is traced from the gateway through all services, including their calls to the store', async () => {
  const { client: store } = await setUpNodes(1);
  const count = async (response: ServerResponse): Promise<void> => {
    await store.kv.get('secret-key');
    response.writeHead(500).end();
  };
  const sell = async (response: ServerResponse): Promise<void> => {
    await store.kv.put('secret-key', 'secret-value');
    const { status } = await shop.call('stock').fetch('/7?token=secret');
    response.writeHead(status).end();
  };
  await startService({ store, service: 'stock', id: 'stock-1' }, (_, response) => void count(response));
  const shop = await startService(
    { store, service: 'shop', id: 'shop-1' },
    (_, response) => void sell(response),
  );
  const { url } = await startGateway({ services: { shop: [] } }, { client: store });
  const response = await until('an answer of the shop', async () => {
    const response = await fetch(`${url}/shop`);
    return response.status === 500 ? response : undefined;
  });
  const id = response.headers.get('x-request-id') ?? '';
  const { requests, silent } = await until('the gateway in the registry', async () => {
    const found = await findRequest(store, id);
    return found.requests.length === 3 ? found : undefined;
  });
  expect(silent).toEqual([]);
  expect((await findRequest(store, ` ${id.toUpperCase()}`)).requests).toHaveLength(3);
  const [gateway, outer, inner] = requests;
  expect(gateway).toMatchObject({ service: 'kvorum-gateway', status: 500 });
  expect(gateway?.parts.at(-1)).toMatchObject({ kind: 'call', instance: 'shop-1' });
  expect(outer).toMatchObject({
    service: 'shop',
    instance: 'shop-1',
    parent: gateway?.parts.at(-1)?.span,
    parts: [
      { kind: 'store', name: 'kv put', outcome: 'ok' },
      // The first call looks up the instances.
      { kind: 'store', name: 'registry lookup', outcome: 'ok' },
      { kind: 'call', name: 'stock', instance: 'stock-1', outcome: '500' },
    ],
  });
  expect(inner).toMatchObject({
    service: 'stock',
    path: '/7',
    parent: outer?.parts[2]?.span,
    state: 'failed',
  });
  expect(JSON.stringify(requests)).not.toContain('secret');
  expect((await lastRequests(store, 10)).requests[0]).toMatchObject({ id, to: 'shop' });
  const direct = 'without-a-gateway';
  await fetch(`${urlOf(shop)}/direct`, { headers: { 'x-request-id': direct } });
  const listed = (await lastRequests(store, 10, { withServices: true })).requests;
  expect([id, direct].map((each) => listed.filter((request) => request.id === each))).toMatchObject([
    [{ service: 'kvorum-gateway' }],
    [{ service: 'shop', to: 'shop', path: '/direct' }],
  ]);
});

test('a service shows its recent requests only to internal callers', async () => {
  const { client: store } = await setUpNodes(1);
  const service = await startService({ store, service: 'web' }, (_, response) => response.end('mine'));
  const path = `${urlOf(service)}/_kvorum/requests`;
  await (await fetch(urlOf(service), { headers: { 'x-request-id': 'known' } })).text();
  const { requests } = (await (await fetch(`${path}/known`)).json()) as FoundRequests;
  expect(requests).toMatchObject([{ id: 'known', status: 200, state: 'good', parts: [] }]);
  const forwarded = await fetch(path, { headers: { 'x-forwarded-for': '10.0.0.1' } });
  expect(await forwarded.text()).toBe('mine');
});
