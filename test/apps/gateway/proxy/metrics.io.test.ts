import { expect, test } from 'vitest';
import { parseRecentMetrics } from '../../../../src/lib/metrics/parse-recent-metrics.ts';
import type { MetricsRow } from '../../../../src/lib/metrics/recent-metrics.ts';
import { until } from '../../../support/until.ts';
import { metricsUrlOf, startGateway, startInstance, startPlainServer } from './gateway-fixture.ts';

const WANTED = ['requests', 'errors', 'limited', 'retries', 'ejections'] as const;

/** Sums a series of metrics. */
function sumOf({ lines }: MetricsRow, name: (typeof WANTED)[number]): number {
  return (lines[name] ?? []).reduce<number>((sum, count) => sum + (count ?? 0), 0);
}

test('a gateway counts errors, rate-limited requests, retries and ejections by route and service', async () => {
  const web = await startInstance(({ url = '' }, response) =>
    response.writeHead(Number(url.slice('/web/'.length))).end(),
  );
  const down = await Promise.all([1, 2].map(() => startPlainServer((socket) => socket.destroy())));
  const { url } = await startGateway({ services: { web: [web], down } });
  for (const status of [200, 200, 404, 429, 500]) await fetch(`${url}/web/${status}`);
  for (let count = 0; count < 10; count++) await fetch(`${url}/down`);
  await fetch(`${url}/elsewhere`);
  const rows = await until('figures of all requests', async () => {
    const metrics = parseRecentMetrics(
      await (await fetch(`${await metricsUrlOf(url)}/_kvorum/figures`)).json(),
    );
    const all = metrics?.rows.find(({ kind }) => kind === 'process');
    return all !== undefined && sumOf(all, 'requests') === 16 ? metrics?.rows : undefined;
  });
  const found = rows
    .filter(({ kind }) => kind === 'route' || kind === 'service')
    .map((row) => [
      row.kind,
      row.labels.route ?? row.labels.service,
      ...WANTED.map((name) => sumOf(row, name)),
    ]);
  expect(found).toEqual([
    ['service', 'web', 5, 1, 0, 0, 0],
    ['service', 'down', 10, 10, 0, expect.any(Number), 1],
    ['route', 'web', 5, 1, 1, 0, 0],
    ['route', 'down', 10, 10, 0, 0, 0],
    ['route', 'without a route', 1, 0, 0, 0, 0],
  ]);
});
