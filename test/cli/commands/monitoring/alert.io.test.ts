/** If no process monitors the cluster, `kvorum alert` must not suggest that everything is healthy. */

import { expect, test } from 'vitest';
import { runAlerts } from '../../../../src/apps/alerts/run-alerts.ts';
import { connect } from '../../../../src/client/client.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { until } from '../../../support/until.ts';
import { run } from '../../run-cli.ts';

test('the alert list shows pending conditions, and warns if no process monitors the cluster', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connect(endpoints);
  const condition = { name: 'bank-away', subject: 'b1', severity: 'critical', text: 'It refuses.' } as const;
  await client.alerts.report('billing', [{ ...condition, waitMs: 60_000 }]);
  const list = await run(['alert', 'list'], { endpoints });
  expect(list.stdout).toMatch(/bank-away +b1 +pending until \S+T\d\d:\d\d:\d\dZ +It refuses\./);
  expect(list.stderr).toContain('No process is monitoring the cluster');
  await client.locks.election('kvorum/alerts/watch').campaign('h1');
  const known = await run(['alert', 'silence', 'bank-away'], { endpoints });
  expect(known.stderr).not.toContain('No alert named');
  const { id } = await client.alerts.silence();
  const watched = await run(['alert', 'list', '--json'], { endpoints });
  expect(watched.stderr).toBe('');
  expect(JSON.parse(watched.stdout)).toMatchObject({ alerts: [], pending: [condition] });
  const silent = await run(['alert', 'test'], { endpoints });
  expect(silent.stderr).toContain(`silence ${id} mutes this alert until`);
  expect(silent.status).toBe(1);
});

test('`events --since 1970-01-01` lists all events, not only the latest', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connect(endpoints);
  for (let at = 0; at < 21; at++)
    await client.alerts.note({ name: 'restarted', subject: `s${at}`, reason: '' });
  const lines = async (...words: string[]): Promise<number> =>
    (await run(['events', '--json', ...words], { endpoints })).stdout.trim().split('\n').length;
  expect(await Promise.all([lines(), lines('--since', '1970-01-01')])).toEqual([20, 21]);
  const counts = [lines('--limit', '3'), lines('--limit', '4'), lines('--since', '1h', '--limit', '5')];
  expect(await Promise.all(counts)).toEqual([3, 4, 5]);
  expect((await run(['events', '--until', '2020-01-01'], { endpoints })).stdout).toBe(
    'Nothing has happened in this time.\n',
  );
});

test('alert dismiss resolves the alert about a service that is gone', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  await using client = connect(endpoints);
  const stopping = new AbortController();
  const limits = { pollIntervalMs: 50, patience: 0.001 };
  const running = runAlerts({ client, channels: [], limits }, stopping.signal);
  const isOpen = async (): Promise<boolean> =>
    (await client.alerts.list()).alerts.some(
      ({ subject, endWallMs }) => subject === 'web' && endWallMs === undefined,
    );
  const instance = { service: 'web', id: '1', address: '127.0.0.1', port: 1, ttlMs: 1_000 };
  await client.registry.registerOnce({ ...instance, deregisterAfterMs: 600_000 });
  await until('the alert', isOpen);
  await client.registry.registerOnce({ ...instance, deregisterAfterMs: 1_000 });
  await until('the removal', async () => (await client.registry.lookup('web')).length === 0);
  await until('the alert', isOpen);
  const dismissed = await run(['alert', 'dismiss', 'service-down', 'web', '--json'], { endpoints });
  expect(dismissed).toEqual({ status: 0, stdout: '{"dismissed":"web"}\n', stderr: '' });
  await until('the resolution', async () => !(await isOpen()));
  stopping.abort();
  await running;
});
