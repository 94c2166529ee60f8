/** Workflows across the upgrade from release 0.13, with that release's real nodes and workers. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { SINCE } from '../../../src/lib/base/version.ts';
import { PROTOCOL_13 } from '../../support/protocols.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';

const order = defineJob('order', { fields: { isDeclined: field.boolean() } });

/** The handler of both releases. A key says who has committed each effect. Only new workers see the card declined. */
function handlerOf(by: string): (input: { readonly isDeclined: boolean }, run: JobRun) => Promise<void> {
  return async ({ isDeclined }, run) => {
    const step = (name: string): Promise<unknown> =>
      run.step(
        name,
        (tx) => {
          if (name === 'card' && isDeclined && by === 'new') throw new Error('declined');
          tx.put(`${run.id}/${name}`, by);
        },
        { undo: (_, tx) => tx.put(`${run.id}/undo-${name}`, by) },
      );
    await step('card').catch(() => step('wallet'));
    await run.waitFor('packed', { timeoutMs: 3_600_000 });
    await step('ship');
  };
}

/** Starts a worker of release 0.13. Returns the function that stops it. */
function startOldWorker(library: string, endpoints: readonly string[]): () => Promise<unknown> {
  const program = `
    const { connect, defineJob, field } = await import(process.argv[1]);
    const order = defineJob('order', { fields: { isDeclined: field.boolean() } });
    connect(process.argv[2].split(',')).job(order).work((${String(handlerOf)})('old'));`;
  const child = spawn(
    process.execPath,
    ['--input-type=module', '--eval', program, library, endpoints.join(',')],
    { stdio: 'ignore' },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  return () => (child.kill('SIGTERM'), once(child, 'exit'));
}

async function sendUntilAsleep(client: Client, isDeclined: boolean): Promise<number> {
  const id = await client.job(order).send({ isDeclined });
  await until(
    'the wait',
    async () => (await client.queue('order').get(id))?.steps?.at(-1)?.state === 'waiting',
  );
  return id;
}

async function effectsAtEnd(client: Client, id: number): Promise<string> {
  await until(`the end of job ${id}`, async () => (await client.queue('order').get(id)) === undefined);
  const { entries } = await client.kv.range({ prefix: `${id}/` });
  return entries
    .map((entry) => `${entry.key.split('/')[1]} by ${entry.text()}${entry.version > 1 ? ' again' : ''}`)
    .join(', ');
}

test('workflows of release 0.13 continue through the upgrade, while old and new workers share their queue', async () => {
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  const { program, library } = await builtCommit('159d9b45');
  local.program = program;
  await local.start();
  await cluster.statusWhere(
    await cluster.leader(),
    'runs',
    ({ clusterVersion }) => clusterVersion === PROTOCOL_13,
  );
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  const job = client.job(order);
  const startNewWorker = () => job.work(handlerOf('new'), { signals: false });
  const finish = async (id: number): Promise<string> => (
    await job.signal(id, 'packed'),
    effectsAtEnd(client, id)
  );
  const stopOldWorker = startOldWorker(library, endpoints);
  const asleep: number[] = [];
  for (let at = 0; at < 4; at++) asleep.push(await sendUntilAsleep(client, false));
  const [first = 0, second = 0, third = 0, fourth = 0] = asleep;
  await stopOldWorker();

  // A new worker on old nodes, and then with a new leader before the switch.
  const worker = startNewWorker();
  expect(await finish(first)).toBe('card by old, ship by new');
  local.program = undefined;
  await local.restart(1);
  await until('node 1 leads', async () => {
    await client.leader.transfer(1).catch(() => undefined);
    return (await cluster.leader()) === 1;
  });
  const early = await sendUntilAsleep(client, true);
  // The worker's commands lose only the fields of version 14.
  expect((await client.queue('order').get(early))?.host).toBeDefined();
  expect(await finish(early)).toBe('ship by new, wallet by new');
  await expect(job.cancel(second)).rejects.toMatchObject({ code: 'VERSION_UNSUPPORTED' });
  for (const id of [2, 3]) await local.restart(id);
  await cluster.statusWhere(
    await cluster.leader(),
    'is upgraded',
    ({ clusterVersion }) => clusterVersion >= SINCE.workflowRuns,
  );
  expect(await finish(second)).toBe('card by old, ship by new');
  const declined = await sendUntilAsleep(client, true);
  await worker.close();

  // The old worker would charge the card of the declined order, so it must not get that one.
  await job.signal(declined, 'packed');
  startOldWorker(library, endpoints);
  expect(await finish(third)).toBe('card by old, ship by old');
  await job.cancel(fourth);
  expect(await effectsAtEnd(client, fourth)).toBe('card by old, undo-card by old');
  expect(await client.queue('order').get(declined)).toMatchObject({ state: 'delayed' });
  startNewWorker();
  expect(await effectsAtEnd(client, declined)).toBe('ship by new, wallet by new');

  const shared = await Promise.all(Array.from({ length: 40 }, () => sendUntilAsleep(client, true)));
  for (const effects of await Promise.all(shared.map(finish)))
    expect(effects).toMatch(/^(ship by new, wallet by new|card by old, ship by \w+)$/);
  expect(await client.queue('order').getRun(fourth)).toMatchObject({ state: 'cancelled' });
});
