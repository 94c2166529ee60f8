import type { Command } from 'commander';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { isPurgedAsWaiting } from '../../../../src/core/machine/features/queue/queue-requests.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import {
  addConfirmFlags,
  type ConfirmFlags,
  isConfirmed,
  isExplicitlyConfirmed,
} from '../../../input/confirm.ts';
import { note, printDone } from '../../../output/output.ts';
import { failedMessages, messagesPrompt, warnOfCompensations } from './listed-messages.ts';

interface PurgeFlags extends DataFlags, ConfirmFlags {
  readonly waiting?: boolean;
}

const HELP = `
--waiting deletes the messages that are ready, delayed or behind another of their group, and needs --yes in a script. It spares
running jobs, failed messages, unfinished workflow runs, and messages that are sent after it has begun.
IDs that senders have chosen stay taken until "queue free-ids".`;

/** Adds `kvorum queue purge`, which deletes a queue's dead letters, or its waiting messages. */
export function addPurgeCommand(parent: Command): void {
  const command = dataCommand(parent, 'purge <queue>', 'Delete all failed messages, or all waiting ones', [
    'npx kvorum queue purge mails',
    'npx kvorum queue purge mails --waiting',
  ])
    .option('--waiting', 'delete the waiting messages instead of the dead-letter queue')
    .addHelpText('after', HELP);
  onCluster(addConfirmFlags(command), async (cli, name: string, flags: PurgeFlags) => {
    const purged = await (flags.waiting === true ? purgeWaiting : purgeFailed)(cli, name, flags);
    if (purged === undefined) return;
    printDone(flags, { queue: name, purged }, `${purged} deleted`);
    if (flags.json !== true) await noteRemaining(cli, name, flags);
  });
}

/** Returns the number of deleted messages; undefined after a dry run. */
async function purgeFailed(cli: CliContext, name: string, flags: PurgeFlags): Promise<number | undefined> {
  const failed = await failedMessages(cli, name, undefined);
  warnOfCompensations(name, failed);
  const question = `Delete ${plural(failed.length, 'failed message')}?`;
  if (!(await isConfirmed(flags, () => messagesPrompt(question, failed, 'delete')))) return undefined;
  return cli.client.queue(name).purgeFailed({ signal: cli.signal });
}

async function purgeWaiting(
  { client, call, signal }: CliContext,
  name: string,
  flags: PurgeFlags,
): Promise<number | undefined> {
  const queue = client.queue(name);
  const look = async () => {
    const waiting = (await Array.fromAsync(queue.list({ ...call, omitBodies: true }))).filter(
      isPurgedAsWaiting,
    );
    const question = `Delete ${plural(waiting.length, 'waiting message')}? They will never be processed.`;
    return messagesPrompt(question, waiting, 'delete');
  };
  return (await isExplicitlyConfirmed(flags, look)) ? queue.purgeWaiting({ signal }) : undefined;
}

/** Says what the queue still has, and how to delete it. */
async function noteRemaining({ client, call }: CliContext, name: string, flags: PurgeFlags): Promise<void> {
  const summary = await ifAllowed(client.queue(name).summary(call));
  if (summary === undefined) return;
  const { ready, delayed, behind, received, failed } = summary.counts;
  const waiting = ready + delayed + behind;
  const command = (verb: string, rest = ''): string =>
    `\`npx kvorum queue ${verb} ${shellQuote(name)}${rest}\``;
  if (flags.waiting !== true) {
    if (waiting > 0)
      note(`still waiting: ${waiting}; ${command('purge', ' --waiting')} deletes waiting jobs`);
    return;
  }
  if (received > 0) note(`still running: ${received}`);
  if (waiting > 0) note(`still waiting: ${waiting}; ${command('cancel', ' ID')} ends a workflow run`);
  if (failed > 0) note(`still failed: ${failed}; ${command('purge')} deletes failed messages`);
}
