import { expect, test } from 'vitest';
import type { Client } from '../../../../src/client/client.ts';
import { setUp } from '../../../client/fixture.ts';
import { until } from '../../../support/until.ts';
import { run, type Running, start } from '../../run-cli.ts';

/** Starts a worker that runs a script for each message of the queue `mails`. */
function startWorker(endpoints: readonly string[], script: string, ...flags: readonly string[]): Running {
  return start(['queue', 'work', 'mails', ...flags, '--', 'sh', '-c', script], { endpoints });
}

async function countOf(client: Client): Promise<number> {
  const counts = await client.queue('mails').counts();
  return Object.values(counts).reduce((sum, each) => sum + each, 0);
}

test('a command gets each message on its input, and status 0 acknowledges it', async () => {
  const { cluster, client } = await setUp(1);
  const bytes = new Uint8Array([0, 255, 10]);
  const id = await client.queue('mails').send('$(exit 3) hello\n');
  await client.queue('mails').send(bytes);
  const script = 'echo "$KVORUM_QUEUE $KVORUM_MESSAGE_ID $KVORUM_ATTEMPT $KVORUM_DUE_AT"; cat';
  const worker = startWorker(cluster.endpoints, script);
  await until('both', () => worker.stdout().endsWith('\0\u00ff\n'));
  expect(worker.stdout()).toMatch(new RegExp(`^mails ${id} 1 \\S+Z\n\\$\\(exit 3\\) hello\nmails \\d+ 1 `));
  while ((await countOf(client)) > 0);
  worker.process.kill('SIGTERM');
  expect(await worker.ended).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(new RegExp(`^mails ${id} starts\nmails ${id} is done after \\d+ms\n`)),
  });
});

test('a failed command is retried later, with the last line of its stderr as the reason', async () => {
  const { cluster, client } = await setUp(1);
  const id = await client.queue('mails').send('hello');
  const worker = startWorker(
    cluster.endpoints,
    'echo oh; echo "no paper" >&2; echo "    at tray 2" >&2; exit 3',
  );
  await until('the failure', () => worker.stderr().includes('failed'));
  expect(worker.stderr()).toContain(`mails ${id} failed: no paper\n`);
  const get = () => client.queue('mails').get(id);
  while ((await get())?.state === 'received');
  expect(await get()).toMatchObject({ state: 'delayed', attempts: 1, reason: 'no paper' });
});

test('a command that times out is terminated together with its child processes', async () => {
  const { cluster, client } = await setUp(1);
  const id = await client.queue('mails').send('hello');
  const worker = startWorker(cluster.endpoints, 'sleep 60 & wait', '--timeout', '300ms', '--json');
  await until('the failure', () => worker.stdout().includes('failed'));
  const [started, failed] = worker
    .stdout()
    .split('\n')
    .map((line) => JSON.parse(line || '{}') as unknown);
  expect(started).toMatchObject({ event: 'start', queue: 'mails', id, attempt: 1 });
  expect(failed).toMatchObject({ event: 'failed', reason: 'the command took longer than 300ms' });
});

test('a stopped worker gives a running command its grace period, and then releases the message', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const id = await client.queue('mails').send('hello');
  const patient = startWorker(endpoints, 'echo started; sleep 0.5; echo done');
  await until('the start', () => patient.stdout() === 'started\n');
  patient.process.kill('SIGTERM');
  expect(await patient.ended).toMatchObject({ status: 0, stdout: 'started\ndone\n' });
  expect(await client.queue('mails').get(id)).toBeUndefined();
  const next = await client.queue('mails').send('hello');
  const hasty = startWorker(endpoints, 'echo started; sleep 60 & wait', '--notice', '0');
  await until('the start', () => hasty.stdout() === 'started\n');
  hasty.process.kill('SIGTERM');
  expect(await hasty.ended).toMatchObject({ status: 0, stderr: expect.stringContaining('is requeued') });
  expect(await client.queue('mails').get(next)).toMatchObject({ state: 'ready', attempts: 0 });
});

test('a missing program is detected before the first message arrives', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  for (const words of [
    ['queue', 'work', 'mails', '--', 'no-such-program'],
    ['schedule', 'mails', '0 0 * * *', '--', './no-such-program'],
  ])
    expect(await run(words, { endpoints })).toMatchObject({ status: 127 });
});

test('a schedule runs its command exactly once per due time, on one of the hosts', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  cluster.wallMs = Date.now;
  const words = ['schedule', 'tick', '--every', '1s', '--', 'sh', '-c', 'echo "$KVORUM_DUE_AT"; cat'];
  const machines = [start(words, { endpoints }), start(words, { endpoints })];
  const times = () =>
    machines.flatMap((each) =>
      each
        .stdout()
        .split('\n')
        .filter((line) => line !== ''),
    );
  await until('three runs', () => times().length >= 3);
  for (const { process } of machines) process.kill('SIGTERM');
  for (const { ended } of machines)
    expect(await ended).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/^tick runs next at .* UTC\n/),
    });
  expect(new Set(times()).size).toBe(times().length);
  for (const time of times()) expect(time).toMatch(/:\d\d\.000Z$/);
  expect((await run(['queue', 'list'], { endpoints })).stdout).toMatch(
    /NEXT RUN +SCHEDULE\ntick .*every 1000 ms/,
  );
  const deletion = await run(['queue', 'delete', 'tick', '--schedule'], { endpoints });
  expect(deletion).toMatchObject({ status: 0 });
  expect((await client.queue('tick').summary()).schedule).toBeUndefined();
});

test.each([
  [['0 0 31 2 *', '--', 'true'], 'this date never occurs'],
  [['0 6 * * *', '--time-zone', 'Berlin', '--', 'true'], 'there is no time zone "Berlin"'],
  [['0 6 * * *', '--every', '5m', '--', 'true'], 'cannot be used with the cron expression'],
  [['--', 'true'], "'30 6 * * mon-fri' -- COMMAND"],
])('the schedule %j is rejected before the command connects', async (words, reason) => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const { status, stderr } = await run(['schedule', 'x', ...words], { endpoints });
  expect([status, stderr, cluster.seen]).toEqual([2, expect.stringContaining(reason), []]);
});
