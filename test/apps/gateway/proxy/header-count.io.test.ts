import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { expect, onTestFinished, test } from 'vitest';
import { isInternalRequest } from '../../../../src/service/server/is-internal-request.ts';
import { startBySettings } from '../filters/filters-fixture.ts';
import { PlainClient, startInstance, untilIdle } from './gateway-fixture.ts';

async function overHttp1(url: string, count: number, rest = '\r\n'): Promise<number> {
  const client = new PlainClient(url).send(`GET / HTTP/1.1\r\nHost: a\r\n${'x: 1\r\n'.repeat(count)}${rest}`);
  return Number((await client.until('\r\n\r\n')).split(' ')[1]);
}

const SENDERS: Record<string, (url: string, count: number) => Promise<number>> = {
  'HTTP/1': overHttp1,
  'HTTP/1 with a body': (url, count) => overHttp1(url, count, 'Content-Length: 1\r\n\r\n.'),
  'an upgrade': (url, count) => overHttp1(url, count, 'Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n'),
  'HTTP/2': async (url, count) => {
    const session = connect(url).on('error', () => undefined);
    onTestFinished(() => session.destroy());
    const [headers] = await once(session.request({ x: Array(count).fill('1') }).resume(), 'response');
    return headers[':status'];
  },
};

test.each(Object.keys(SENDERS).flatMap((kind) => [[kind, false] as const, [kind, true] as const]))(
  'over %s, a request gets 431 exactly if a service would lose a header (forward authentication: %s)',
  async (kind, isGuarded) => {
    const received: IncomingMessage[] = [];
    const service = await startInstance((request, response) => {
      received.push(request);
      response.end();
    });
    const url = await startBySettings({
      routes: [{ to: 'app', timeout: '1m', ...(isGuarded && { use: 'staff' }) }],
      policies: { staff: { forwardAuth: { to: 'app', path: '/check', timeout: '1m' } } },
      services: { app: { urls: [service], requestHeaders: { set: { 'x-site': 'a' } } } },
    });
    const statuses = new Set<number>();
    for (let count = 985; count <= 1_001; count++) statuses.add(await SENDERS[kind]!(url, count));
    expect([...statuses]).toEqual([200, 431]);
    expect(Math.max(...received.map(({ rawHeaders }) => rawHeaders.length / 2))).toBe(1_000);
    for (const { headers } of received)
      expect(Object.keys(headers)).toEqual(
        expect.arrayContaining(['x-forwarded-for', 'x-site', 'x-request-deadline-ms']),
      );
    await untilIdle(url);
  },
);

test.each([null, 50, 0])(
  "behind any proxy, a server with maxHeadersCount %s never takes the proxy's client for internal",
  async (limit) => {
    const url = await startInstance(
      (request, response) => response.writeHead(isInternalRequest(request) ? 200 : 404).end(),
      (server) => (server.maxHeadersCount = limit),
    );
    expect(await overHttp1(url, 10)).toBe(200);
    for (const count of [48, 49, 50, 998, 999, 1_000, 1_100])
      expect([404, 431]).toContain(await overHttp1(url, count, 'X-Forwarded-For: 203.0.113.1\r\n\r\n'));
  },
);
