import type { Command } from 'commander';
import {
  type LeaderPreference,
  PREFER_AFTER_MS,
} from '../../../src/core/machine/features/leader/leader-requests.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { findMember } from '../../connection/find-member.ts';
import { NODE_FORMS, parseNode } from '../../input/node-name.ts';
import { timeOption, timeParser } from '../../input/parsers.ts';
import { notFound } from '../../output/failure.ts';
import { formatTime, note, print, printDone, printJson } from '../../output/output.ts';

interface PreferFlags extends DataFlags {
  readonly after: number;
  readonly off?: boolean;
}

/** Adds `kvorum leader`, which transfers leadership and sets the preferred leaders. */
export function addLeaderCommand(program: Command): void {
  const leader = program.command('leader').description('Make another node the leader');
  addTransferCommand(leader);
  addPreferCommand(leader);
}

function addTransferCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'transfer',
    'Make another member the leader: the given one, or any that has caught up',
    ['npx kvorum leader transfer', 'npx kvorum leader transfer n2'],
  ).argument('[node]', `the new leader: ${NODE_FORMS}`, parseNode);
  onCluster(command, async (cli, node: string | undefined, flags: DataFlags) => {
    const id = node === undefined ? undefined : await findMember(node, cli);
    const startedMs = performance.now();
    const leader = await cli.client.leader.transfer(id, cli.call);
    const durationMs = Math.ceil(performance.now() - startedMs);
    printDone(flags, { leader, tookMs: durationMs }, `node ${leader} is the leader now (${durationMs} ms)`);
    // The transfer has succeeded, so a failed read only omits the note.
    const preferred = (await cli.client.leader.preference(cli.call).catch(() => undefined))?.members ?? [];
    if (preferred.length === 0 || preferred.includes(leader)) return;
    note(
      `the leadership will return to ${names(preferred)}, unless you run \`npx kvorum leader prefer --off\``,
    );
  });
}

function addPreferCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'prefer',
    'Set or show the preferred leaders, such as those in one region',
    ['npx kvorum leader prefer n1 n2', 'npx kvorum leader prefer --off'],
  )
    .argument(
      '[nodes...]',
      `the preferred leaders: ${NODE_FORMS}`,
      (text, earlier: readonly string[] | undefined) => [
        ...(earlier ?? []),
        ...text.split(',').map(parseNode),
      ],
    )
    .addOption(
      timeOption('--after <time>', 'how long a preferred leader must be healthy before it takes over', {
        parse: timeParser(PREFER_AFTER_MS),
        usual: '30s',
      }),
    )
    .option('--off', 'let any voter lead');
  onCluster(command, async (cli, nodes: readonly string[], flags: PreferFlags) => {
    const { client, call } = cli;
    if (flags.off === true && nodes.length > 0) command.error('error: give either nodes or --off');
    if (nodes.length === 0 && command.getOptionValueSource('after') === 'cli')
      command.error(
        'error: --after needs the preferred leaders, such as `npx kvorum leader prefer n1 --after 1m`',
      );
    if (flags.off === true || nodes.length > 0) {
      const ids = await Promise.all(nodes.map((node) => findMember(node, cli)));
      const { members } = await client.members.list(call);
      const other = ids.find((id) => !members.some((member) => member.id === id && member.role === 'voter'));
      if (other !== undefined) throw notFound(`no voter has the id ${other}: only a voter can lead`);
      await client.leader.prefer(ids, { ...call, afterMs: flags.after });
    }
    const preference = await client.leader.preference(call);
    if (flags.json === true) printJson(preference);
    else print(describePreference(preference));
  });
}

function describePreference({ members, afterMs }: LeaderPreference): string {
  if (members.length === 0) return 'no leader is preferred';
  return `${names(members)} leads once it has been healthy for ${formatTime(afterMs)}`;
}

function names(ids: readonly number[]): string {
  return ids.map((id) => `n${id}`).join(' or ');
}
