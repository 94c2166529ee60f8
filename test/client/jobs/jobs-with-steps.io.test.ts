import { expect, test } from 'vitest';
import type { JobFailure } from '../../../src/client/jobs/job-failure.ts';
import { storeJobWithSteps } from '../../support/job-with-steps.ts';
import { until } from '../../support/until.ts';
import { setUp } from '../fixture.ts';
import { flow, off } from './fixture.ts';

test.each([
  ['NO_SPACE', 'failed', /^It moved to the dead-letter queue/],
  ['DENIED', 'received', /^It is delivered again after its visibility timeout/],
] as const)('if dead-lettering a job with steps fails once with %s, it is %s', async (code, state, next) => {
  const { cluster, client } = await setUp(1);
  const id = await storeJobWithSteps(client, 'flow');
  await client.queue('flow').signal(id, 'paid', true);
  let tries = 0;
  cluster.fault = (frame) =>
    frame.kind === 'command' && Object(frame.body).kind === 'give-back' && tries++ === 0 ? code : undefined;
  let calls = 0;
  const reports: string[] = [];
  const onFailure = async ({ describeNext }: JobFailure) => void reports.push(await describeNext());
  client.job(flow).work(() => calls++, { ...off, onFailure });
  expect(await until('the report', () => reports[0])).toMatch(next);
  expect([calls, await client.queue('flow').getRun(id)]).toMatchObject([
    0,
    { state, steps: [{ name: 'charge' }, { name: 'paid' }] },
  ]);
});
