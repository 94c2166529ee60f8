import type { Command } from 'commander';
import type { ListedMessage } from '../../../../src/core/machine/features/queue/queue-types.ts';
import { durationText } from '../../../../src/lib/text/duration.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { addConfirmFlags, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';
import { parseBytes, parsePause, parseTime, parseWhole } from '../../../input/parsers.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { printDone, shorten, toLine } from '../../../output/output.ts';
import { noMessage } from './list.ts';

type Flags = DataFlags & ConfirmFlags;
type DeleteFlags = Flags & { readonly schedule?: boolean };

/** Adds the queue administration commands: `return` (redrive dead-lettered messages), `purge`, `delete`, `pause`, `resume` and `configure`. */
export function addQueueAdminCommands(queue: Command): void {
  addReturnCommand(queue);
  addPurgeCommand(queue);
  addDeleteCommand(queue);
  addPauseCommand(queue);
  addResumeCommand(queue);
  addConfigureCommand(queue);
}

function addReturnCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'return <queue>',
    'Retry one or all failed messages of the dead-letter queue',
    ['npx kvorum queue return mails', 'npx kvorum queue return mails 17'],
  )
    .alias('retry')
    .argument('[id]', 'id of the message', parseWhole);
  addConfirmFlags(command);
  onCluster(command, async (work, name: string, id: number | undefined, flags: Flags) => {
    const queue = work.client.queue(name);
    const look = async () => {
      const failed = await failedMessages(work, name, id);
      if (failed.length === 0) return undefined;
      const count = failed.length === 1 ? 'this message' : `these ${failed.length} messages`;
      return { question: `Redeliver ${count} to consumers?`, gone: failed.map(describe) };
    };
    // Requeueing a single message by id has little impact, so it needs no confirmation.
    const isAsked = id === undefined || flags.dryRun === true;
    if (isAsked && !(await isConfirmed(flags, look))) return;
    const returned = await queue.returnFailed(id, { signal: work.signal });
    printDone(flags, { queue: name, returned }, `${returned} requeued`);
  });
}

function addPurgeCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'purge <queue>',
    'Delete all failed messages of the dead-letter queue',
    ['npx kvorum queue purge mails'],
  );
  addConfirmFlags(command);
  onCluster(command, async (work, name: string, flags: Flags) => {
    const look = async () => {
      const failed = await failedMessages(work, name, undefined);
      if (failed.length === 0) return undefined;
      return { question: `Delete ${plural(failed.length, 'failed message')}?`, gone: failed.map(describe) };
    };
    if (!(await isConfirmed(flags, look))) return;
    const purged = await work.client.queue(name).purgeFailed({ signal: work.signal });
    printDone(flags, { queue: name, purged }, `${purged} deleted`);
  });
}

async function failedMessages(
  { client, call }: CliContext,
  name: string,
  id: number | undefined,
): Promise<readonly ListedMessage[]> {
  const found: ListedMessage[] = [];
  for await (const message of client.queue(name).list({ ...call, state: 'failed' }))
    if (id === undefined || message.id === id) found.push(message);
  return found;
}

function addDeleteCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete <queue>', 'Delete a message without processing it', [
    'npx kvorum queue delete mails 17',
    'npx kvorum queue delete report --schedule',
  ])
    .aliases(['remove', 'rm'])
    .argument('[id]', 'id of the message', parseWhole)
    .option('--schedule', 'delete the schedule, once no process uses it');
  addConfirmFlags(command);
  onCluster(command, async (work, name: string, id: number | undefined, flags: DeleteFlags) => {
    if ((id === undefined) === (flags.schedule === undefined))
      throw badUsage('specify what to delete: the id of a message, or --schedule');
    if (id === undefined) return forgetSchedule(work, name, flags);
    const { client, call } = work;
    const queue = client.queue(name);
    const look = async () => {
      const message = await queue.get(id, call);
      if (message === undefined) throw noMessage(name, id);
      return { question: 'Delete this message? It will never be processed.', gone: [describe(message)] };
    };
    if (!(await isConfirmed(flags, look))) return;
    if (!(await queue.remove(id, call))) throw noMessage(name, id);
    printDone(flags, { queue: name, id }, `deleted message ${id}`);
  });
}

async function forgetSchedule({ client, call }: CliContext, name: string, flags: Flags): Promise<void> {
  const { schedule } = await client.queue(name).summary(call);
  if (schedule === undefined) throw notFound(`the queue ${JSON.stringify(name)} has no schedule`);
  const look = () => ({ question: 'Delete this schedule?', gone: [`${name}: ${schedule}`] });
  if (!(await isConfirmed(flags, look))) return;
  await client.queue(name).forgetSchedule(call);
  const words = `deleted the schedule of ${name}. A process that still uses it will recreate it.`;
  printDone(flags, { queue: name, schedule }, words);
}

function addPauseCommand(parent: Command): void {
  const summary = 'Pause delivery until `resume`. In-flight work continues';
  const command = dataCommand(parent, 'pause <queue>', summary, [
    'npx kvorum queue pause mails',
    'npx kvorum queue pause mails --for 10m',
  ]).option('--for <time>', 'resume automatically after this time', parseTime);
  onCluster(command, async ({ client, call }, name: string, flags: DataFlags & { readonly for?: number }) => {
    const { for: forMs } = flags;
    await client.queue(name).pause({ ...call, ...(forMs !== undefined && { forMs }) });
    const until = forMs === undefined ? 'until it is resumed' : `for ${durationText(forMs)}`;
    printDone(flags, { queue: name, isPaused: true, forMs }, `${name} delivers no messages ${until}`);
  });
}

function addResumeCommand(parent: Command): void {
  const summary = 'Resume delivery from a paused queue';
  const command = dataCommand(parent, 'resume <queue>', summary, ['npx kvorum queue resume mails']);
  onCluster(command, async ({ client, call }, name: string, flags: DataFlags) => {
    await client.queue(name).resume(call);
    printDone(flags, { queue: name, isPaused: false }, `${name} is delivering messages`);
  });
}

interface ConfigureFlags extends DataFlags {
  readonly budget?: number;
  readonly keepFailed?: number;
}

function addConfigureCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'configure <queue>',
    "Set a queue's budget and the retention of its dead letters",
    ['npx kvorum queue configure mails --budget 100MiB --keep-failed 14d'],
  )
    .option(
      '--budget <size>',
      'limit for its messages and job results; 0 leaves only the shared budget',
      parseBytes,
    )
    .option('--keep-failed <time>', 'delete dead letters after this time; 0 keeps them forever', parsePause);
  onCluster(command, async ({ client, call }, name: string, flags: ConfigureFlags) => {
    const { budget, keepFailed } = flags;
    if ((budget ?? keepFailed) === undefined) throw badUsage('specify --budget, --keep-failed or both');
    const queue = client.queue(name);
    await queue.configure({
      ...call,
      ...(budget !== undefined && { bytesMax: budget }),
      ...(keepFailed !== undefined && { failedTtlMs: keepFailed }),
    });
    const { bytesMax, failedTtlMs } = await queue.summary(call);
    const size = bytesMax === undefined ? 'the shared budget' : `a budget of ${sizeText(bytesMax)}`;
    const kept = failedTtlMs === undefined ? 'forever' : `for ${durationText(failedTtlMs)}`;
    printDone(
      flags,
      { queue: name, bytesMax, failedTtlMs },
      `${name} has ${size}, and keeps dead letters ${kept}`,
    );
  });
}

function describe({ id, state, body }: ListedMessage): string {
  return `${id} (${state}): ${shorten(toLine(body))}`;
}
