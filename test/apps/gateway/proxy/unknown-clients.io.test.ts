import { expect, test } from 'vitest';
import { startWithSettings } from '../https/https-fixture.ts';
import { PlainClient, startInstance } from './gateway-fixture.ts';

const binary = (command: number, family: number, addresses = ''): string =>
  `\r\n\r\n\0\r\nQUIT\n${String.fromCharCode(command, family, 0, addresses.length)}${addresses}`;

/** Starts a gateway behind a balancer that is internal, trusted and allowed. Its service responds with `X-Forwarded-For`. */
async function start() {
  const urls = [await startInstance(({ headers }, response) => response.end(headers['x-forwarded-for']))];
  const balancer = ['127.0.0.1'];
  const { url } = await startWithSettings({
    proxyProtocol: balancer,
    trustedProxies: balancer,
    routes: [
      { path: '/listed', to: 'app', allow: ['0.0.0.0/0'] },
      { path: '/open', to: 'app' },
    ],
    services: { app: { urls } },
  });
  const get = (header: string, path: string, fields = ''): Promise<string> =>
    new PlainClient(url)
      .send(`${header}GET ${path} HTTP/1.1\r\nHost: a\r\n${fields}Connection: close\r\n\r\n`)
      .untilClosed();
  const paths = ['/listed', '/metrics', '/_kvorum/requests', '/open', '/livez', '/readyz'];
  const statuses = (header: string): Promise<number[]> =>
    Promise.all(paths.map(async (path) => Number((await get(header, path)).split(' ')[1])));
  return { get, statuses };
}

test.each([
  ['UNKNOWN', 'PROXY UNKNOWN\r\n'],
  ['no address family', binary(0x21, 0)],
  ['a Unix socket', binary(0x21, 0x31, '\0'.repeat(216))],
  ['UDP', binary(0x21, 0x12, '\n'.repeat(12))],
])('a client that is proxied with %s is neither allowed, internal nor a trusted proxy', async (_, header) => {
  const { get, statuses } = await start();
  expect(await statuses(header)).toEqual([403, 404, 404, 200, 200, 200]);
  expect(await get(header, '/open', 'X-Forwarded-For: 10.0.0.1\r\n')).toMatch(/\r\nunknown$/);
});

test("a LOCAL connection is the balancer's own", async () => {
  const { statuses } = await start();
  expect(await statuses(binary(0x20, 0))).toEqual([200, 404, 404, 200, 200, 200]);
});
