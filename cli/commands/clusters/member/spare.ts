import type { Command } from 'commander';
import { SPARE_AFTER_MS } from '../../../../src/core/machine/features/spare/spare-requests.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { findMember } from '../../../connection/find-member.ts';
import { runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags } from '../../../input/confirm.ts';
import { NODE_FORMS, parseNode } from '../../../input/node-name.ts';
import { timeOption, timeParser } from '../../../input/parsers.ts';
import { notFound } from '../../../output/failure.ts';
import { formatTime, note, printJson } from '../../../output/output.ts';

interface SpareFlags extends DataFlags, ConfirmFlags {
  readonly after: number;
  readonly reportOnly?: boolean;
  readonly off?: boolean;
}

const HELP = `
A new node can join as a spare in one command, on its own host, with an empty directory:
  npx kvorum node --join ENDPOINTS --spare --port PORT --dir DIR`;

/** Adds `kvorum member spare`, which lets a learner automatically replace an unresponsive voter. */
export function addSpareMemberCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'spare',
    'Make a learner a spare, which replaces an unresponsive voter',
    ['npx kvorum member spare n4 --after 10m', 'npx kvorum member spare n4 --off'],
  )
    .argument('<node>', `the learner: ${NODE_FORMS}`, parseNode)
    .addOption(
      timeOption(
        '--after <time>',
        'how long a voter must be unresponsive; choose more than a restart takes',
        {
          parse: parseSpareAfter,
          usual: '10m',
        },
      ),
    )
    .option('--report-only', 'let the spare only report which voter it would replace')
    .option('--off', 'make it a plain learner again')
    .addHelpText('after', HELP);
  onCluster(addConfirmFlags(command), async (cli, node: string, flags: SpareFlags) => {
    const id = await findMember(node, cli);
    await runChange(cli, flags, {
      look: () => undefined,
      change: (target) => changeSpare(target, id, flags),
      report: () => report(id, flags),
    });
  });
}

function report(
  id: number,
  { after: afterMs, reportOnly = false, off = false, json = false }: SpareFlags,
): void {
  if (off) return json ? printJson({ withdrawn: id }) : note(`node ${id} is no longer a spare`);
  if (json) return printJson({ spare: id, afterMs, dryRun: reportOnly });
  note(
    `node ${id} ${reportOnly ? 'would replace' : 'replaces'} a voter that is unresponsive for ${formatTime(afterMs)}`,
  );
}

async function changeSpare({ client, call }: CliContext, id: number, flags: SpareFlags): Promise<void> {
  if (flags.off === true) {
    if (await client.spares.withdraw(id, call)) return;
    throw notFound(`member ${id} is not a spare`);
  }
  const { members } = await client.members.list(call);
  const role = members.find((member) => member.id === id)?.role;
  if (role !== 'learner') throw notFound(`no learner has the id ${id}: only a learner can be a spare`);
  await client.spares.offer(id, { ...call, afterMs: flags.after, dryRun: flags.reportOnly });
}

/** Parses how long a voter must be unresponsive before a spare replaces it. */
export const parseSpareAfter: (text: string) => number = timeParser(SPARE_AFTER_MS);
