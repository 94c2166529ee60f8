import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { run } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { filesHolding, markOf } from '../../support/files-holding.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../../system/processes/process-cluster.ts';
import { off } from './fixture.ts';

const fields = { text: field.text({ max: 1_000 }) };
const note = defineJob('note', { fields, history: 'full' });

async function listedIds(client: Client): Promise<readonly number[]> {
  const ids: number[] = [];
  for await (const { id } of client.queue('note').history()) ids.push(id);
  return ids;
}

test('the history evicts its oldest runs at 2 % of the store and yields to a full store, while their IDs stay taken', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 1_000_000 });
  await using client = connect(cluster.address(1));
  const job = client.job(note);
  const ids: number[] = [];
  for (let at = 0; at < 60; at++) ids.push(await job.send({ text: 'x'.repeat(1_000) }, { id: `n${at}` }));
  job.work(() => undefined, { ...off, concurrency: 1 });
  const kept = await until('the eviction', async () => {
    const listed = await listedIds(client);
    return listed[0] === ids.at(-1) && listed.length < 20 && listed;
  });
  expect(kept.length).toBeGreaterThan(10);
  expect(kept).toEqual(ids.slice(-kept.length).toReversed());
  expect([await client.queue('note').getRun('n0'), await job.send({ text: '' }, { id: 'n0' })]).toEqual([
    undefined,
    ids[0],
  ]);
  for (let at = 0; await client.kv.put(`key/${at}`, 'x'.repeat(50_000)).catch(() => false); at++);
  await until('the history gives way', async () => (await listedIds(client)).length < kept.length);
});

test('an erasure leaves nothing of a run that was deleted from the history', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { local, endpoints } = cluster;
  await using client = connect(endpoints);
  const marks = [markOf('j'), markOf('q'), markOf('z')] as const;
  const notes = client.workflow(defineWorkflow('note', { input: fields, history: 'full' }));
  notes.work(async (_, each) => {
    await each.step('a', () => marks[2]);
  }, off);
  await notes.start({ text: marks[0] }, { id: marks[1] });
  await until('the end', async () => (await listedIds(client)).length === 1);
  const holders = (): readonly string[] => filesHolding(local.directory.dataPath(1), marks);
  expect(holders()).not.toEqual([]);
  expect(await client.queue('note').forgetRun(marks[1])).toBe(true);
  expect(await run(['erase', '--yes'], { endpoints })).toMatchObject({ status: 0 });
  expect(holders()).toEqual([]);
});
