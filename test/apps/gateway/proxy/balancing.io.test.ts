import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { StickyCookies } from '../../../../src/apps/gateway/instances/sticky-cookies.ts';
import { until } from '../../../support/until.ts';
import { startGateway, startInstance, startFixedResponder } from './gateway-fixture.ts';

/** Unencrypted sticky cookies. */
const OPEN_COOKIES: StickyCookies = {
  read: (service, header) => new RegExp(`${service}=(\\S+)`).exec(header)?.[1],
  write: (service, id) => `${service}=${id}`,
};

test('a sticky session keeps a client on its instance until that instance is gone', async () => {
  const servers = [1, 2, 3].map(() =>
    createServer((request, response) => response.end(request.headers.host)),
  );
  const urls = await Promise.all(
    servers.map(async (server) => {
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    }),
  );
  onTestFinished(() => {
    for (const server of servers) server.close();
  });
  const settings = { services: { a: urls }, service: { sticky: 'yes' as const } };
  const gateway = await startGateway(settings, { stickyCookies: OPEN_COOKIES });
  const first = (await fetch(`${gateway.url}/a`)).headers.get('set-cookie') ?? '';
  for (let round = 0; round < 20; round++) {
    const response = await fetch(`${gateway.url}/a`, { headers: { cookie: `x=1; ${first}` } });
    expect(response.headers.get('set-cookie')).toBe(null);
  }
  const server = servers[urls.indexOf(first.slice('a='.length))];
  server?.closeAllConnections();
  server?.close();
  const next = await fetch(`${gateway.url}/a`, { headers: { cookie: first } });
  expect(next.status).toBe(200);
  expect(next.headers.get('set-cookie')).not.toBe(first);
});

test('instances stay in use if all of them fail their health check', async () => {
  const starting = [1, 2].map(() =>
    startInstance(({ url }, response) => response.writeHead(url === '/a' ? 200 : 404).end()),
  );
  const gateway = await startGateway(
    { services: { a: await Promise.all(starting) }, service: { health: '/mistyped' } },
    { limits: { healthCheckMs: 20 } },
  );
  await until('failed checks of both', async () => {
    expect((await fetch(`${gateway.url}/a`)).status).toBe(200);
    const report = await (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).text();
    return report.split('fails its health checks (status 404)').length === 3;
  });
  expect((await fetch(`${gateway.url}/a`)).status).toBe(200);
});

test('an instance that responds to its health check with another protocol is unhealthy', async () => {
  const url = await startFixedResponder('HTTP/1.1 101 No\r\nConnection: Upgrade\r\nUpgrade: other\r\n\r\n');
  const settings = { services: { a: [url] }, service: { health: '/' } };
  const gateway = await startGateway(settings, { limits: { healthCheckMs: 20 } });
  await until('failed checks', async () => {
    const report = await (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).text();
    return report.includes('fails its health checks (no response)');
  });
});

test.each([
  ['/near', /^none$/],
  ['/far', /^redirected to http:\/\/127\.0\.0\.1:\d+, which is not the instance$/],
  ['/round', /^redirected more than 5 times$/],
])('a health check at %s follows redirects only within its instance', async (health, fault) => {
  let wells = 0;
  let strays = 0;
  const other = await startInstance((_, response) => response.end(String(++strays)));
  const url = await startInstance(({ url: path = '', headers }, response) => {
    const redirects: Record<string, string> = {
      '/near': '/near/',
      '/near/': `http://${headers.host}/well`,
      '/far': `${other}/well`,
      '/round': '/round',
    };
    const location = redirects[path];
    if (location === undefined) response.end(String(++wells));
    else response.writeHead(302, { location }).end();
  });
  const settings = { services: { a: [url] }, service: { health } };
  const gateway = await startGateway(settings, { limits: { healthCheckMs: 20 } });
  const found = await until('some checks', async () => {
    const report = await (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).text();
    const [, reported] = /health checks \(([^)]*)\)/.exec(report) ?? [];
    // An instance that shares its CPUs with other tests may be slow at first.
    if (reported === 'no response') return undefined;
    return reported ?? (wells > 3 ? 'none' : undefined);
  });
  expect(found).toMatch(fault);
  expect(strays).toBe(0);
});

test('an instance gets no second health check before the first has completed', async () => {
  const checks = { silent: 0, quick: 0 };
  const silent = await startInstance(() => {
    checks.silent++;
  });
  const quick = await startInstance((_, response) => response.end(String(++checks.quick)));
  const settings = { services: { a: [silent, quick] }, service: { health: '/' } };
  await startGateway(settings, { limits: { healthCheckMs: 1 } });
  await until('checks of the quick instance', () => checks.quick >= 30);
  // An unanswered check lasts one second, during which the quick instance gets many.
  expect(checks.silent).toBeLessThan(0.8 * checks.quick);
});

/** Ports that browsers and `fetch` block, because other protocols use them. */
const REFUSED_PORTS = [
  10080, 6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 5060, 5061, 4190, 4045, 3659,
];

test('health checks also work on ports that browsers block', async () => {
  let checks = 0;
  const server = createServer((_, response) => {
    checks++;
    response.end();
  });
  onTestFinished(() => void server.close());
  for (const port of REFUSED_PORTS) {
    server.listen(port, '127.0.0.1');
    if (await once(server, 'listening').catch(() => undefined)) break;
  }
  const { port } = server.address() as AddressInfo;
  await startGateway(
    { services: { a: [`http://127.0.0.1:${port}`] }, service: { health: '/' } },
    { limits: { healthCheckMs: 20 } },
  );
  await until('a check', () => checks > 0);
});

test('an instance that reports itself unhealthy gets no requests until it recovers', async () => {
  let isWell = true;
  const start = (id: string): Promise<string> =>
    startInstance(({ url }, response) => {
      const status = url === '/healthz' && id === 'one' && !isWell ? 503 : 200;
      response.writeHead(status).end(id);
    });
  const gateway = await startGateway(
    {
      services: { a: [await start('one'), await start('two')] },
      service: { health: '/healthz', balance: 'random' },
    },
    { limits: { healthCheckMs: 20 } },
  );
  const untilSeen = (wanted: readonly string[]): Promise<unknown> =>
    until(`answers of ${wanted.join(' and ')} alone`, async () => {
      const responses = Array.from({ length: 20 }, async () => (await fetch(`${gateway.url}/a`)).text());
      const seen = new Set(await Promise.all(responses));
      return [...seen].toSorted().join() === wanted.join();
    });
  await untilSeen(['one', 'two']);
  isWell = false;
  await untilSeen(['two']);
  isWell = true;
  await untilSeen(['one', 'two']);
});
