import { expect, test } from 'vitest';
import { z } from 'zod';
import { connect } from '../../../../src/client/client.ts';
import { defineJob } from '../../../../src/client/jobs/define-job.ts';
import { op } from '../../../../src/client/txn/operations.ts';
import { defineWorkflow } from '../../../../src/client/workflows/define-workflow.ts';
import { setUp } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { captureWarnings } from '../../../support/capture-output.ts';
import { storeJobWithSteps } from '../../../support/job-with-steps.ts';
import { until } from '../../../support/until.ts';
import { run } from '../../run-cli.ts';

test('a queue can be paused, and the list shows that, along with how long a message has waited', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const kvorum = (...words: string[]) => run(['queue', ...words], { endpoints });
  const first = await kvorum('send', 'mails', 'hello', '--unique', 'ann');
  expect((await kvorum('send', 'mails', 'again', '--unique', 'ann')).stdout).toBe(first.stdout);
  expect(await kvorum('pause', 'mails')).toMatchObject({ status: 0 });
  expect(await kvorum('receive', 'mails')).toMatchObject({ status: 1 });
  // Scripts get no new column for a value that every waiting message has.
  expect((await kvorum('list')).stdout).toMatch(/FAILED +PAUSED\nmails +1 +0 +0 +0 +0 +yes\n$/);
  expect((await kvorum('show', 'mails')).stdout).toMatch(
    /FAILED +WAITS SINCE +SIZE +PAUSED\nmails +1 +0 +0 +0 +0 +\S+Z +\d+ \w+ +yes\n$/,
  );
  const { queues } = JSON.parse((await kvorum('list', '--json')).stdout) as { readonly queues: unknown };
  expect(queues).toEqual([
    {
      queue: 'mails',
      counts: await client.queue('mails').counts(),
      bytes: expect.any(Number),
      isPaused: true,
      oldestAt: expect.any(String),
    },
  ]);
  expect(await kvorum('resume', 'mails')).toMatchObject({ status: 0 });
  expect((await kvorum('receive', 'mails')).stdout).toContain(' hello\n');
});

test('flags set priorities, limits, a budget and a retention, and dead letters can be purged', async () => {
  const { cluster, client } = await setUp(1);
  const kvorum = (...words: string[]) => run(['queue', ...words], { endpoints: cluster.endpoints });
  const queue = client.queue('mails');
  const id = await queue.send('old', { unique: 'u' });
  const flags =
    '--unique u --replace --priority -2 --limit-key ann --limit-concurrency 1 --limit-rate 9/1s'.split(' ');
  expect((await kvorum('send', 'mails', 'new', ...flags)).stdout).toBe(`${id}\n`);
  expect((await kvorum('show', 'mails', String(id))).stdout).toMatch(/priority +-2\nkey +ann\nmessage +new/);
  expect(await kvorum('send', 'mails', 'x', '--limit-rate', '9/1s')).toMatchObject({ status: 2 });
  await (await queue.receive())[0]?.giveBack({ isFinal: true });
  await kvorum('configure', 'mails', '--budget', '1MiB', '--keep-failed', '1d');
  await kvorum('pause', 'mails', '--for', '1h');
  expect(JSON.parse((await kvorum('purge', 'mails', '--json')).stdout)).toMatchObject({ purged: 1 });
  expect(await queue.summary()).toMatchObject({
    bytes: 0,
    bytesMax: 2 ** 20,
    failedTtlMs: 86_400_000,
    pausedUntilWallMs: expect.any(Number),
  });
  await kvorum('configure', 'mails', '--budget', '0', '--keep-failed', '0');
  await queue.resume();
  expect(await client.queues()).toEqual([]);
});

test('a message can be scheduled for a point in time', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const send = (...words: string[]) => run(['queue', 'send', 'mails', 'hello', ...words], { endpoints });
  const { stdout } = await send('--at', '2199-01-31 12:00');
  const message = await client.queue('mails').get(Number(stdout));
  expect(message).toMatchObject({ state: 'delayed', dueWallMs: Date.UTC(2199, 0, 31, 12) });
  const shown = await run(['queue', 'show', 'mails', stdout.trim()], { endpoints });
  expect(shown.stdout).toMatch(/^due +2199-01-31T12:00:00Z$/m);
  expect(await send('--at', 'noon')).toMatchObject({ status: 2, stderr: expect.stringContaining('T12:00Z') });
  expect(await send('--at', '2199-01-31', '--delay', '1m')).toMatchObject({ status: 2 });
});

test('the message list shows where messages ran, their progress and why they failed', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const id = await client.queue('mails').send('hello', { attempts: 1 });
  const [message] = await client.queue('mails').receive();
  await message?.extend(30_000, { progress: '2 of 3' });
  await message?.giveBack({ reason: 'no paper' });
  const list = await run(['queue', 'list', 'mails'], { endpoints });
  expect(list.stdout).toMatch(/MESSAGE +PROGRESS +REASON\n.* failed +1 +hello +2 of 3 +no paper\n$/);
  const known = { progress: '2 of 3', reason: 'no paper' };
  for (const words of [
    ['list', 'mails'],
    ['show', 'mails', String(id)],
  ]) {
    const { stdout } = await run(['queue', ...words, '--json'], { endpoints });
    expect(JSON.parse(stdout)).toMatchObject({ id, state: 'failed', body: 'hello', ...known });
  }
});

test('the queue list shows a scheduled run that no worker has started', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const first = {
    kind: 'send',
    queue: 'hourly',
    body: new Uint8Array(),
    schedule: 'every 3600000 ms',
    dueWallMs: 0,
  };
  await client.txn().do(op.command('kvorum-queue', first)).commit();
  expect((await run(['queue', 'list'], { endpoints })).stdout).toMatch(
    /MISSED RUN\nhourly .* 1970-01-01T01:00:00Z\n$/,
  );
  const { stdout } = await run(['queue', 'list', '--json'], { endpoints });
  expect(JSON.parse(stdout)).toMatchObject({ queues: [{ missedRunAt: '1970-01-01T01:00:00.000Z' }] });
});

test('the steps of a workflow and its wait are shown, and a signal continues it', async () => {
  const { cluster, client } = await setUp(1);
  const kvorum = (...words: string[]) => run(['queue', ...words], { endpoints: cluster.endpoints });
  const job = client.workflow(
    defineWorkflow('order', { signals: { paid: z.object({ cents: z.number() }) } }),
  );
  let paid: unknown;
  await using _ = job.work(
    async (__, order) => {
      await order.step('charge', () => 'a secret');
      paid = await order.waitFor('paid', { timeoutMs: 86_400_000 });
    },
    { signals: false },
  );
  const id = String(await job.start({}));
  await until('the job waits', async () => (await client.queue('order').counts()).delayed === 1);
  expect((await kvorum('list', 'order')).stdout).toMatch(/LAST STEP +WAITS FOR\n.* charge +paid\n$/);
  expect((await kvorum('show', 'order', id)).stdout).toMatch(
    /\n\nSTEP +STATE +SINCE +UNTIL\ncharge +done +\S+Z +-\npaid +waiting +\S+Z +\S+Z\n$/,
  );
  expect(JSON.parse((await kvorum('show', 'order', id, '--json')).stdout).steps).toEqual([
    { name: 'charge', state: 'done', at: expect.any(String), startedAt: expect.any(String) },
    { name: 'paid', state: 'waiting', at: expect.any(String), until: expect.any(String) },
  ]);
  expect(
    await Promise.all([kvorum('signal', 'ordr', id, 'paid'), kvorum('signal', 'order', id, 'payed')]),
  ).toMatchObject([
    { status: 1, stderr: expect.stringContaining('the queue "ordr" does not exist') },
    { status: 0, stderr: expect.stringContaining(`job ${id} waits for "paid"`) },
  ]);
  expect(await kvorum('signal', 'order', id, 'paid', '--data', 'cash')).toMatchObject({ status: 2 });
  expect(await kvorum('signal', 'order', id, 'paid', '--data', '{"cents":5}')).toMatchObject({ status: 0 });
  expect(await until('the job continues', () => paid)).toEqual({ cents: 5 });
  expect(await kvorum('signal', 'order', id, 'paid')).toMatchObject({ status: 1 });
});

test('the stored steps of a job are shown, and it accepts the signal that it waits for', async () => {
  const { cluster, client } = await setUp(1);
  const kvorum = (...words: string[]) => run(['queue', ...words], { endpoints: cluster.endpoints });
  const id = String(await storeJobWithSteps(client, 'order'));
  expect((await kvorum('list', 'order')).stdout).toMatch(/LAST STEP +WAITS FOR\n.* charge +paid\n$/);
  expect((await kvorum('show', 'order', id)).stdout).toMatch(
    /\n\nSTEP +STATE +SINCE +UNTIL\ncharge +done +\S+Z +-\npaid +waiting +\S+Z +\S+Z\n$/,
  );
  expect(await kvorum('signal', 'order', id, 'paid', '--data', '{"cents":5}')).toMatchObject({ status: 0 });
  expect((await kvorum('show', 'order', id, '--results')).stdout).toMatch(
    /state +ready\n.*charge +done .*"a secret".*paid +signalled .*\{"cents":5\}/s,
  );
});

test('a workflow is found, repaired, cancelled and deleted by the ID that its sender has chosen', async () => {
  const { cluster, client } = await setUp(1);
  const kvorum = (...words: string[]) => run(['queue', ...words], { endpoints: cluster.endpoints });
  const warnings = captureWarnings();
  const reaches = (state: string) =>
    until(
      `the state ${state}`,
      async () => (await client.queue('order').getRun('order-42'))?.state === state,
    );
  let isBroken = true;
  await using _ = client.workflow(defineWorkflow('order', { signals: { packed: true } })).work(
    async (__, job) => {
      await job.step('charge', () => 'receipt', { undo: () => undefined });
      await job.step('mail', () => isBroken && Promise.reject(new Error('no route')));
      await job.waitFor('packed', { timeoutMs: 600_000 });
    },
    { signals: false, retryMs: () => undefined },
  );
  const { stdout: id } = await kvorum('send', 'order', '{}', '--id', 'order-42');
  expect((await kvorum('send', 'order', '{}', '--id', 'order-42')).stdout).toBe(id);
  await reaches('failed');
  expect((await kvorum('show', 'order', 'order-42')).stdout).toMatch(
    /failed at +\S+Z\nfailed step +mail\n.*mail +failed .*no route\n\nStepError: mail: Error: no route\n +at .*queue-info/s,
  );
  const warning = await until('the warning', () => warnings[0]);
  expect(warning.message).toMatch(/failed in the step "mail" at 2\S+: no route/);
  expect((await kvorum('delete', 'order', 'order-42', '--dry-run')).stderr).toContain(
    'discards the compensation of "charge"',
  );
  expect((await kvorum('show', 'order', 'order-42', '--results')).stdout).toMatch(/charge +done .*"receipt"/);
  isBroken = false;
  expect(await kvorum('return', 'order', 'order-42')).toMatchObject({ status: 0 });
  await reaches('delayed');
  expect(await kvorum('signal', 'order', 'order-42', 'other')).toMatchObject({ status: 0 });
  expect(await kvorum('cancel', 'order', 'order-42', '--reason', 'too late')).toMatchObject({ status: 0 });
  await reaches('cancelled');
  expect((await kvorum('show', 'order', 'order-42')).stdout).toMatch(/^packed +cancelled /m);
  expect((await kvorum('history', 'order', '--json')).stdout).toContain(
    '"name":"packed","state":"cancelled"',
  );
  expect(await kvorum('cancel', 'order', 'order-42')).toMatchObject({ status: 1 });
  expect((await kvorum('history', 'order', '--state', 'cancelled')).stdout).toMatch(
    /order-42 +charge \(undone\), mail/,
  );
  expect((await kvorum('history', 'order', '--state', 'completed', '--json')).stdout).toBe('');
  expect(JSON.parse((await kvorum('show', 'order', id.trim(), '--json')).stdout)).toMatchObject({
    customId: 'order-42',
    state: 'cancelled',
  });
  expect(await kvorum('delete', 'order', 'order-42')).toMatchObject({ status: 0 });
  expect(await kvorum('show', 'order', 'order-42')).toMatchObject({ status: 1 });
});

test('`list --failed` shows the dead letters of all queues, also as `job`, `jobs` and `workflow`', async () => {
  const { cluster, client } = await setUp(1);
  const kvorum = (...words: string[]) => run(words, { endpoints: cluster.endpoints });
  captureWarnings();
  await client.queue('healthy').send('waits');
  for (const name of ['mails', 'orders']) {
    const job = client.job(defineJob(name, { attempts: 1 }));
    await job.send({});
    const worker = job.work(() => Promise.reject(new Error(`no ${name}`)), { signals: false });
    await until('a dead letter', async () => (await client.queue(name).counts()).failed === 1);
    await worker.close();
  }
  for (const word of ['queue', 'job', 'jobs', 'workflow'])
    expect((await kvorum(word, 'list', '--failed')).stdout).toMatch(
      /^QUEUE +ID .*\nmails +\d+ +failed .*no mails\norders +\d+ +failed .*no orders\n$/,
    );
  const { stdout } = await kvorum('queue', 'list', '--failed', '--limit', '1', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ queue: 'mails', state: 'failed' });
});

test('`queue run` starts a scheduled job now, and refuses any other queue', async () => {
  const { cluster, client } = await setUp(1);
  const kvorum = (...words: string[]) => run(['queue', 'run', ...words], { endpoints: cluster.endpoints });
  const ids: number[] = [];
  const job = client.job(defineJob('report', { cron: '0 0 1 1 *' }));
  const worker = job.work((_, { id }) => void ids.push(id), { signals: false });
  await until('the schedule', async () => (await client.queue('report').summary()).schedule);
  const { stdout } = await kvorum('report');
  await until('the run', () => ids.includes(Number(stdout)));
  await worker.close();
  expect(await kvorum('reprot')).toMatchObject({ status: 1, stderr: expect.stringContaining('no schedule') });
  expect((await client.queues()).map(({ queue }) => queue)).toEqual(['report']);
});

test('queue show and a warning name the wait of a step for a backlog, and that of a job for results', async () => {
  const warnings = captureWarnings();
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const show = async (...words: string[]) =>
    (await run(['queue', 'show', ...words], { endpoints: [cluster.address(1)] })).stdout;
  const mails = client.job(defineJob('mails', { result: z.string() }));
  const orders = client.workflow(defineWorkflow('orders', { signals: { go: true } }));
  await mails.send({});
  await client.queue('mails').configure({ bytesMax: 100 });
  orders.work(
    async (_, order) => {
      await order.step('confirm', ({ tx }) => tx.do(mails.op.send({}, { id: 'second' })));
      await order.waitFor('go');
    },
    { signals: false },
  );
  await orders.start({}, { id: 'order' });
  await until('the step waits', async () =>
    /progress +waits for space.*mails/.test(await show('orders', 'order')),
  );
  mails.work(() => 'sent', { concurrency: 1, prefetch: 0, signals: false });
  await until(
    'the step is committed',
    async () => !(await show('orders', 'order')).includes('waits for space'),
  );
  await until('both have warned', () => warnings.length === 2);
  expect(warnings.join()).toMatch(/a step of "orders" waits for space.*new work of "mails" waits for space/s);
  expect(await show('mails')).toContain('WAITS FOR SPACE');
  expect(await show('mails', 'second')).toMatch(/progress +waits for space: results use up/);
});
