import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { issueCertificate } from '../../../../src/lib/x509/issue-certificate.ts';
import { CA } from '../../../lib/tls/certificate-files.ts';
import { clientOf, startEcho } from '../../../service/grpc-fixture.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { PlainClient, startInstance } from '../proxy/gateway-fixture.ts';
import { startBySettings } from './filters-fixture.ts';

function describeRequest({ url, headers }: IncomingMessage): string {
  return `${headers.host} ${url} ${String(headers['x-forwarded-prefix'] ?? '-')}`;
}

test('a service gets the rewritten path below that of its URL, and the chosen Host', async () => {
  const instance = await startInstance(
    (request, response) => {
      const location = new URL(request.url ?? '', 'http://a').searchParams.get('to');
      response.writeHead(200, location === null ? {} : { location }).end(describeRequest(request));
    },
    (server) =>
      server.on('upgrade', (request: IncomingMessage, socket) =>
        socket.end(
          `HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n${describeRequest(request)}`,
        ),
      ),
  );
  const url = await startBySettings({
    routes: [
      { path: '/api/*', to: 'based', rewrite: '/v2/*' },
      { path: '/stripped/*', to: 'based', strip: true, hostHeader: 'route.example:81' },
      { path: '/t/*', to: 'plain', rewrite: [{ from: '/t/{tenant}/*', to: '/*' }] },
    ],
    services: {
      based: { urls: [`${instance}/base/`], host: 'in.example' },
      plain: { urls: [instance], host: 'in.example' },
    },
  });
  const paths = ['/api/a%20b?c=%2F', '/stripped', '/stripped/', '/t/acme/a', '/t/acme?a'];
  expect(await Promise.all(paths.map(async (path) => (await fetch(url + path)).text()))).toEqual([
    'in.example /base/v2/a%20b?c=%2F -',
    'route.example:81 /base /stripped',
    'route.example:81 /base/ /stripped',
    'in.example /a /t/acme',
    'in.example /?a /t/acme',
  ]);
  const upgrade = 'GET /api/ws HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n';
  expect(await new PlainClient(url).send(upgrade).until(' -')).toMatch(
    / 101 .*in\.example \/base\/v2\/ws -$/s,
  );
  const locationOf = async (path: string, to: string): Promise<string | null> =>
    (await fetch(`${url}${path}?to=${encodeURIComponent(to)}`)).headers.get('location');
  expect(await locationOf('/api/a', 'http://in.example/base/v2/b?c')).toBe('/api/b?c');
  for (const origin of ['http://in.example:80', 'https://IN.example:443', '//in.example'])
    expect(await locationOf('/api/a', `${origin}/base/v2/b`)).toBe('/api/b');
  expect(await locationOf('/t', 'http://in.example:443/a')).toBe('http://in.example:443/a');
  expect(await locationOf('/api/a', 'http://in.example/base/v22')).toBe('http://in.example/base/v22');
  expect(await locationOf('/api/a', 'http://out.example/base/v2/b')).toBe('http://out.example/base/v2/b');
  expect(await locationOf('/t', 'http://in.example//out.example')).toBe('/out.example');
});

test.each(['http1', 'h2'] as const)(
  "a service's host is the TLS server name and the authority, also of health checks, in %s",
  async (protocol) => {
    const ca = `${temporaryDirectory()}/ca.pem`;
    writeFileSync(ca, CA.cert);
    const seen = new Set<string>();
    const options = { ...issueCertificate(CA, { hosts: ['in.example'] }), allowHTTP1: true };
    const server = createSecureServer(options, ({ url, headers, socket }, response) => {
      seen.add(`${String((socket as TLSSocket).servername)} ${headers[':authority'] ?? headers.host} ${url}`);
      response.end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const urls = [`https://127.0.0.1:${(server.address() as AddressInfo).port}/base`];
    const url = await startBySettings({
      routes: [{ to: 'a' }],
      services: { a: { urls, protocol, host: 'in.example:8443', tls: { ca }, health: '/up' } },
    });
    await until('a healthy instance', async () => (await fetch(`${url}/a`)).ok && seen.size === 2);
    expect([...seen].toSorted()).toEqual([
      'in.example in.example:8443 /base/a',
      'in.example in.example:8443 /up',
    ]);
  },
);

test('a rewrite renames a gRPC method', async () => {
  const url = await startBySettings({
    routes: [{ path: '/echo.Echo/*', to: 'a', rewrite: [{ from: '/{name}/Missing', to: '/{name}/Say' }] }],
    services: { a: { urls: [(await startEcho('one')).url], protocol: 'grpc' } },
  });
  expect(await clientOf(url).ask('missing')('hello')).toContain('one hello');
});

test('header rules expand variables once, from values that clients cannot use to add headers', async () => {
  const instance = await startInstance(({ headers }, response) => response.end(JSON.stringify(headers)));
  const set = {
    'X-Real-IP': '{{clientAddress}}',
    'x-url': '{{method}} {{scheme}}://{{host}}{{uri}}',
    'x-path': '{{route}} {{path}}',
    'x-copy': '{{header.X-From}}',
    'x-absent': '{{header.x-none}}',
    'x-forged': '{{header.x-forwarded-for}}',
    'x-literal': '$host {{other}}',
  };
  const responseHeaders = { set: { 'x-id': '{{requestId}}' } };
  const url = await startBySettings({
    routes: [
      { name: 'shop', path: '/a/*', to: 'a', strip: true, requestHeaders: { set }, responseHeaders },
      { path: '/closed', to: 'a', maintenance: true, responseHeaders },
    ],
    services: { a: { urls: [instance], requestHeaders: { add: { 'x-both': '{{header.x-from}}' } } } },
  });
  const sent = 'x-from: {{host}}\r\nx-absent: mine\r\nX_Real_IP: 1\r\nx-forwarded-for: 1';
  const ask = (path: string): Promise<string> =>
    new PlainClient(url).send(`GET ${path} HTTP/1.0\r\nHost: a.example\r\n${sent}\r\n\r\n`).untilClosed();
  const response = await ask('/a/./%0d%0ab:?c=%0a');
  const headers = JSON.parse(response.slice(response.indexOf('\r\n\r\n'))) as object;
  expect(headers).toMatchObject({
    'x-real-ip': '127.0.0.1',
    'x-url': 'GET http://a.example/a/%0D%0Ab:?c=%0a',
    'x-path': 'shop /a/%0D%0Ab:',
    'x-copy': '{{host}}',
    'x-both': '{{host}}',
    'x-literal': '$host {{other}}',
  });
  expect(Object.keys(headers).filter((name) => /absent|forged|_/.test(name))).toEqual([]);
  for (const text of [response, await ask('/closed')])
    expect(text).toMatch(/x-id: (\S{36})\r\n.*x-request-id: \1\r\n/s);
});

/** Starts a gateway whose service returns its URL, and the request's `x-location` and `x-cookie` as response headers. */
async function startMapping(): Promise<{ readonly url: string; readonly instance: string }> {
  const instance = await startInstance(({ url, headers }, response) => {
    const [location = '/', cookie = 'a=1'] = [headers['x-location'], headers['x-cookie']];
    response.writeHead(200, { location: String(location), 'set-cookie': cookie, 'x-url': url }).end();
  });
  const url = await startBySettings({
    routes: [
      { path: '/docs/*', to: 'below', strip: true },
      { path: '/manual/*', to: 'whole', rewrite: '/app/*', mapPaths: true },
      { path: '/wiki/*', to: 'whole', strip: true, mapPaths: true },
      { path: '/u/*', to: 'whole', rewrite: [{ from: '/u/{id}', to: '/users/{id}' }] },
      { path: '/t/*', to: 'whole', rewrite: [{ from: '/t/{tenant}/*', to: '/*' }], mapPaths: true },
      { path: '/always/*', to: 'whole', strip: true, mapLocation: true },
      { path: '/never/*', to: 'whole', strip: true, mapLocation: false },
      { path: '/posted', method: 'POST', to: 'whole' },
      { path: '/*', to: 'whole' },
      { path: '/health', to: 'whole' },
      { path: '/files/*', to: 'whole' },
      { path: '/~ann/*', to: 'whole' },
      { path: '/guarded/*', to: 'whole', forwardAuth: { to: 'below', timeout: '1m' } },
    ],
    services: { below: { urls: [`${instance}/app`] }, whole: { urls: [instance] } },
  });
  return { url, instance };
}

async function responseHeader(
  url: string,
  path: string,
  name: string,
  sent = '',
): Promise<string | undefined> {
  const client = new PlainClient(url).send(`GET ${path} HTTP/1.0\r\nHost: a.example\r\n${sent}\r\n`);
  return new RegExp(`^${name}: (.*)$`, 'im').exec(await client.untilClosed())?.[1];
}

test("a Location comes back under the public path, and with mapPaths so does a cookie's path", async () => {
  const { url, instance } = await startMapping();
  for (const [path, location, expected = location] of [
    ['/docs/a', 'https://a.example/app/a/?b#c', 'https://a.example/docs/a/?b#c'],
    ['/docs/a', `${instance}/app/a/`, '/docs/a/'],
    ['/docs/a', 'http://a.example/login'],
    ['/docs/a', 'http://b.example/app/a'],
    ['/docs/a', '/app/a'],
    ['/manual/a', '/app/a', '/manual/a'],
    ['/manual/a', 'app/a'],
    ['/wiki/a', 'http://a.example/b', 'http://a.example/wiki/b'],
    ['/wiki/a', 'http://a.example/wiki/b'],
    ['/wiki/a', `${instance}/wiki/b`, '/wiki/b'],
    ['/u/1', 'http://a.example/users/2', 'http://a.example/u/2'],
    ['/files/a', 'http://a.example'],
    ['/wiki/a', 'http://a.example/files/out?next=/b#c'],
    ['/wiki/a', 'http://a.example/health#c'],
    ['/wiki/a', 'http://a.example/posted', 'http://a.example/wiki/posted'],
    ['/wiki/a', `${instance}/files/out`, '/wiki/files/out'],
    ['/always/a', 'http://a.example/files/out', 'http://a.example/always/files/out'],
    ['/never/a', 'http://a.example/b'],
    ['/never/a', `${instance}/b`],
  ] as const)
    expect(await responseHeader(url, path, 'location', `x-location: ${location}\r\n`)).toBe(expected);
  for (const [path, cookie, expected = cookie] of [
    ['/docs/a', 'a=1; Path=/app'],
    ['/manual/a', 'a=1; path=/app/b; Secure', 'a=1; path=/manual/b; Secure'],
    ['/manual/a', 'a=1; Path=/'],
    ['/wiki/a', 'a=1; Path=/', 'a=1; Path=/wiki'],
    ['/wiki/a', '__Host-a=1; Path=/'],
    ['/t/x;Domain=y/a', 'a=1; Path=/', 'a=1; Path=/t/x%3BDomain=y'],
  ] as const)
    expect(await responseHeader(url, path, 'set-cookie', `x-cookie: ${cookie}\r\n`)).toBe(expected);
});

test("percent-escapes keep the client's spelling, except letters in the segments that were authorized", async () => {
  const { url } = await startMapping();
  for (const [path, expected] of [
    ['/files/%7e%c3%A4%41%2e', '/files/%7e%c3%A4%41%2e'],
    ['/%64ocs//x/%2e%2E/%7Ea', '/app/%7Ea'],
    ['/manual/%c3%a4', '/app/%c3%a4'],
    ['/u/%7e%c3%a4', '/users/%7e%c3%a4'],
    ['/%68ealth', '/health'],
    ['/%66iles/%61', '/files/%61'],
    ['/%7eann/%7e', '/~ann/%7e'],
    ['/guarded/%61%7e%c3%a4', '/guarded/a%7e%c3%a4'],
  ] as const)
    expect(await responseHeader(url, path, 'x-url')).toBe(expected);
});
