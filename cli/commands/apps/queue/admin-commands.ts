import { type Command, Option } from 'commander';
import { toBinary } from '../../../../src/client/bytes.ts';
import type { JobId } from '../../../../src/client/queue/run-record.ts';
import { defineWorkflow } from '../../../../src/client/workflows/define-workflow.ts';
import {
  CUSTOM_ID_TTL_MS,
  HISTORY_TTL_MS,
} from '../../../../src/core/machine/features/queue/queue-limits.ts';
import { QUEUES } from '../../../../src/core/machine/features/queue/queue-requests.ts';
import type { FreedIds } from '../../../../src/core/machine/features/queue/run-types.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { durationText } from '../../../../src/lib/text/duration.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { checkDryRun, runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';
import { parseBytes, parsePause, parseTime } from '../../../input/parsers.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { printDone } from '../../../output/output.ts';
import { failedMessages, messagesPrompt, warnOfCompensations } from './listed-messages.ts';
import { addPurgeCommand } from './purge.ts';
import { findMessage, ID_HELP, noMessage, parseJobId } from './runs.ts';

type Flags = DataFlags & ConfirmFlags;
type ReturnFlags = Flags & {
  readonly step?: readonly string[];
  readonly fromStep?: string;
  readonly force?: boolean;
  readonly dropSignal?: string;
};
type DeleteFlags = Flags & { readonly schedule?: boolean };

/** Adds the queue administration commands: `return` (redrive dead-lettered messages), `purge`, `delete`, `free-ids`, `pause`, `resume` and `configure`. */
export function addQueueAdminCommands(queue: Command): void {
  addReturnCommand(queue);
  addPurgeCommand(queue);
  addDeleteCommand(queue);
  addFreeIdsCommand(queue);
  addPauseCommand(queue);
  addResumeCommand(queue);
  addConfigureCommand(queue);
}

function addReturnCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'return <queue>',
    'Retry one or all failed messages of the dead-letter queue',
    [
      'npx kvorum queue return mails',
      'npx kvorum queue return mails 17',
      'npx kvorum queue retry order order-42 --from-step charge',
    ],
  )
    .alias('retry')
    .argument('[id]', ID_HELP, parseJobId)
    .option(
      '--step <name>',
      'a failed step of a workflow that also runs again; may be repeated',
      (step, steps?: readonly string[]) => [...(steps ?? []), step],
    )
    .addOption(
      new Option(
        '--from-step <step>',
        'undo and repeat this step of a workflow, and all later ones',
      ).conflicts('step'),
    )
    .option(
      '--force',
      'retry a child whose parent has gone on; with --from-step, repeat steps that have no undo',
    )
    .option(
      '--drop-signal <name>',
      "discard the run's oldest unread signal of this name, which its schema rejects",
    );
  addConfirmFlags(command);
  onCluster(command, async (cli, name: string, requestedId: JobId | undefined, flags: ReturnFlags) => {
    const { step: steps, fromStep: from, force, dropSignal } = flags;
    const retry = withoutUndefined({ steps, from, force, dropSignal });
    const isByStep = Object.keys(retry).length > 0;
    if (isByStep && requestedId === undefined)
      throw badUsage('--step, --from-step, --force and --drop-signal need the id of a run');
    const id = typeof requestedId === 'string' ? await idOf(cli, name, requestedId) : requestedId;
    const look = async () => {
      const failed = await failedMessages(cli, name, id);
      const count = failed.length === 1 ? 'this message' : `these ${failed.length} messages`;
      return messagesPrompt(`Redeliver ${count} to consumers?`, failed, 'retry');
    };
    const requeue = async ({ client, signal }: CliContext): Promise<number> =>
      isByStep && id !== undefined
        ? Number(await client.workflow(defineWorkflow(name)).retry(id, { ...retry, signal }))
        : id === undefined
          ? client.queue(name).returnFailed({ signal })
          : client.queue(name).returnFailed(id, { signal });
    await checkDryRun(cli, flags, requeue);
    // Requeueing a single message by id has little impact, so it needs no confirmation.
    const needsConfirmation = id === undefined || flags.dryRun === true;
    if (needsConfirmation && !(await isConfirmed(flags, look))) return;
    const returned = await requeue(cli);
    printDone(flags, { queue: name, returned }, `${returned} requeued`);
  });
}

async function idOf(cli: CliContext, name: string, customId: string): Promise<number> {
  const message = await findMessage(cli, name, customId);
  if (message === undefined) throw noMessage(name, customId);
  return message.id;
}

function addDeleteCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'delete <queue>',
    'Delete a message without processing it, or a finished run',
    ['npx kvorum queue delete mails 17', 'npx kvorum queue delete report --schedule'],
  )
    .aliases(['remove', 'rm'])
    .argument('[id]', ID_HELP, parseJobId)
    .option('--schedule', 'delete the schedule, once no process uses it');
  addConfirmFlags(command);
  onCluster(command, async (cli, name: string, id: JobId | undefined, flags: DeleteFlags) => {
    if ((id === undefined) === (flags.schedule === undefined))
      throw badUsage('specify what to delete: the id of a message, or --schedule');
    if (id === undefined) return forgetSchedule(cli, name, flags);
    const message = await findMessage(cli, name, id);
    if (message === undefined) return forgetRun(cli, name, id, flags);
    warnOfCompensations(name, [message]);
    const look = () =>
      messagesPrompt('Delete this message? It will never be processed.', [message], 'delete');
    await runChange(cli, flags, {
      look,
      change: async ({ client, call }) => {
        if (!(await client.queue(name).remove(message.id, call))) throw noMessage(name, id);
      },
      report: () => printDone(flags, { queue: name, id: message.id }, `deleted message ${id}`),
    });
  });
}

async function forgetRun(cli: CliContext, name: string, id: JobId, flags: Flags): Promise<void> {
  const look = async () => {
    const run = await cli.client.queue(name).getRun(id, cli.call);
    // An ID that a sender has chosen can outlive the history of its run.
    if (run === undefined && typeof id === 'number') throw noMessage(name, id);
    const question = 'Delete this run from the history? Its ID can then start a new run.';
    return { question, gone: [`${id} (${run?.state ?? 'not in the history'})`] };
  };
  if (typeof id === 'number') await look();
  await runChange(cli, flags, {
    look,
    change: async ({ client, call }) => {
      if (!(await client.queue(name).forgetRun(id, call))) throw noMessage(name, id);
    },
    report: () => printDone(flags, { queue: name, id }, `deleted run ${id} from the history`),
  });
}

async function forgetSchedule(cli: CliContext, name: string, flags: Flags): Promise<void> {
  const { schedule } = await cli.client.queue(name).summary(cli.call);
  if (schedule === undefined) throw notFound(`the queue ${JSON.stringify(name)} has no schedule`);
  const look = () => ({ question: 'Delete this schedule?', gone: [`${name}: ${schedule}`] });
  const message = `deleted the schedule of ${name}. A process that still uses it will recreate it.`;
  await runChange(cli, flags, {
    look,
    change: ({ client, call }) => client.queue(name).forgetSchedule(call),
    report: () => printDone(flags, { queue: name, schedule }, message),
  });
}

type FreeIdsFlags = Flags & { readonly olderThan: number; readonly keptFor?: number };

function addFreeIdsCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'free-ids <queue>',
    'Free the IDs of finished jobs before they expire',
    ['npx kvorum queue free-ids mails --older-than 1d'],
  )
    .requiredOption('--older-than <time>', 'minimum time since the job ended', parsePause)
    .option(
      '--kept-for <time>',
      "the queue's --keep-ids when the jobs ended, if it has changed since",
      parseTime,
    );
  addConfirmFlags(command);
  onCluster(command, async ({ client, call }, name: string, flags: FreeIdsFlags) => {
    // An ID stores only its expiry time, so `--older-than` is converted to a remaining lifetime.
    const keptMs = flags.keptFor ?? (await client.queue(name).summary(call)).idTtlMs ?? CUSTOM_ID_TTL_MS;
    const expiringWithinMs = Math.max(0, keptMs - flags.olderThan);
    const which = `IDs of ${name} that expire within ${durationText(expiringWithinMs)}, of the ${durationText(keptMs)} for which they are kept`;
    const question = 'Free these IDs? Those that senders have chosen then stop deduplicating.';
    if (!(await isConfirmed(flags, () => ({ question, gone: [which] })))) return;
    const request = { kind: 'free-ids', queue: toBinary(name), expiringWithinMs };
    let freed = 0;
    let after: string | undefined;
    do {
      const reply = await client
        .machine(QUEUES)
        .command({ ...request, ...withoutUndefined({ after }) }, call);
      const { count, last } = reply.result as FreedIds;
      freed += count;
      after = last;
    } while (after !== undefined);
    printDone(flags, { queue: name, freed }, `${freed} freed: ${which}`);
  });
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
  readonly keepHistory?: number;
  readonly keepIds?: number;
}

function addConfigureCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'configure <queue>',
    "Set a queue's budget and the retention of its dead letters, history and IDs",
    ['npx kvorum queue configure mails --budget 100MiB --keep-failed 14d'],
  )
    .option(
      '--budget <size>',
      'limit for its messages and job results; 0 leaves only the shared budget',
      parseBytes,
    )
    .option('--keep-failed <time>', 'delete dead letters after this time; 0 keeps them forever', parsePause)
    .option(
      '--keep-history <time>',
      `keep finished runs for this time; 0 restores ${durationText(HISTORY_TTL_MS)}`,
      parsePause,
    )
    .option(
      '--keep-ids <time>',
      `keep a chosen ID taken for this time after its job; 0 restores ${durationText(CUSTOM_ID_TTL_MS)}`,
      parsePause,
    );
  onCluster(command, async ({ client, call }, name: string, flags: ConfigureFlags) => {
    const { budget, keepFailed, keepHistory, keepIds } = flags;
    const changes = withoutUndefined({
      bytesMax: budget,
      failedTtlMs: keepFailed,
      historyTtlMs: keepHistory,
      idTtlMs: keepIds,
    });
    if (Object.keys(changes).length === 0)
      throw badUsage('specify --budget, --keep-failed, --keep-history or --keep-ids');
    const queue = client.queue(name);
    await queue.configure({ ...call, ...changes });
    const { bytesMax, failedTtlMs, historyTtlMs, idTtlMs } = await queue.summary(call);
    const size = bytesMax === undefined ? 'the shared budget' : `a budget of ${sizeText(bytesMax)}`;
    const kept = [
      `dead letters ${failedTtlMs === undefined ? 'forever' : `for ${durationText(failedTtlMs)}`}`,
      ...(historyTtlMs === undefined ? [] : [`finished runs for ${durationText(historyTtlMs)}`]),
      ...(idTtlMs === undefined ? [] : [`IDs for ${durationText(idTtlMs)}`]),
    ];
    printDone(
      flags,
      { queue: name, bytesMax, failedTtlMs, historyTtlMs, idTtlMs },
      `${name} has ${size}, and keeps ${kept.join(', ')}`,
    );
  });
}
