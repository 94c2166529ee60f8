import { type Command, InvalidArgumentError } from 'commander';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { parseTime, timeOption } from '../../../input/parsers.ts';
import { CONNECTION_GROUP } from '../../../output/help-page.ts';
import { printDone } from '../../../output/output.ts';

interface SkipFlags extends DataFlags {
  readonly force?: boolean;
}

/** Adds `kvorum machine skip`, the way out of a log entry that exceeds the time limit. */
export function addSkipCommand(parent: Command): void {
  const timeout = timeOption('--timeout <time>', 'how long to wait for the members to agree', {
    parse: parseTime,
    usual: '60s',
  }).helpGroup(CONNECTION_GROUP);
  const command = dataCommand(
    parent,
    'skip',
    'Skip a log entry that exceeds the time limit, if no member has applied it',
    ['npx kvorum machine skip 1042'],
    { timeout },
  )
    .argument('<index>', 'the log entry that `npx kvorum status` names', parseIndex)
    .option(
      '--force',
      'skip even if a member is down or has restarted; safe only if the code can never finish',
    );
  onCluster(command, async ({ client, call }, index: number, flags: SkipFlags) => {
    const skipped = await client.members.skipEntry(index, { ...call, force: flags.force === true });
    const { machine, what, kind } = skipped;
    const effect =
      what === 'command'
        ? `the command ${kind} of ${machine} failed with MACHINE_FAILED`
        : `${what} of ${machine} is suspended until you deploy a higher version`;
    printDone(flags, skipped, `skipped in entry ${index}: ${effect}`);
  });
}

function parseIndex(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text))
    throw new InvalidArgumentError('Give the number of a log entry, such as 1042.');
  return Number(text);
}
