import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { GatewayReport } from '../../../../src/apps/gateway/traffic/gateway-report.ts';
import { totalOf } from '../../../../src/lib/metrics/latency-buckets.ts';
import { findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import { compileFilters } from '../../../../src/routing/filters/compile-filters.ts';
import { REPORT_PATH } from '../../../../src/service/gateway-views.ts';
import { until } from '../../../support/until.ts';
import { metricsUrlOf, startInstance } from '../proxy/gateway-fixture.ts';
import { startBySettings } from './filters-fixture.ts';

/** Waits until the metrics of a gateway contain a line. */
async function untilMeasured(url: string, line: string): Promise<void> {
  await until(line, async () =>
    (await (await fetch(`${await metricsUrlOf(url)}/metrics`)).text()).includes(`\n${line}\n`),
  );
}

async function describe(request: IncomingMessage): Promise<string> {
  const { method, url, headers } = request;
  return [method, url, headers['x-a'], headers['x-only'], await text(request)].join(' ');
}

test("a mirror gets the same requests, and callers get only the real service's responses", async () => {
  const copies: string[] = [];
  const real = await startInstance(
    (request, response) => void describe(request).then((all) => response.end(all)),
  );
  const next = await startInstance((request, response) => {
    void describe(request).then((all) => copies.push(all));
    if (request.method === 'POST') request.on('end', () => request.socket.destroy());
    else response.writeHead(500).end('x'.repeat(100_000));
  });
  const url = await startBySettings({
    routes: [{ path: '/a/*', to: 'real', strip: true, mirror: 'next' }],
    services: {
      real: { urls: [real], requestHeaders: { set: { 'x-only': 'real' } } },
      next: { urls: [next] },
    },
  });
  const headers = { 'x-a': 'b' };
  const bodies = ['', 'short', new Blob(['chunked']).stream()];
  const responses: unknown[] = [];
  for (const body of bodies) {
    const sent = body === '' ? {} : { method: 'POST', body, duplex: 'half' as const };
    const response = await fetch(`${url}/a/b?c=d`, { headers, ...sent });
    responses.push([response.status, await response.text()]);
  }
  expect(responses).toEqual([
    [200, 'GET /b?c=d b real '],
    [200, 'POST /b?c=d b real short'],
    [200, 'POST /b?c=d b real chunked'],
  ]);
  await until('all copies', () => copies[2]);
  expect(copies.toSorted()).toEqual(['GET /b?c=d b  ', 'POST /b?c=d b  chunked', 'POST /b?c=d b  short']);
  // A longer body is not buffered, so only the real service gets it.
  const long = 'x'.repeat(100_000);
  expect(await (await fetch(`${url}/a/b`, { method: 'POST', body: long })).text()).toContain(long);
  await untilMeasured(url, 'kvorum_gateway_copies_dropped_total 1');
  expect(copies).toHaveLength(3);
  const instances = await until('counts of all copies', async () => {
    const report = (await (await fetch(`${await metricsUrlOf(url)}${REPORT_PATH}`)).json()) as GatewayReport;
    const total = report.instances.reduce((sum, { counts }) => sum + totalOf(counts), 0);
    return total < 7 ? undefined : report.instances;
  });
  const counted = instances.map(({ labels, counts }) => [
    labels['service'],
    labels['status'],
    totalOf(counts),
  ]);
  expect(new Set(counted)).toEqual(
    new Set([
      ['real', '2xx', 4],
      ['next', '5xx', 3],
    ]),
  );
});

test('mirrored requests beyond the limit are dropped while the mirror does not respond', async () => {
  const real = await startInstance((_, response) => response.end('fine'));
  let requestCount = 0;
  const slow = await startInstance(() => requestCount++);
  const url = await startBySettings(
    {
      routes: [{ to: 'real', mirror: { slow: 100 }, timeout: '1h' }],
      services: { real: { urls: [real] }, slow: { urls: [slow] } },
    },
    { limits: { copiesMax: 2 } },
  );
  for (let turn = 0; turn < 5; turn++) expect(await (await fetch(url)).text()).toBe('fine');
  const metrics = await (await fetch(`${await metricsUrlOf(url)}/metrics`)).text();
  expect(metrics).toContain('\nkvorum_gateway_copies_dropped_total 3\n');
  await until('the copies', () => requestCount === 2);
  await untilMeasured(url, 'kvorum_gateway_requests_in_flight 0');
});

test('the configuration gives the mirrored share of requests in percent', () => {
  expect(compileFilters({ mirror: { a: 10, b: 0 } }, {}, 1_000)).toEqual({
    mirrors: [{ service: 'a', share: 0.1 }],
  });
  const issues = findSettingsErrors(
    {
      routes: [
        { to: 'orders', mirror: { order: 101 } },
        { path: '/b', to: 'orders', mirror: 'odrers' },
      ],
    },
    { services: ['orders'] },
  );
  expect(issues.map(({ path, detail }) => `${path.join('.')}: ${detail}`)).toEqual([
    expect.stringContaining('routes.0.mirror.order: '),
    expect.stringContaining('routes.1.mirror: there is no service `odrers`; did you mean `orders`?'),
  ]);
});
