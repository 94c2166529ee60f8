import { expect, test } from 'vitest';
import { checkTokens } from '../../../../../cli/commands/monitoring/upgrade/operator-tasks.ts';
import { upgradeChecks } from '../../../../../cli/commands/monitoring/upgrade/upgrade-checks.ts';
import { connect } from '../../../../../src/client/client.ts';
import { DAY_MS } from '../../../../../src/lib/base/time-units.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { PROTOCOL_18 } from '../../../../support/protocols.ts';
import { until } from '../../../../support/until.ts';
import { run } from '../../../run-cli.ts';

interface Check {
  readonly check: string;
  readonly state: string;
  readonly detail: string;
}

test('the upgrade check says to wait for a node that is down, even in maintenance mode', async () => {
  await using cluster = await InProcessCluster.start(3);
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connect(endpoints);
  await client.kv.put('greeting', 'hi');
  await until('the latest cluster version on all nodes', () =>
    [...cluster.nodes.values()].every((node) => node.status().clusterVersion === PROTOCOL_VERSION),
  );
  const check = async (): Promise<{ readonly status: number | null; readonly checks: readonly Check[] }> => {
    const { status, stdout } = await run(['upgrade', 'check', '--json'], { endpoints });
    return { status, checks: JSON.parse(stdout) };
  };
  const { status, checks } = await check();
  expect(checks.filter(({ state }) => state === 'wait')).toEqual([]);
  expect(status).toBe(0);
  expect(
    await run(['member', 'hold', '2', '--for', '2h', '--reason', 'new disk'], { endpoints }),
  ).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('node 2 is in maintenance mode, and raises no alarms, until 20'),
  });
  expect(await client.members.holds()).toMatchObject([{ id: 2, reason: 'new disk' }]);
  await cluster.stop(2);
  const {
    status: later,
    checks: [members],
  } = await check();
  expect(members).toMatchObject({ check: 'members', state: 'wait', detail: 'node 2 does not respond' });
  expect(later).toBe(1);
  expect(await client.members.release(2)).toBe(true);
});

test('checks name the nodes whose release is too old to report the needed data', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const [{ members }, reports] = await Promise.all([client.members.list(), client.statusAll()]);
  const early = reports.map((report) =>
    'status' in report ? { ...report, status: { ...report.status, version: '0.1.0', counts: {} } } : report,
  );
  const unsure = upgradeChecks(early, members).filter(({ detail }) => detail.includes('node 1 runs 0.1.0'));
  expect(unsure.map(({ check, state }) => `${check} ${state}`)).toEqual([
    'alarms note',
    'clients note',
    'own machines note',
    'backup note',
  ]);
});

test('the upgrade check names the command that gives the alerts role of release 0.11 what it lacks', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  await using client = connect(endpoints);
  const lock = 'lock:kvorum/alerts/';
  await client.auth.addRole('alerts', {
    roles: ['observer'],
    read: ['registry', 'shop', lock],
    write: ['cluster:alerts', lock],
  });
  await client.auth.addUser('site', { roles: ['gateway', 'shop', 'service', 'alerts'] });
  const { status, stdout } = await run(['upgrade', 'check'], { endpoints });
  expect(status).toBe(1);
  const [, repair = ''] = /the role alerts needs --read queue: `npx kvorum (.*)`/.exec(stdout) ?? [];
  expect(await run(repair.split(' '), { endpoints })).toMatchObject({ status: 0 });
  expect(await run(['upgrade', 'check'], { endpoints })).toMatchObject({ status: 0 });
});

test('the upgrade check names the overdue tokens that an earlier release still accepts', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  for (const [user, options] of Object.entries({
    ann: { ttlMs: DAY_MS },
    bob: { ttlMs: 3 * DAY_MS },
    eve: {},
  })) {
    await client.auth.addUser(user);
    await client.auth.createToken(user, options);
  }
  const reports = await client.statusAll();
  const counts = { clusterWallMs: Date.now() + 2 * DAY_MS };
  const check = (protocol: number) =>
    checkTokens(
      { client, call: { timeoutMs: 60_000, signal: new AbortController().signal } },
      reports.map((report) =>
        'status' in report ? { ...report, status: { ...report.status, protocol, counts } } : report,
      ),
    );
  expect(await check(PROTOCOL_18)).toMatchObject({
    state: 'note',
    detail: expect.stringMatching(/: \d+ \(ann\)\. /),
  });
  expect(await check(PROTOCOL_VERSION)).toMatchObject({ state: 'ready' });
});
