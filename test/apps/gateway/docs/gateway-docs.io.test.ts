import { once } from 'node:events';
import { get, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { GatewayDocs } from '../../../../src/apps/gateway/docs/gateway-docs.ts';
import { serveShop } from '../../../../src/apps/shop/serve-shop.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { RouteTable } from '../../../../src/routing/gateway-route.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { compileSettings } from '../../../../src/routing/routes/compile-settings.ts';
import { setUp } from '../../../client/fixture.ts';
import { listen, startService } from '../../../service/fixture.ts';
import { undocumentedFields } from '../../shared/undocumented-fields.ts';

function docsHandler(docs: GatewayDocs, table: () => RouteTable): RequestListener {
  return ({ method = '', url: path = '', headers: { host: authority = '' } }, response) => {
    const found = docs.responseTo({ method, path, authority }, table());
    if (found === undefined) response.writeHead(404).end();
    else void found.then(({ status, fields, body }) => response.writeHead(status, [...fields]).end(body));
  };
}

/** Starts a server with the API documentation of a gateway that has this configuration. Returns its URL. */
async function startDocs(client: Client, settings: GatewaySettings): Promise<string> {
  const docs = new GatewayDocs(client);
  const table = compileSettings(settings, { revision: 7 });
  const server = await listen(docsHandler(docs, () => table));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

// oxlint-disable-next-line typescript/no-explicit-any -- tests compare it with what they expect
async function readApi(url: string): Promise<any> {
  return (await fetch(`${url}/openapi.json`)).json();
}

/** Starts a service that serves this text as its OpenAPI document. */
async function describeService(client: Client, service: string, text: string): Promise<void> {
  await startService({ service, store: client, openapi: '/api.json' }, ({ url }, response) => {
    response.writeHead(url === '/api.json' ? 200 : 404).end(text);
  });
}

const USER = { type: 'object', properties: { boss: { $ref: '#/components/schemas/User' } } };
const REPORTS = {
  openapi: '3.0.3',
  info: { title: 'Reports', version: '1' },
  servers: [{ url: 'https://reports.internal/api/' }],
  security: [{ login: [] }],
  paths: {
    '/sales/{year}': {
      parameters: [{ name: 'year', in: 'path', required: true, schema: { type: 'integer' } }],
      get: {
        operationId: 'sales',
        summary: 'Sales <b>of a year</b>',
        responses: { 200: { content: { 'application/json': { schema: USER } } } },
      },
      post: {
        requestBody: { content: { 'application/json': { schema: { $ref: '#/components/schemas/User' } } } },
      },
    },
  },
  components: {
    schemas: { User: USER, Unused: {} },
    securitySchemes: { login: { type: 'http', scheme: 'bearer' } },
  },
};

test('one document describes all routes, under the paths that callers use', async () => {
  const { client } = await setUp(1);
  await describeService(client, 'reports', JSON.stringify(REPORTS));
  const routes = [
    { path: '/numbers/*', to: 'reports', strip: true, method: 'GET', deprecated: '2020-01-01' },
    { path: '/hidden/*', to: 'others' },
    { path: '/ended/*', to: 'reports', strip: true, sunset: '2020-01-01' },
  ];
  const api = await readApi(await startDocs(client, { routes, shop: false }));
  expect(Object.keys(api.paths)).toEqual(['/numbers/api/sales/{year}']);
  expect(api.paths['/numbers/api/sales/{year}']).toEqual({
    get: {
      operationId: 'reports.sales',
      summary: 'Sales <b>of a year</b>',
      tags: ['reports'],
      deprecated: true,
      security: [{ 'reports.login': [] }],
      parameters: [{ name: 'year', in: 'path', required: true, schema: { type: 'integer' } }],
      responses: {
        200: {
          content: {
            'application/json': {
              schema: { type: 'object', properties: { boss: { $ref: '#/components/schemas/reports.User' } } },
            },
          },
        },
      },
    },
  });
  expect(Object.keys(api.components.schemas)).toEqual(['reports.User']);
  expect(api.components.securitySchemes).toEqual({ 'reports.login': { type: 'http', scheme: 'bearer' } });
});

test('the page lists operations of a newer version, and names the header that selects it', async () => {
  const { client } = await setUp(1);
  const sales = { get: { summary: 'Sales' } };
  await describeService(
    client,
    'next',
    '{"openapi": "3.1.0", "paths": {"/sales": {"get": {}}, "/costs": {"get": {}}}}',
  );
  await describeService(client, 'reports', JSON.stringify({ openapi: '3.1.0', paths: { '/sales': sales } }));
  const routes = [
    { path: '/*', to: 'next', version: '2' },
    { path: '/*', to: 'reports' },
  ];
  const { paths, info } = await readApi(await startDocs(client, { routes, shop: false }));
  expect(paths['/sales'].get.summary).toBe('Sales');
  expect(paths['/costs'].get.parameters).toEqual([
    { name: 'api-version', in: 'header', required: true, description: '2', schema: { const: '2' } },
  ]);
  expect(info.description).toBe('Services: reports, next.');
});

test('the page omits operations that callers reach only by an unknown version', async () => {
  const { client } = await setUp(1);
  await describeService(client, 'web', '{"openapi": "3.1.0", "paths": {"/sales": {"get": {}}}}');
  const routes = [
    { path: '/sales', to: 'reports', version: '1' },
    { path: '/sales', to: 'next', version: '2' },
    { path: '/costs', to: 'next', version: '3' },
    { path: '/*', to: 'web' },
  ];
  expect((await readApi(await startDocs(client, { routes, shop: false }))).paths).toEqual({});
});

test("the page says where the gateway needs a token, even if the service's document does not", async () => {
  const { client } = await setUp(1);
  const paths = { '/open': { get: {} }, '/closed': { get: { security: [] } } };
  await describeService(client, 'reports', JSON.stringify({ openapi: '3.1.0', paths }));
  const routes = [
    { path: '/*', to: 'reports' },
    { path: '/closed', to: 'reports', use: 'partner' },
  ];
  const policies = { partner: { auth: 'key', tokenIn: 'query:access_token' } };
  const url = await startDocs(client, { routes, policies, shop: false });
  const api = await readApi(url);
  expect(api.paths['/open'].get.security).toBe(undefined);
  const ways = ['kvorum-gateway.token', 'kvorum-gateway.key', 'kvorum-gateway.query.access_token'];
  expect(api.paths['/closed'].get.security).toEqual(ways.map((way) => ({ [way]: [] })));
  const { securitySchemes } = api.components;
  expect(Object.keys(securitySchemes)).toEqual(ways);
  expect(securitySchemes[ways[2] ?? '']).toEqual({ type: 'apiKey', in: 'query', name: 'access_token' });
  expect(await (await fetch(`${url}/docs`)).text()).toContain('For callers with a token.');
});

test('the page lists the routes of the requested host, regardless of case, port and trailing dot', async () => {
  const { client } = await setUp(1);
  await describeService(client, 'reports', JSON.stringify(REPORTS));
  const routes = [{ host: 'reports.example.com', path: '/*', to: 'reports' }];
  const url = await startDocs(client, { routes, shop: false });
  for (const host of ['reports.example.com', 'Reports.example.com:80', 'reports.example.com.']) {
    const [response] = (await once(get(`${url}/openapi.json`, { headers: { host } }), 'response')) as [
      Readable,
    ];
    expect([host, (await json(response)) as object]).toMatchObject([
      host,
      { paths: { '/api/sales/{year}': {} } },
    ]);
  }
});

test('services that share one route are all listed as described', async () => {
  const { client } = await setUp(1);
  for (const name of ['search', 'search-next']) await describeService(client, name, JSON.stringify(REPORTS));
  const routes = [{ path: '/*', to: { search: 95, 'search-next': 5 } }];
  const { info } = await readApi(await startDocs(client, { routes, shop: false }));
  expect(info.description).toBe('Services: search, search-next.');
});

test("one page describes both the shop and a user's own service", async () => {
  const { client } = await setUp(1);
  const shop = await serveShop({ client, signals: false, noticeMs: 1 });
  onTestFinished(() => shop.close());
  await describeService(client, 'reports', JSON.stringify(REPORTS));
  const url = await startDocs(client, { routes: [{ path: '/api/*', to: 'reports' }], shop: true });
  const api = await readApi(url);
  const own = (await (await fetch(`${shop.url}/openapi.json`)).json()) as {
    readonly paths: Readonly<Record<string, object>>;
  };
  expect(Object.keys(api.paths).toSorted()).toEqual(
    [...Object.keys(own.paths), '/api/sales/{year}'].toSorted(),
  );
  const references = JSON.stringify(api).match(/(?<="\$ref":"#\/components\/schemas\/)[^"]+/g) ?? [];
  for (const name of references) expect([name, name in api.components.schemas]).toEqual([name, true]);
  const page = await fetch(`${url}/_kvorum/docs`);
  const html = await page.text();
  expect(await undocumentedFields(url)).toEqual([]);
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'");
  expect(html).toContain('<code>/v1/orders/{id}</code>');
  expect(html).toContain('Sales &#60;b&#62;of a year');
  expect(html).toContain('id="rate-limited"');
});

test('the page omits a service whose document is invalid, and gives the reason', async () => {
  const { client } = await setUp(1);
  const texts = ['no JSON', '[]', '{"openapi": "3.1.0", "paths": [1, {"get": 2}]}', '{"swagger": "2.0"}'];
  texts.push(`{"openapi": "3.1.0", "paths": {"/a": {"get": {"tags": 5, "security": 6, "parameters": [7]}}}}`);
  const nested = '['.repeat(20_000) + ']'.repeat(20_000);
  texts.push(`{"openapi": "3.1.0", "paths": {"/a": {"get": {"x-deep": ${nested}}}}}`);
  for (const [at, text] of texts.entries()) await describeService(client, `service-${at}`, text);
  const names = [...texts.map((_, at) => `service-${at}`), 'unknown'];
  const routes = names.map((name) => ({ path: `/${name}/*`, to: name, strip: true }));
  const url = await startDocs(client, { routes, shop: false });
  const { paths, info } = await readApi(url);
  expect(Object.keys(paths)).toEqual(['/service-4/a']);
  expect(info.description.split(/(?<=\.) |(?<=\)), /)).toMatchInlineSnapshot(`
    [
      "Services: service-4.",
      "Omitted: service-2 (no route matches the paths that it describes)",
      "service-5 (no route matches the paths that it describes)",
      "service-0 (its document is not JSON)",
      "service-1 (its document holds no JSON object)",
      "service-3 (its document is not in OpenAPI 3 format).",
    ]
  `);
  expect((await fetch(`${url}/docs`)).status).toBe(200);
});

test('the page gives the status with which a service refuses its document', async () => {
  const { client } = await setUp(1);
  await startService({ service: 'reports', store: client, openapi: '/api.json' }, (_, response) => {
    response.writeHead(404).end();
  });
  const routes = [{ path: '/*', to: 'reports' }];
  const { info } = await readApi(await startDocs(client, { routes, shop: false }));
  expect(info.description).toContain('reports (its document responded with status 404)');
});

test('while the store is unavailable, the last known documents are shown', async () => {
  const { client, cluster } = await setUp(1);
  await describeService(client, 'reports', JSON.stringify(REPORTS));
  const docs = new GatewayDocs(client);
  const settings = { routes: [{ path: '/api/*', to: 'reports' }], shop: false };
  // A new route table makes the gateway fetch the documents again.
  const server = await listen(docsHandler(docs, () => compileSettings(settings, { revision: 1 })));
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(Object.keys((await readApi(url)).paths)).toHaveLength(1);
  cluster.fault = () => 'NO_LEADER';
  expect(Object.keys((await readApi(url)).paths)).toHaveLength(1);
  cluster.fault = () => undefined;
});

test('an instance can only provide a document from its own server', async () => {
  const { client } = await setUp(1);
  let visits = 0;
  const other = await listen((_, response) => {
    visits++;
    response.end(JSON.stringify(REPORTS));
  });
  onTestFinished(() => void other.close());
  const openapi = `//127.0.0.1:${(other.address() as AddressInfo).port}/api.json`;
  await startService({ service: 'reports', store: client, openapi }, (_, response) => response.end('{}'));
  const api = await readApi(
    await startDocs(client, { routes: [{ path: '/*', to: 'reports' }], shop: false }),
  );
  expect([api.paths, visits]).toEqual([{}, 0]);
});
