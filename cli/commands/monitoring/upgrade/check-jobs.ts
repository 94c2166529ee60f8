import type { NodeReport } from '../../../../src/client/client.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { hasRecordedSteps } from '../../../../src/client/jobs/has-recorded-steps.ts';
import type { JobId } from '../../../../src/client/queue/run-record.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { deniedCheck, listNames, type UpgradeCheck } from './upgrade-checks.ts';

/** The jobs of one queue that have steps. */
interface JobsWithSteps {
  readonly queue: string;
  /** The first `IDS_SHOWN_MAX` of them. */
  readonly ids: readonly JobId[];
  readonly count: number;
  readonly deadLetters: number;
}

const QUEUES_SHOWN_MAX = 5;
const IDS_SHOWN_MAX = 5;

/**
 * Finds the half-finished jobs that have steps, and are no runs of `defineWorkflow`. Only a worker that this release
 * refuses can continue such a job. So they are a reason to wait until the switch, and afterwards only a note.
 */
export async function checkJobs(
  cli: Pick<CliContext, 'client' | 'call'>,
  reports: readonly NodeReport[],
): Promise<UpgradeCheck> {
  const check = 'jobs with steps';
  const found = await ifAllowed(scanQueues(cli));
  if (found === undefined) return deniedCheck(check);
  if (found.length === 0) return { check, state: 'ready', detail: 'none is half-finished' };
  const total = found.reduce((sum, { count }) => sum + count, 0);
  const deadLetters = found.reduce((sum, each) => sum + each.deadLetters, 0);
  const shown = found.slice(0, QUEUES_SHOWN_MAX).map(
    ({ queue, ids, count }) =>
      `${JSON.stringify(queue)} (${listNames(
        ids.map((id) => JSON.stringify(id)),
        count,
      )})`,
  );
  const jobs = `${plural(total, 'job is', 'jobs are')} half-finished, in ${listNames(shown, found.length)}`;
  if (reports.some((each) => 'status' in each && each.status.clusterVersion >= PROTOCOL_VERSION)) {
    const step =
      'read the steps of each with `npx kvorum queue show QUEUE ID`, complete its work, and delete it';
    return { check, state: 'note', detail: `${jobs}. No worker can continue them: ${step}` };
  }
  const retry =
    deadLetters === 0 ? '' : `. Retry or delete the ${plural(deadLetters, 'dead letter')} among them`;
  const detail = `${jobs}: let their workers finish them first, since upgraded nodes refuse those workers${retry}`;
  return { check, state: 'wait', detail };
}

/** Reads all messages of all queues, without their bodies, since no index lists the jobs with steps. */
async function scanQueues({
  client,
  call,
}: Pick<CliContext, 'client' | 'call'>): Promise<readonly JobsWithSteps[]> {
  const found: JobsWithSteps[] = [];
  for (const { queue } of await client.queues(call)) {
    const jobs = { queue, ids: [] as JobId[], count: 0, deadLetters: 0 };
    for await (const message of client.queue(queue).list({ ...call, omitBodies: true })) {
      if (message.hasSteps !== true || message.workflowVersion !== undefined) continue;
      if (!(await hasRecordedSteps(client.channel, queue, message.id, call))) continue;
      if (++jobs.count <= IDS_SHOWN_MAX) jobs.ids.push(message.customId ?? message.id);
      if (message.state === 'failed') jobs.deadLetters++;
    }
    if (jobs.count > 0) found.push(jobs);
  }
  return found;
}
