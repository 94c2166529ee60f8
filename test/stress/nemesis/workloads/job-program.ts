/**
 * A worker process that runs jobs and maintains a schedule. Its parent pauses it, kills it, or replaces it with another
 * release.
 */

import { connect } from '../../../../src/client/client.ts';
import { defineJob } from '../../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../../src/client/jobs/job-run.ts';
import { op } from '../../../../src/client/txn/operations.ts';
import { EFFECT, RUN } from './jobs.ts';

const CALL_TIMEOUT_MS = 3_000;
const RETRY_MS = 100;
const STOP_MS = 1_000;

const [name = '', everyMs = '', ...endpoints] = process.argv.slice(2);
const client = connect(endpoints, { name, timeoutMs: CALL_TIMEOUT_MS });
const options = { retryMs: () => RETRY_MS, stopMs: STOP_MS };

/** Acknowledges a job in the same transaction as its effect. */
async function finish(key: string, run: JobRun): Promise<void> {
  await client.txn().do(op.put(key, name), run.op.acknowledge()).commit();
}

client.job(EFFECT).work(({ key }, run) => finish(key, run), options);
client
  .job(defineJob('tick', { everyMs: Number(everyMs) }))
  .work((_, run) => finish(`${RUN}${run.dueAt.getTime()}`, run), options);
process.on('disconnect', () => process.exit());
