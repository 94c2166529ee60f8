import { expect, test } from 'vitest';
import { hourSparkline, viewOfCluster } from '../../../../cli/commands/monitoring/top/cluster-tables.ts';
import { fitTables } from '../../../../cli/output/draw-tables.ts';
import type { NodeRow } from '../../../../src/apps/dashboard/dashboard-update.ts';
import { SPAN_MS, SPANS_MAX } from '../../../../src/lib/metrics/metrics-history.ts';
import type { RecentMetrics } from '../../../../src/lib/metrics/recent-metrics.ts';
import { reportTraffic } from '../../../../src/service/metrics/report-traffic.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { run } from '../../run-cli.ts';

const NODES: readonly NodeRow[] = ['n1', 'n2'].map((name) => ({
  address: `${name}:7401`,
  name,
  health: name === 'n1' ? 'fine' : 'sick',
  state: name === 'n1' ? 'leader' : 'no response',
  notes: [],
  behind: 0,
  stateBytes: 0,
  release: '1',
  uptime: '1 h',
}));

/** Returns metrics for two time spans, with one row for each service. */
function metricsOf(services: readonly string[], requests: readonly number[]): RecentMetrics {
  const rows = services.map(
    (service) => ({ kind: 'service', labels: { service }, lines: { requests } }) as const,
  );
  return { agesMs: [SPAN_MS, 0], lengthsMs: [SPAN_MS, SPAN_MS], rows, leftOut: 0 };
}

test('a sparkline shows each part of the hour, and periods without data stay blank', () => {
  const line = Array.from({ length: SPANS_MAX }, (_, at) => (at < 60 ? null : at < 90 ? 0 : at));
  expect(hourSparkline(line, 80)).toBe('      ▁▁▁▇██');
  expect(hourSparkline(line, undefined)).toHaveLength(30);
  expect(
    hourSparkline(
      line.map(() => null),
      80,
    ).trim(),
  ).toBe('');
});

test('the tables list processes without metrics, and user-supplied names cannot manipulate the terminal', () => {
  const metrics = metricsOf(['shop', 'a\u001B[2Jb', '<b>bold</b>'], [30, 60]);
  const source = {
    kind: 'gateway',
    services: [],
    name: 'g',
    address: 'gate:8080',
    metrics,
  } as const;
  const silent = {
    kind: 'instance',
    services: ['x\n'],
    name: 'i',
    address: 'i:1',
    reason: 'it hangs',
  } as const;
  const report = reportTraffic({ reported: [source], silent: [silent], addresses: new Map() });
  const { head, tables } = viewOfCluster('n1 leads.', NODES, report, undefined);
  expect(head).toEqual([
    'n1 leads.',
    '100 % of requests succeed within 1 s, as a mean of the services',
    'x\\u000a at i:1 reports no metrics: it hangs',
  ]);
  const lines = fitTables(head, tables, { columns: 0, rows: 0 });
  expect(lines.indexOf('n2    no response')).toBeLessThan(lines.indexOf('n1    leader'));
  expect(lines.join('')).not.toMatch(/\p{Cc}/u);
  expect(
    lines.filter((line) => /^(?:n2|shop|<b>|a)/.test(line)).map((line) => line.split(/ {2,}/).slice(0, 2)),
  ).toEqual([
    ['n2', 'no response'],
    ['<b>bold</b>', '2.0'],
    ['a\\u001b[2Jb', '2.0'],
    ['shop', '2.0'],
  ]);
});

test('the table of ten thousand services fits into a small window', () => {
  const names = Array.from({ length: 10_000 }, (_, at) => `service-${at}`);
  const source = {
    kind: 'gateway',
    services: [],
    name: 'g',
    address: 'g:1',
    metrics: metricsOf(names, [1, 1]),
  } as const;
  const report = reportTraffic({ reported: [source], silent: [], addresses: new Map() });
  expect(report.services).toMatchObject({ total: 10_000 });
  expect(report.services.rows).toHaveLength(100);
  const { head, tables } = viewOfCluster('n1 leads.', NODES, report, 80);
  const lines = fitTables(head, tables, { columns: 80, rows: 24 });
  expect(lines).toHaveLength(23);
});

test("kvorum top prints one JSON object, with the node's metrics", async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const { status, stdout } = await run(['top', '--once', '--json'], { endpoints: [cluster.address(1)] });
  expect(JSON.parse(stdout)).toMatchObject({
    summary: 'n1 is the leader, 1 of 1 nodes respond, and nothing is wrong.',
    nodes: { rows: [{ name: 'n1' }], total: 1 },
    silent: { total: 0 },
  });
  expect(status).toBe(0);
});
