import type { Command } from 'commander';
import { context } from '../context.ts';
import { badUsage } from '../output/failure.ts';
import { readWords, resolveCommand } from './argument-aliases.ts';

/** The words that users type as a subcommand, by their purpose. */
const VERBS = {
  list: ['list', 'ls', 'leaders'],
  show: [
    'show',
    'status',
    'state',
    'get',
    'info',
    'describe',
    'inspect',
    'leader',
    'holder',
    'owner',
    'who',
    'check',
    'exists',
    'current',
    'holders',
    'waiters',
    'candidates',
  ],
  watch: ['watch', 'observe', 'listen'],
  release: ['break', 'release', 'unlock', 'resign', 'free', 'stop', 'delete', 'del', 'remove', 'rm'],
  acquire: ['hold', 'lead', 'acquire', 'take', 'try', 'run', 'campaign', 'join'],
} as const;

/** For each purpose, the command line that serves it, without `npx kvorum`. */
export type LinesByPurpose = Readonly<Record<keyof typeof VERBS, string>>;

/**
 * Makes the short form of a group, such as `lock NAME`, refuse a verb as the name, unless `--` follows that name.
 * Otherwise `lock release deploy` would run the program `deploy`.
 *
 * @param command - the group's default subcommand
 * @param isHarmless - whether the flags make the command change nothing
 */
export function refuseVerbAsName(
  group: Command,
  command: Command,
  lines: LinesByPurpose,
  isHarmless: (flags: readonly string[]) => boolean = () => false,
): void {
  // This hook runs before the operands are counted, so that `lock status` also gets the advice.
  group.hook('preSubcommand', () => {
    const line = context().args.slice(1);
    if (resolveCommand(group, line).command !== group) return;
    const words = readWords(command, line);
    const flags = words.flatMap(({ flag }) => flag ?? []);
    const [name, next] = words.filter(({ flag }) => flag === undefined || flag === '--');
    const word = name?.typed[0] ?? '';
    const [purpose] = Object.entries(VERBS).find(([, verbs]) => verbs.some((verb) => verb === word)) ?? [];
    if (purpose === undefined || next?.flag === '--' || isHarmless(flags)) return;
    if (flags.includes('--help') || flags.includes('-h')) return;
    const meant = `npx kvorum ${lines[purpose as keyof typeof VERBS]}`;
    const literal = `npx kvorum ${lines.acquire.replace('NAME', `${command.name()} ${word}`)}`;
    throw badUsage(
      `${word} is a verb, so nothing was done: use \`${meant}\`, or for the name ${word}, \`${literal}\``,
    );
  });
}
