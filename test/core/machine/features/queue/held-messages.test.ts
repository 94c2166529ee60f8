import { expect, test } from 'vitest';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { PROTOCOL_13 } from '../../../../support/protocols.ts';
import { body, Jobs, receiptOf } from './jobs-driver.ts';

const announced = { stepsVersion: SINCE.workflowRuns };

test.each([{}, { priority: 1 }, { keyLimit: { key: 'a', concurrency: 1 } }])(
  'a job with a recorded failure goes only to a consumer that knows such records, and blocks no other job: %o',
  (fields) => {
    const jobs = new Jobs();
    const [first, second] = [jobs.send(fields), jobs.send(fields)];
    const delivery = receiptOf(jobs.receive(announced)[0]);
    jobs.run('step', { ...delivery, name: 'card', state: 'failed', value: body });
    jobs.run('give-back', delivery);
    const [other] = jobs.receive();
    expect(other?.id).toBe(second);
    jobs.run('acknowledge', receiptOf(other));
    jobs.pass(1_000_000);
    expect(jobs.receive()).toEqual([]);
    expect(jobs.receive(announced)).toMatchObject([{ id: first, attempt: 2 }]);
  },
);

test('the history, IDs and their timers leave no record once they have expired', () => {
  const jobs = new Jobs();
  jobs.send({ customId: 'a' });
  jobs.run('cancel', { customId: 'a' });
  jobs.pass(7 * 86_400_000 - 1);
  expect(jobs.records).not.toEqual([]);
  jobs.pass(1);
  expect(jobs.records).toEqual([]);
});

test('before the switch to version 14, a workflow leaves no history', () => {
  const jobs = new Jobs(PROTOCOL_13);
  jobs.send();
  const delivery = receiptOf(jobs.receive()[0]);
  jobs.run('step', { ...delivery, name: 'a', state: 'done' });
  jobs.run('acknowledge', delivery);
  expect(jobs.records).toEqual([]);
});
