import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { ApiUsage } from '../../../../src/apps/gateway/guards/create-guard.ts';
import { metricsText } from '../../../../src/lib/metrics/metrics-text.ts';
import type { RouteTable } from '../../../../src/routing/gateway-route.ts';
import type { RouteSettings } from '../../../../src/routing/gateway-settings.ts';
import { compileSteps } from '../../../../src/routing/routes/compile-settings.ts';
import { atOnce } from '../../../../src/routing/routes/slices.ts';
import { bearer, routeWith, startGate } from './guard-fixture.ts';

const KEY = 'a-key-of-thirty-two-characters-or-more';
const YEAR_MS = 365 * 24 * 60 * 60 * 1_000;

test('an API announces its sunset date, and responds with 410 after it', async () => {
  const gate = await startGate({});
  const deprecatedMs = Date.UTC(2020, 0, 1);
  const sunsetMs = Math.floor((Date.now() + YEAR_MS) / 1_000) * 1_000;
  const api = { name: 'reports', version: 'v1', deprecatedMs, sunsetMs };
  gate.route = routeWith({}, { api });
  const { status, headers } = await gate.ask();
  expect([status, headers.get('deprecation')]).toEqual([200, '@1577836800']);
  expect(Date.parse(headers.get('sunset') ?? '')).toBe(sunsetMs);
  gate.route = routeWith({}, { api: { ...api, sunsetMs: deprecatedMs } });
  const ended = await gate.ask();
  expect([ended.status, ended.headers.get('sunset')]).toEqual([410, 'Wed, 01 Jan 2020 00:00:00 GMT']);
  expect(ended.body.problem).toEqual({ code: 'api-ended', detail: 'reports v1 is past its sunset date' });
});

test('a response varies by the version header only where that header selects the route', async () => {
  const gate = await startGate({});
  let table: RouteTable | undefined;
  const varyOf = async (routes: readonly RouteSettings[]): Promise<readonly unknown[]> => {
    const policies = { web: { cors: 'https://shop.example.com' } };
    const before = table === undefined ? {} : { before: table };
    table = atOnce(compileSteps({ routes, policies, shop: false }, { revision: 1, ...before }));
    const found: unknown[] = [];
    gate.versioned = table.versioned;
    for (const route of table.routes) {
      gate.route = route;
      found.push((await gate.ask()).headers.get('vary'));
    }
    return found;
  };
  const old = { path: '/reports/*', to: 'reports' };
  expect(await varyOf([old, { ...old, version: '2', use: 'web' }])).toEqual([
    'api-version',
    'Origin, api-version',
  ]);
  expect(await varyOf([old, { ...old, path: '/v2/reports/*', version: '2' }])).toEqual([null, null]);
  expect(await varyOf([old])).toEqual([null]);
});

test('the metrics show which callers still use an API after its sunset', async () => {
  const consumers = { billing: { key: `sha256:${createHash('sha256').update(KEY).digest('hex')}` } };
  const gate = await startGate({}, { consumers });
  gate.route = routeWith({ auth: ['key'] }, { api: { name: 'reports', version: 'v1', sunsetMs: 0 } });
  expect((await gate.ask(bearer(KEY))).status).toBe(410);
  expect((await gate.ask()).status).toBe(410);
  const text = metricsText(gate.guard.metrics);
  for (const caller of ['billing', 'unknown'])
    expect(text).toContain(`_count{api="reports",version="v1",caller="${caller}",status="4xx"} 1`);
});

test('callers beyond the limit of the metrics are counted together as "others"', () => {
  const usage = new ApiUsage(2);
  for (const id of ['a', 'b', 'c', 'd', 'a'])
    usage.note({ name: 'reports' }, { kind: 'consumer', id, roles: [] }, 200, 1);
  const text = metricsText([usage.metric]);
  expect(text.match(/_count.*/g)).toEqual([
    '_count{api="reports",version="",caller="a",status="2xx"} 2',
    '_count{api="reports",version="",caller="b",status="2xx"} 1',
    '_count{api="reports",version="",caller="others",status="2xx"} 2',
  ]);
});
