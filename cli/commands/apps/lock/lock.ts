import type { Command } from 'commander';
import type { ListedLock } from '../../../../src/client/lock/locks-client.ts';
import {
  findUnownedShards,
  formatShards,
  type UnownedShards,
} from '../../../../src/client/lock/shards/find-unowned-shards.ts';
import { ShardGroup } from '../../../../src/client/lock/shards/shard-group.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { addConfirmFlags, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';
import { addLimitFlag, type LimitFlag } from '../../../input/parsers.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { printDone, printJson, printTable } from '../../../output/output.ts';
import { addLockHoldCommand } from './hold.ts';

const BREAK_ALIASES = ['delete', 'remove', 'rm'];

/** Adds `kvorum lock`, which runs a command under a distributed lock and shows who holds which lock. */
export function addLockCommand(program: Command): void {
  const lock = program.command('lock').description('Run a command while holding a distributed lock');
  addLockHoldCommand(lock);
  addLockListCommand(lock);
  addLockShowCommand(lock);
  addBreakCommand(lock, 'npx kvorum lock break backup');
  lock.hook('preSubcommand', ({ args: [word = ''] }) => refuseShortHold(word));
}

/** Refuses a line such as `lock rm -- ./clean.sh`, whose subcommand would take the user's command for the name of a lock. */
function refuseShortHold(word: string): void {
  if (!['show', ...BREAK_ALIASES].includes(word) || !context().args.includes('--')) return;
  throw badUsage(`for a lock named ${word}, run \`npx kvorum lock hold ${word} -- COMMAND\``);
}

function addLockListCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List all locks, with the host and process of each holder', [
    'npx kvorum lock list',
    'npx kvorum lock list --limit 20',
  ]).alias('ls');
  addLimitFlag(command);
  onCluster(command, async ({ client, call }, { json, limit }: DataFlags & LimitFlag) => {
    const held = await client.locks.list(call);
    const locks = held.slice(0, limit);
    const unownedShards = (await findUnownedShards(client, held, call)).slice(0, limit);
    if (json === true) printJson({ locks, ...(unownedShards.length > 0 && { unownedShards }) });
    else printLocks(locks, unownedShards);
  });
}

function addLockShowCommand(parent: Command): void {
  const command = dataCommand(parent, 'show <name>', 'Show the holder of a lock, and the number of waiters', [
    'npx kvorum lock show backup',
  ]);
  onCluster(command, async (cli, name: string, flags: DataFlags) => {
    const lock = await lockNamed(cli, name);
    if (flags.json === true) printJson(lock);
    else printLocks([lock]);
  });
}

/** Adds the `break` subcommand, which force-releases a lock or an election. Elections are implemented as locks. */
export function addBreakCommand(parent: Command, example: string): void {
  const command = dataCommand(
    parent,
    'break <name>',
    'Force-release a lock or an election; its holders must stop',
    [example, `${example} --dry-run`],
  ).aliases(BREAK_ALIASES);
  addConfirmFlags(command);
  onCluster(command, async (cli, name: string, flags: DataFlags & ConfirmFlags) => {
    const { client, call } = cli;
    const look = async () => ({
      question: `Force-release ${name}?`,
      gone: (await lockNamed(cli, name)).holders.map(
        ({ program, host, since }) =>
          `${program} on ${host} must stop; it has held the lock since ${formatTimestamp(since)}`,
      ),
    });
    if (!(await isConfirmed(flags, look))) return;
    const broken = await client.locks.break(name, call);
    if (broken === 0) throw notHeld(name);
    printDone(
      flags,
      { name, broken },
      `${broken === 1 ? 'its holder has' : `${broken} holders have`} lost the lock ${name}`,
    );
  });
}

async function lockNamed({ client, call }: CliContext, name: string): Promise<ListedLock> {
  const lock = await client.locks.get(name, call);
  if (lock === undefined) throw notHeld(name);
  return lock;
}

function notHeld(name: string): Error {
  return notFound(`no process holds the lock ${JSON.stringify(name)}`);
}

function printLocks(locks: readonly ListedLock[], unowned: readonly UnownedShards[] = []): void {
  const rows = locks.flatMap(({ name, holders, waiting }) =>
    holders.map(({ host, program, since, token }) => [
      name,
      host,
      program,
      formatTimestamp(since),
      String(token),
      String(waiting),
    ]),
  );
  for (const { name, shards } of unowned)
    rows.push([`${new ShardGroup(name, 0).prefix}{${formatShards(shards)}}`, '', '(no owner)', '', '', '']);
  printTable(['LOCK', 'HOST', 'PROGRAM', 'SINCE', 'TOKEN', 'WAITING'], rows);
}
