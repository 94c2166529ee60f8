import { once } from 'node:events';
import { expect, test } from 'vitest';
import { reasonOf, warnOfFailure } from '../../../src/client/jobs/job-failure.ts';
import { captureWarnings } from '../../support/capture-output.ts';

test('the warning for a failed job is short, and says where the error was thrown', async () => {
  captureWarnings();
  const warned = once(process, 'warning');
  const error = new Error(`no paper ${'x'.repeat(3_000_000)}`);
  await warnOfFailure({
    job: 'mail',
    id: 17,
    step: 'print',
    error,
    describeNext: () => Promise.resolve('It is retried in 10 s'),
  });
  const [{ message, detail }] = (await warned) as [{ readonly message: string; readonly detail: string }];
  expect(message).toMatch(
    /^job 17 of "mail" failed in the step "print" at 2\S+Z: no paper x+…. It is retried in 10 s$/,
  );
  expect(message.length).toBeLessThan(2_000);
  expect(detail.length).toBeLessThan(5_000);
  expect(detail).toContain('job-failure.test.ts');
});

test('a failure reason names each cause once', () => {
  const refused = new AggregateError([new Error('connect ECONNREFUSED')], 'no address responds');
  expect(reasonOf(new TypeError('fetch failed', { cause: refused }))).toBe(
    'TypeError: fetch failed; caused by AggregateError: no address responds; caused by connect ECONNREFUSED',
  );
  expect(reasonOf(new Error('no', { cause: { status: 503 } }))).toBe('no; caused by { status: 503 }');
  const circular = new Error('again');
  circular.cause = circular;
  expect(reasonOf(circular)).toBe('again');
});
