import { type Command, InvalidArgumentError, Option } from 'commander';
import { type CliContext, dataCommand, onCluster } from '../../../connection/data-command.ts';
import { addConfirmFlags } from '../../../input/confirm.ts';
import { parseEnd, parseStart } from '../../../input/period.ts';
import { machineOption } from './backup-source.ts';
import { addIdentityFlag } from './key-flags.ts';
import { adoptOption } from './lineage-flags.ts';
import type { UndoFlags } from './run-undo.ts';

const HELP = `
It reads the continuous backup, and puts back what the window changed, in the running cluster. An item whose current value
does not come from the window stays as it is. It shows a preview and asks; a script needs --yes.
\`npx kvorum audit --summary\` and --dry-run show when a mass change began and ended.
The exit status is 6 if the cluster refused a key or a document, for example as a duplicate.`;

/** Adds `kvorum backup undo`, which reverts the changes of a time or revision window. */
export function addUndoCommand(parent: Command): void {
  const summary = 'Undo the changes of a time or revision window, in one collection or key prefix';
  const command = dataCommand(parent, 'undo [source]', summary, [
    'npx kvorum backup undo --collection users --since 2026-01-31T14:03Z --until 2026-01-31T14:05Z --dry-run',
    'npx kvorum backup undo --collection users --revisions 4711-8710',
    'npx kvorum backup undo s3://backups/shop --prefix config/ --revisions 4711 --identity backup.key',
  ])
    .addOption(new Option('--collection <name>', 'undo the changes of this collection').conflicts('prefix'))
    .option('--prefix <prefix>', 'undo the changes of the keys with this prefix')
    .addOption(new Option('--all', 'undo the changes of all keys').conflicts(['prefix', 'collection']))
    .option('--since <time>', 'start of the window: 2026-01-31T14:03Z, or 10m for 10 minutes ago', parseStart)
    .option('--until <time>', 'end of the window, including that second', parseEnd)
    .addOption(
      new Option('--revisions <first-last>', 'the window by its first and last revision')
        .argParser(parseRevisions)
        .conflicts(['since', 'until']),
    )
    .option('--only-deletions', 'only restore what the window deleted, and keep its other changes')
    .option('--restore-erased', 'allow a window before an erasure, which may bring erased data back')
    .addOption(adoptOption('for this run'))
    .addOption(machineOption())
    .addHelpText('after', HELP);
  onCluster(
    addIdentityFlag(addConfirmFlags(command)),
    async (cli: CliContext, source: string | undefined, flags: UndoFlags) => {
      const { runUndo } = await import('./run-undo.ts');
      await runUndo(cli, source, flags);
    },
  );
}

function parseRevisions(text: string): readonly [first: number, last: number] {
  const [, first, last = first] = /^\s*(\d{1,15})\s*(?:(?:[-–:]|\.\.)\s*(\d{1,15})\s*)?$/.exec(text) ?? [];
  if (Number(first) > 0 && Number(first) <= Number(last)) return [Number(first), Number(last)];
  throw new InvalidArgumentError('It must be a revision, or a range such as 4711-8710.');
}
