/** Half-finished jobs with steps, which only workers of release 0.22 can run, after an upgrade to this release. */

import { once } from 'node:events';
import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { connect } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { run, startNode } from '../../cli/run-cli.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

const LAST_WITH_STEPS = '5a7382eb5';

const OLD_WORKER = `const { connect, defineJob } = await import(process.argv[1]);
  connect().job(defineJob('order')).work(async (_, run) => {
    await run.step('charge', (tx) => (tx.put('charged/' + run.id, ''), 'receipt 17'));
    await run.waitFor('packed', { timeoutMs: 3_600_000 });
    await run.step('ship', (tx) => tx.put('shipped/' + run.id, ''));
  });`;

test('a job with steps is dead-lettered without running, and its steps stay readable', async () => {
  await using cluster = await ProcessCluster.create(3);
  const { endpoints } = cluster;
  const released = await startRelease(cluster, LAST_WITH_STEPS);
  const { library } = await builtCommit(LAST_WITH_STEPS);
  await using old = released.connect(endpoints, { timeoutMs: 60_000 });
  const { process: oldWorker } = startNode(['--input-type=module', '--eval', OLD_WORKER, library], {
    endpoints,
  });
  const id = await old.job(released.defineJob('order')).send({});
  await until('the wait', async () => (await old.queue('order').get(id))?.steps?.at(-1)?.state === 'waiting');
  oldWorker.kill('SIGTERM');
  await once(oldWorker, 'exit');
  await old.close();

  await upgradeAllAtOnce(cluster);
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  const job = client.job(defineJob('order'));
  const queue = client.queue('order');
  const handled: number[] = [];
  captureWarnings();
  const worker = job.work((_, { id }) => void handled.push(id), { signals: false });
  expect(await run(['queue', 'signal', 'order', `${id}`, 'packed'], { endpoints })).toMatchObject({
    status: 0,
  });
  await until('the dead letter', async () => (await queue.get(id))?.state === 'failed');
  const plain = await job.send({});
  await until('the plain job', async () => (await queue.get(plain)) === undefined);
  await worker.close();
  expect(handled).toEqual([plain]);
  expect((await queue.get(id))?.reason).toContain('queue show');
  expect((await queue.getRun(id))?.steps).toMatchObject([
    { name: 'charge', state: 'done', result: '"receipt 17"' },
    { name: 'packed', state: 'signalled' },
  ]);
  expect((await run(['queue', 'show', 'order', `${id}`], { endpoints })).stdout).toMatch(/charge +done/);
});
