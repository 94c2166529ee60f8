import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { SPAN_MS, SPANS_MAX } from '../../src/lib/metrics/metrics-history.ts';
import type {
  MetricsRowKind,
  MetricsRowLabels,
  MetricsRow,
  RecentMetrics,
} from '../../src/lib/metrics/recent-metrics.ts';
import { HourSlots } from '../../src/service/metrics/hour-slots.ts';
import { MetricsCollector } from '../../src/service/metrics/metrics-collector.ts';
import { reportTraffic } from '../../src/service/metrics/report-traffic.ts';
import type { ReportedMetrics } from '../../src/service/metrics/reported-metrics.ts';
import { startGateway } from '../apps/gateway/proxy/gateway-fixture.ts';
import { clientOf } from '../client/fixture.ts';
import { writeCertificate } from '../lib/tls/certificate-files.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { listen, startService, urlOf } from './fixture.ts';

/** Returns the metrics of a process that has run for two minutes and closed its last span 10 s ago. */
function reported(source: Partial<ReportedMetrics>, rows: readonly MetricsRow[]): ReportedMetrics {
  const metrics: RecentMetrics = {
    agesMs: [100_000, 70_000, 40_000, 10_000],
    lengthsMs: [SPAN_MS, SPAN_MS, SPAN_MS, SPAN_MS],
    rows,
    leftOut: 0,
  };
  return { kind: 'gateway', services: [], name: 'g', address: '127.0.0.1:8080', metrics, ...source };
}

function row(kind: MetricsRowKind, labels: MetricsRowLabels, lines: MetricsRow['lines']): MetricsRow {
  return { kind, labels, lines };
}

const ALWAYS = [6, 6, 6, 6];

test('metrics of processes that started at different times are resampled into common 30 s slots', () => {
  const slots = new HourSlots({
    agesMs: [40_000, 10_000, 0],
    lengthsMs: [SPAN_MS, SPAN_MS, 10_000],
    rows: [],
    leftOut: 0,
  });
  const rates = slots.rate([300, 600, 100]);
  expect(rates).toHaveLength(SPANS_MAX);
  const last = rates.slice(-3).map((rate) => rate?.toFixed(2));
  // The last slot holds the 10 s span in progress, and two thirds of the previous span.
  expect(last).toEqual(['10.00', '13.33', '16.67']);
  expect(rates.slice(0, -3).every((rate) => rate === null)).toBe(true);
  expect(slots.highest([1, null, 9]).slice(-3)).toEqual([null, 1, 9]);
});

test('a span that covers many minutes is spread over all its slots', () => {
  const slots = new HourSlots({ agesMs: [0], lengthsMs: [10 * SPAN_MS], rows: [], leftOut: 0 });
  expect(slots.rate([300]).slice(-11)).toEqual([null, ...Array.from({ length: 10 }, () => 1)]);
});

test("a service's availability derives from its instances, and a request's from every service it depends on", () => {
  const looks = (service: string, instance: string, up: readonly number[]): MetricsRow =>
    row('instance', { service, instance }, { looks: ALWAYS, up });
  const gateway = reported({}, [
    row('service', { service: 'shop' }, { requests: [60, 60, 60, 60], errors: [0, 0, 0, 24] }),
    row('service', { service: 'idle' }, {}),
    looks('shop', 'a', [6, 6, 6, 0]),
    looks('shop', 'b', [3, 3, 3, 3]),
    row('instance', { service: 'shop', instance: 'gone' }, { looks: [6, 6, 0, 0] }),
    row('instance', { service: 'down', instance: '' }, { looks: ALWAYS }),
  ]);
  const shop = reported({ kind: 'instance', services: ['shop'], name: 'a' }, [
    row('service', { service: 'shop' }, { requests: [1, 1, 1, 1] }),
    row('call', { service: 'stock' }, { requests: [1, 1, 1, 1] }),
    looks('stock', 'c', [6, 6, 3, 3]),
  ]);
  const report = reportTraffic({
    reported: [gateway, shop],
    silent: [],
    addresses: new Map([['shop/a', 'host:1']]),
  });
  const found = report.services.rows.map(
    ({ name, health, performance, availability, requestAvailability }) => [
      name,
      health,
      performance,
      availability,
      requestAvailability,
    ],
  );
  expect(found).toEqual([
    ['down', 'sick', null, 0, 0],
    ['shop', 'warning', 0.9, 0.875, 0.875 * 0.75],
    ['idle', 'fine', null, null, null],
    ['stock', 'fine', null, 0.75, 0.75],
  ]);
  expect(report.performance).toBe(0.9);
  expect(report.instances.rows.map(({ name }) => name).toSorted()).toEqual(['b', 'c', 'host:1']);
});

/** Returns the metrics of an instance that calls another service, which is available half of the time. */
function callerOf(name: string, other: string): ReportedMetrics {
  return reported({ kind: 'instance', services: [name], name }, [
    row('call', { service: other }, { requests: [1, 1, 1, 1] }),
    row('instance', { service: other, instance: other }, { looks: ALWAYS, up: [3, 3, 3, 3] }),
  ]);
}

test('availability can be computed for services that call each other in a cycle', () => {
  const { services } = reportTraffic({
    reported: [callerOf('a', 'b'), callerOf('b', 'a')],
    silent: [],
    addresses: new Map(),
  });
  expect(services.rows.map(({ requestAvailability }) => requestAvailability)).toEqual([0.25, 0.25]);
});

/** Returns the metrics of an instance that implements two services without distinguishing them. */
function shopOf(name: string, services: readonly string[]): ReportedMetrics {
  return reported({ kind: 'instance', services, name }, [
    row('service', { service: 'users,orders' }, { requests: [1, 1, 1, 1] }),
    row('process', {}, { requests: [1, 1, 1, 1] }),
  ]);
}

test('instances that list the same services in different orders share one row', () => {
  const { services, instances } = reportTraffic({
    reported: [shopOf('a', ['users', 'orders']), shopOf('b', ['orders', 'users'])],
    silent: [],
    addresses: new Map(),
  });
  expect(services.rows).toMatchObject([{ name: 'orders,users', requests: 8 }]);
  expect(instances.rows.map(({ service }) => service)).toEqual(['orders,users', 'orders,users']);
});

test('traffic of nodes, services and gateways is reported, and a hanging server affects only its own row', async () => {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const store = clientOf([cluster.address(1)]);
  const service = await startService({ store, service: 'web' }, (_, response) => response.end('page'));
  const tls = writeCertificate(temporaryDirectory(), 'a', { hosts: ['127.0.0.1'] });
  const secure = await startService({ store, service: 'secure', tls }, (_, response) => response.end());
  const { url } = await startGateway({ services: { web: [] } }, { client: store });
  const hanging = await listen(() => undefined);
  onTestFinished(() => hanging.closeAllConnections());
  const { port } = hanging.address() as { readonly port: number };
  const registration = { address: '127.0.0.1', port, meta: { tells: 'figures' } };
  await store.registry.registerOnce({ service: 'hangs', id: 'h', ...registration });
  await store.registry.registerOnce({ service: 'plain', id: 'p', ...registration, meta: {} });
  const requestedPaths: string[] = [];
  hanging.on('request', ({ url: path }) => requestedPaths.push(path ?? ''));
  const reader = new MetricsCollector(store);
  onTestFinished(() => reader.close());
  await (await fetch(urlOf(secure))).text();
  for (let count = 0; count < 5; count++) await (await fetch(`${url}/web`)).text();
  const report = await until('figures of all', async () => {
    const found = await reader.read();
    const isComplete =
      found.gateways.total === 1 && found.instances.total === 2 && found.nodes.rows[0]?.perSecond;
    return isComplete ? found : sleep(100, undefined);
  });
  expect(report.nodes.rows).toMatchObject([{ name: 'n1', lagEntries: 0 }]);
  expect(report.nodes.rows[0]?.memoryBytes).toBeGreaterThan(1e6);
  expect(report.services.rows).toMatchObject([
    { name: 'web', requests: 5, performance: 1 },
    { name: 'secure', requests: 1 },
  ]);
  expect(report.instances.rows.map(({ name, service: each }) => `${each} ${name}`)).toEqual([
    `web 127.0.0.1:${service.place.port}`,
    `secure 127.0.0.1:${secure.place.port}`,
  ]);
  expect(report.silent.rows).toMatchObject([{ services: ['hangs'], reason: 'it did not respond in time' }]);
  expect(requestedPaths).toEqual(['/_kvorum/figures']);
});
