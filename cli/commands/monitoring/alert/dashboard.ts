import type { Command } from 'commander';
import { addExamples } from '../../../output/help-page.ts';
import { print } from '../../../output/output.ts';

interface Panel {
  readonly title: string;
  readonly unit: string;
  /** PromQL queries, each with the legend of its series. */
  readonly queries: readonly (readonly [query: string, legend: string])[];
}

const RATE = '[$__rate_interval]';

/** The panels of the Grafana dashboard, two per row. */
export const PANELS: readonly Panel[] = [
  {
    title: 'Requests per second',
    unit: 'reqps',
    queries: [[`sum by (instance) (rate(kvorum_request_duration_seconds_count${RATE}))`, '{{instance}}']],
  },
  {
    title: 'Request latency, p99',
    unit: 's',
    queries: [
      [
        `histogram_quantile(0.99, sum by (instance, le) (rate(kvorum_request_duration_seconds_bucket${RATE})))`,
        '{{instance}}',
      ],
    ],
  },
  {
    title: 'Log fsync latency, p99',
    unit: 's',
    queries: [
      [
        `histogram_quantile(0.99, sum by (instance, le) (rate(kvorum_stage_duration_seconds_bucket{stage="fdatasync"}${RATE})))`,
        '{{instance}}',
      ],
    ],
  },
  { title: 'Leader', unit: 'none', queries: [['kvorum_is_leader', '{{instance}}']] },
  {
    title: 'Follower lag (entries)',
    unit: 'none',
    queries: [['kvorum_follower_lag_entries', 'node {{follower}}']],
  },
  {
    title: 'Storage quota used',
    unit: 'percentunit',
    queries: [['kvorum_state_used_ratio', '{{instance}}']],
  },
  { title: 'Free disk space', unit: 'bytes', queries: [['kvorum_disk_free_bytes', '{{instance}}']] },
  { title: 'Clients', unit: 'none', queries: [['kvorum_client_connections', '{{instance}}']] },
];

/** Adds `kvorum alert dashboard`. */
export function addAlertDashboardCommand(parent: Command): void {
  addExamples(parent.command('dashboard').description('Print a dashboard for Grafana').option('--json'), [
    'npx kvorum alert dashboard > kvorum-dashboard.json',
  ]).action(() => print(JSON.stringify(dashboardFile(), undefined, 2)));
}

export function dashboardFile(): object {
  const datasource = { type: 'prometheus', uid: '${datasource}' };
  const panels = PANELS.map(({ title, unit, queries }, at) => ({
    id: at + 1,
    type: 'timeseries',
    title,
    datasource,
    gridPos: { x: (at % 2) * 12, y: Math.floor(at / 2) * 8, w: 12, h: 8 },
    fieldConfig: { defaults: { unit, min: 0 }, overrides: [] },
    targets: queries.map(([expr, legendFormat], query) => ({
      refId: String.fromCharCode(65 + query),
      datasource,
      expr,
      legendFormat,
    })),
  }));
  return {
    title: 'Kvorum',
    uid: 'kvorum',
    schemaVersion: 39,
    refresh: '10s',
    time: { from: 'now-1h', to: 'now' },
    templating: { list: [{ name: 'datasource', type: 'datasource', query: 'prometheus' }] },
    panels,
  };
}
