import { defineJob } from '../../../../../src/client/jobs/define-job.ts';
import { field } from '../../../../../src/core/machine/framework/field.ts';
import type { Application } from '../application.ts';
import { findDifference } from '../checker.ts';
import type { Action } from '../plan.ts';
import { JOB_RECOVERY_MS, WORKER_STOP_MS } from '../time-bounds.ts';

const ECHO = defineJob('echo', {
  fields: { call: field.integer(), holdMs: field.integer() },
  result: { call: field.integer() },
});

/** Sends a job, and waits for its result. Any application that has sent one also runs a worker. */
export async function sendJob(app: Application, action: Action<'job'>): Promise<void> {
  const jobs = app.client.job(ECHO);
  const runs = new Set();
  startWorker(app);
  const sent = await app.call('job', action, (options, call) => {
    app.context.jobRuns.set(call, runs);
    return jobs.send({ call, holdMs: action.holdMs }, options);
  });
  app.expectEffects(sent, () => runs.size, 'jobs');
  const jobId = sent.result;
  if (jobId === undefined) return;
  app.checker.eventually('jobs', JOB_RECOVERY_MS, () => runs.size === 0 && `${sent.label} has not run`);
  const { result } = await app.call('result', { recoveryMs: JOB_RECOVERY_MS }, (options) =>
    jobs.result(jobId, options),
  );
  if (result !== undefined)
    app.checker.check('jobs', findDifference(`the result of ${sent.label}`, result.call, sent.id));
}

export function startWorker(app: Application): void {
  if (app.hasWorker) return;
  app.hasWorker = true;
  app.client.job(ECHO).work(
    async ({ call, holdMs }, run) => {
      app.context.jobRuns.get(call)!.add(run.id);
      await app.work(holdMs);
      return { call };
    },
    { signals: false, stopMs: WORKER_STOP_MS },
  );
}
