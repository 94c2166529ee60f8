import { expect, test } from 'vitest';
import { checkClients } from '../../../../../cli/commands/monitoring/upgrade/check-clients.ts';
import { upgradeChecks } from '../../../../../cli/commands/monitoring/upgrade/upgrade-checks.ts';
import { connect } from '../../../../../src/client/client.ts';
import { defineWorkflow } from '../../../../../src/client/workflows/define-workflow.ts';
import { QUEUE_LIST_MAX } from '../../../../../src/core/machine/features/queue/queue-limits.ts';
import { StoreError } from '../../../../../src/lib/base/errors.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../../../src/lib/base/version.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { storeJobWithSteps } from '../../../../support/job-with-steps.ts';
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

test('the upgrade check names the command that gives a stored alerts role what it lacks', async () => {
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
  const [, repair = ''] = /the role alerts needs --read queue-inspect: `npx kvorum (.*)`/.exec(stdout) ?? [];
  expect(await run(repair.split(' '), { endpoints })).toMatchObject({ status: 0 });
  expect(await run(['upgrade', 'check'], { endpoints })).toMatchObject({ status: 0 });
});

async function checkOfJobs(
  cluster: InProcessCluster,
): Promise<Partial<Check> & { readonly status: number | null }> {
  const { status, stdout } = await run(['upgrade', 'check', '--json'], { endpoints: [cluster.address(1)] });
  return { status, ...(JSON.parse(stdout) as Check[]).find(({ check }) => check === 'jobs with steps') };
}

test('the upgrade check names the jobs with steps on any page, but no run of a workflow', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { protocol: PROTOCOL_VERSION_MIN });
  await using client = connect(cluster.address(1));
  const trips = client.workflow(defineWorkflow('trip', { signals: { paid: true } }));
  await using _ = trips.work((__, trip) => trip.waitFor('paid'), { signals: false });
  await trips.start({});
  await until('the wait', async () => (await client.queue('trip').counts()).delayed === 1);
  const orders = client.queue('order');
  await Promise.all(Array.from({ length: QUEUE_LIST_MAX }, () => orders.send('{}', { delayMs: 3_600_000 })));
  // A worker runs a job that has only received a signal.
  await orders.signal(await orders.send('{}', { delayMs: 3_600_000 }), 'paid', true);
  expect(await checkOfJobs(cluster)).toMatchObject({ state: 'ready' });

  const id = await storeJobWithSteps(client, 'order');
  await storeJobWithSteps(client, 'order', 'order-42');
  expect(await checkOfJobs(cluster)).toMatchObject({
    state: 'wait',
    detail: `2 jobs are half-finished, in "order" (${id}, "order-42"): let their workers finish them first, since upgraded nodes refuse those workers`,
  });
});

test('the upgrade check counts the jobs with steps, and their queues, that it does not name', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  for (const queue of 'aaaaaaabcdefg') await storeJobWithSteps(client, queue);
  expect((await checkOfJobs(cluster)).detail).toMatch(
    /^13 jobs are half-finished, in "a" \((\d+, ){4}\d+ and 2 more\), .*"e" \(\d+\) and 2 more\. /,
  );
});

test('a dead letter with steps fails the upgrade check until the switch, and is then a note', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { protocol: PROTOCOL_VERSION_MIN });
  await using client = connect(cluster.address(1));
  const endpoints = [cluster.address(1)];
  await run(['queue', 'signal', 'order', String(await storeJobWithSteps(client, 'order')), 'paid'], {
    endpoints,
  });
  await (await client.queue('order').receive())[0]?.giveBack({ isFinal: true });
  expect(await checkOfJobs(cluster)).toMatchObject({
    state: 'wait',
    detail: expect.stringContaining('Retry or delete the 1 dead letter'),
  });
  await cluster.stop(1);
  await cluster.startNode(1);
  await until('the switch', () => cluster.nodes.get(1)?.status().clusterVersion === PROTOCOL_VERSION);
  expect(await checkOfJobs(cluster)).toMatchObject({
    status: 0,
    state: 'note',
    detail: expect.stringMatching(/^1 job is half-finished, in "order" .*queue show QUEUE ID/),
  });
});

test('the upgrade check says that it could not check the jobs without the permission', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  await storeJobWithSteps(client, 'order');
  await client.auth.addRole('members', { read: ['cluster'] });
  await client.auth.addUser('anonymous', { roles: ['members'] });
  await client.auth.addUser('ann', { roles: ['admin'] });
  await client.auth.createToken('ann');
  await client.auth.setMode('on');
  expect(await checkOfJobs(cluster)).toMatchObject({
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

test('the upgrade check fails on a route that hides a guard, and names the policies with scopes for sessions', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  await using client = connect(endpoints);
  const check = async (routes: readonly object[], base: number) => {
    const policies = { admins: { auth: 'session', scopes: ['admin'] } };
    await client.gateway.apply({ routes, policies }, { base });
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
    state: 'note',
    detail: expect.stringContaining('the policy admins has `scopes` and no issuer'),
  });
  const rollback = await run(['gateway', 'rollback', '1', '--yes'], { endpoints });
  expect(rollback.stderr).toContain('routes[1]: takes requests');
});
