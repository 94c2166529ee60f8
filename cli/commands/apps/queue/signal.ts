import type { Command } from 'commander';
import { defineJob } from '../../../../src/client/jobs/define-job.ts';
import { awaitedSignal } from '../../../../src/client/jobs/describe-steps.ts';
import { fromTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { ifAllowed } from '../../../connection/if-allowed.ts';
import { parseWhole } from '../../../input/parsers.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { note, printDone } from '../../../output/output.ts';

/** Adds `kvorum queue signal`. */
export function addQueueSignalCommand(parent: Command): void {
  const command = dataCommand(parent, 'signal', 'Send a signal to a job that waits for it, now or later', [
    'npx kvorum queue signal order 17 paid',
    'npx kvorum queue signal order 17 approved --data \'{"by":"ann"}\'',
  ])
    .argument('<queue>')
    .argument('<id>', 'id of the job', parseWhole)
    .argument('<signal>', 'name that the job passes to `waitFor`')
    .option('--data <json>', 'value that `waitFor` returns', 'true');
  onCluster(
    command,
    async (work, queue: string, id: number, signal: string, flags: DataFlags & { readonly data: string }) => {
      const { client, call } = work;
      // Read first, since the right signal lets the job go on to its next wait.
      const awaited = awaitedSignal((await ifAllowed(client.queue(queue).get(id, call)))?.steps)?.name;
      const other = awaited === undefined || awaited === signal ? undefined : JSON.stringify(awaited);
      if (!(await client.job(defineJob(queue)).signal(id, signal, readData(flags.data), call)))
        throw await refusal(work, { queue, id, signal }, other);
      if (other !== undefined)
        note(`warning: job ${id} waits for ${other}, which ${JSON.stringify(signal)} does not end`);
      printDone(flags, { queue, id, signal }, `job ${id} has the signal ${JSON.stringify(signal)}`);
    },
  );
}

async function refusal(
  { client, call }: CliContext,
  { queue, id, signal }: { readonly queue: string; readonly id: number; readonly signal: string },
  awaited: string | undefined,
): Promise<Error> {
  const [name, quoted] = [JSON.stringify(queue), JSON.stringify(signal)];
  if (awaited !== undefined)
    return notFound(`job ${id} of ${name} waits for ${awaited}, and no longer takes ${quoted}`);
  const counts = await ifAllowed(client.queue(queue).counts(call));
  if (counts !== undefined && Object.values(counts).every((count) => count === 0))
    return notFound(
      `the queue ${name} does not exist, or has no jobs`,
      'List the queues: npx kvorum queue list',
    );
  return notFound(`job ${id} of ${name} does not exist, has ended, or no longer waits for ${quoted}`);
}

function readData(text: string): unknown {
  try {
    return fromTypedJson(text);
  } catch {
    throw badUsage(`--data needs JSON such as '{"by":"ann"}' or '"text"', not ${text}`);
  }
}
