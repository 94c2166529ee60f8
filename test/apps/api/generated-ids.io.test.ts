import { expect, test } from 'vitest';
import { Definitions } from '../../../src/apps/api/definitions.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { run } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { startApi, type TestApi } from './api-fixture.ts';

const definitions = new Definitions({ mail: defineJob('mail') });
const SMALL = { stateBytesMax: 1_500_000 };

/** Sends and completes jobs with these fields. Returns the response to the sends. */
async function sendAndComplete({ request }: TestApi, sends: readonly object[]) {
  const commit = (op: string, all: readonly object[]) =>
    request('POST /v1/transactions', { operations: all.map((each) => ({ op, job: 'mail', ...each })) });
  const sent = await commit('send', sends);
  if (sent.status !== 200) return sent;
  const { jobs } = (await request('POST /v1/jobs/mail/receive', { max: sends.length })).body;
  await commit(
    'complete',
    jobs.map(({ receipt }: { receipt: string }) => ({ receipt })),
  );
  return sent;
}

test('generated IDs block no send and evict no history, and the latest stay readable', async () => {
  await using cluster = await InProcessCluster.start(1, SMALL);
  await using api = await startApi(cluster.address(1), { definitions });
  const read = (id: string) => api.request(`GET /v1/jobs/mail/runs/${id}`);
  await sendAndComplete(api, [{ id: 'own' }]);
  const ids: string[] = [];
  for (let round = 0; round < 40; round++) {
    const { status, body } = await sendAndComplete(
      api,
      Array.from({ length: 100 }, () => ({})),
    );
    expect(status).toBe(200);
    ids.push(body.results[0].id);
  }
  await until('the oldest ID is evicted', async () => (await read(ids[0]!)).status === 404);
  expect((await read(ids[35]!)).body).toMatchObject({ state: 'completed' });
  expect((await read('own')).body).toEqual({ state: 'completed', attempts: 1 });
});

test("when senders' own IDs use up the budget, the error names the command that frees them", async () => {
  await using cluster = await InProcessCluster.start(1, SMALL);
  await using api = await startApi(cluster.address(1), { definitions });
  let [count, sent] = [0, { status: 200, body: { detail: '' } }];
  while (sent.status === 200)
    sent = await sendAndComplete(
      api,
      Array.from({ length: 100 }, () => ({ id: `${count++}`.padEnd(60, 'x') })),
    );
  expect(sent.body.detail).toMatch(/queue free-ids QUEUE --older-than 1d.*stop deduplicating/);
  const free = async (age: string) => {
    const words = ['queue', 'free-ids', 'mail', '--older-than', age, '--yes', '--json'];
    return JSON.parse((await run(words, { endpoints: [cluster.address(1)] })).stdout).freed;
  };
  expect([await free('1d'), await free('0s')]).toEqual([0, count - 100]);
  expect((await sendAndComplete(api, [{}])).status).toBe(200);
});
