import { expect, test } from 'vitest';
import { checkClients } from '../../../../../cli/commands/monitoring/upgrade/check-clients.ts';
import { upgradeChecks } from '../../../../../cli/commands/monitoring/upgrade/upgrade-checks.ts';
import { connect } from '../../../../../src/client/client.ts';
import { StoreError } from '../../../../../src/lib/base/errors.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../../../src/lib/base/version.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { storeJobWithSteps } from '../../../../support/job-with-steps.ts';
import { storeUnchecked } from '../../../../support/store-unchecked.ts';
import { until } from '../../../../support/until.ts';
import { start, run } from '../../../run-cli.ts';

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

test('the upgrade check says that it could not check the gateway without the permission', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  await client.auth.addRole('members', { read: ['cluster'] });
  await client.auth.addUser('anonymous', { roles: ['members'] });
  await client.auth.addUser('ann', { roles: ['admin'] });
  await client.auth.createToken('ann');
  await client.auth.setMode('on');
  const { stdout } = await run(['upgrade', 'check', '--json'], { endpoints: [cluster.address(1)] });
  expect(JSON.parse(stdout)).toContainEqual({
    check: 'gateway',
    state: 'unknown',
    detail: 'could not check: run this as an administrator',
  });
});

test('clients that are older than their node are a reason to wait only if this release refuses them', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1), { name: 'billing' });
  await client.ready();
  const reports = await client.statusAll();
  const check = (protocol: number, earlierClients: number) =>
    checkClients(
      { client, call: { timeoutMs: 60_000, signal: new AbortController().signal } },
      reports.map((report) =>
        'status' in report
          ? { ...report, status: { ...report.status, protocol, counts: { earlierClients } } }
          : report,
      ),
    );
  expect(await check(PROTOCOL_VERSION_MIN, 0)).toMatchObject({ state: 'ready' });
  expect(await check(PROTOCOL_VERSION, 2)).toMatchObject({ state: 'note' });
  expect(await check(PROTOCOL_VERSION_MIN, 2)).toMatchObject({
    state: 'wait',
    detail: expect.stringMatching(/^2 connections are .* among the clients of n1: "billing" \(anonymous at /),
  });
});

test('`queue work` says why it dead-letters a job with steps', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const endpoints = [cluster.address(1)];
  const id = await storeJobWithSteps(client, 'order');
  await run(['queue', 'signal', 'order', String(id), 'paid'], { endpoints });
  const worker = start(['queue', 'work', 'order', '--', process.execPath, '--version'], { endpoints });
  await until('the reason', () => worker.stderr().includes(`order ${id} failed: it is a job with steps`));
});

test.each([
  ['CONFIG_INVALID', 'node 2: the node is older than release 0.24'],
  ['UNREACHABLE', 'node 2 does not respond'],
] as const)('the upgrade check describes a member whose status fails with %s', (code, detail) => {
  const error = new StoreError(code, 'the node is older than release 0.24');
  const member = { id: 2, address: 'b:1', incarnation: 'i', role: 'voter', progress: undefined } as const;
  const [members] = upgradeChecks([{ endpoint: 'b:1', nodeId: 2, error }], [member]);
  expect(members).toEqual({ check: 'members', state: 'wait', detail });
});

test('the upgrade check fails on a route that hides a guard, and on scopes without an issuer', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  await using client = connect(endpoints);
  const check = async (routes: readonly object[], base: number) => {
    const policies = { admins: { auth: 'session', scopes: ['admin'] } };
    await storeUnchecked(client, { routes, policies }, base);
    const { status, stdout } = await run(['upgrade', 'check', '--json'], { endpoints });
    return { status, ...(JSON.parse(stdout) as Check[]).find((each) => each.check === 'guards') };
  };
  const guarded = { path: '/admin/*', to: 'app', use: 'admins' };
  expect(await check([guarded, { host: 'a.test', to: 'app' }], 0)).toMatchObject({
    status: 1,
    state: 'wait',
    detail: expect.stringMatching(/^routes\[1\]: takes requests from the guarded route `\/admin\/\*`/),
  });
  expect(await check([guarded], 1)).toMatchObject({
    state: 'wait',
    detail: expect.stringContaining('the policy admins has `scopes` and no issuer'),
  });
});
