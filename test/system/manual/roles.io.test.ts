/** Creates the roles of Kvorum's own processes with the manual's commands, and runs the processes under them. */

import { expect, test } from 'vitest';
import { start } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { shellIn } from './shell-in.ts';

const BACKUPS = 'src/docs/operations/backup-and-restore.md';
const ALERTS = 'src/docs/operations/monitoring-and-alerts.md';

test('the role `backups` suffices for a verified backup', async () => {
  await using guarded = await GuardedCluster.start(1, {});
  const [cwd, endpoint] = [temporaryDirectory(), guarded.cluster.address(1)];
  await shellIn(cwd, { KVORUM_ENDPOINTS: endpoint, KVORUM_TOKEN: tokenOf('root') })(BACKUPS, 'role add');
  const words = ['backup', 'run', '--to', temporaryDirectory(), '--token-file', 'backups.token', '--once'];
  const { status, stdout, stderr } = await start(words, { cwd, endpoints: [endpoint] }).ended;
  expect({ status, output: stdout + stderr }).toEqual({
    status: 0,
    output: expect.stringContaining('good:'),
  });
});

test('the role `alerts` suffices to raise an alert', async () => {
  await using guarded = await GuardedCluster.start(1, {});
  const [cwd, endpoint] = [temporaryDirectory(), guarded.cluster.address(1)];
  await shellIn(cwd, { KVORUM_ENDPOINTS: endpoint, KVORUM_TOKEN: tokenOf('root') })(ALERTS, 'role add');
  const root = clientOf([endpoint], { token: tokenOf('root') });
  const instance = { service: 'web', id: '1', address: '127.0.0.1', port: 1, ttlMs: 1_000 };
  await root.registry.registerOnce({ ...instance, deregisterAfterMs: 600_000 });
  const words = ['alert', 'run', '--token-file', 'alerts.token', '--patience', '0.001'];
  const running = start(words, { cwd, endpoints: [endpoint] });
  await until('the alert', async () =>
    (await root.alerts.list()).alerts.some(({ subject }) => subject === 'web'),
  );
  running.process.kill('SIGTERM');
  const { status, stderr } = await running.ended;
  expect({ status, stderr }).toEqual({ status: 0, stderr: expect.not.stringContaining('DENIED') });
});
