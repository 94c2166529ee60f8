import type { Command } from 'commander';
import type { ListedLock } from '../../../../src/client/lock/locks-client.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { readWords } from '../../../input/argument-aliases.ts';
import { addConfirmFlags, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';
import { addLimitFlag, type LimitFlag } from '../../../input/parsers.ts';
import { notFound } from '../../../output/failure.ts';
import { printDone, printJson, printTable } from '../../../output/output.ts';
import { addLockHoldCommand } from './hold.ts';

/** Adds `kvorum lock`, which runs a command under a distributed lock and shows who holds which lock. */
export function addLockCommand(program: Command): void {
  const lock = program.command('lock').description('Run a command while holding a distributed lock');
  const locked = lockIn(addLockHoldCommand(lock), context().args);
  addLockListCommand(lock);
  if (locked !== 'show') addLockShowCommand(lock);
  addBreakCommand(lock, { example: 'npx kvorum lock break backup', isFree: (word) => word !== locked });
}

/**
 * Returns NAME if the line can only mean `lock NAME COMMAND`. Release 0.11 had no `show`, `delete`, `remove` or `rm`,
 * so scripts may use locks of these names. Only a single word after one of them is the argument of that subcommand.
 */
function lockIn(hold: Command, line: readonly string[]): string | undefined {
  const words = readWords(hold, line.slice(line.indexOf('lock') + 1));
  const [name, ...others] = words.filter(({ flag }) => flag === undefined);
  const isHold = others.length > 1 || words.some(({ flag = '' }) => ['--', '--wait', '--ttl'].includes(flag));
  return isHold ? name?.typed[0] : undefined;
}

function addLockListCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List all locks, with the host and process of each holder', [
    'npx kvorum lock list',
    'npx kvorum lock list --limit 20',
  ]).alias('ls');
  addLimitFlag(command);
  onCluster(command, async ({ client, call }, { json, limit }: DataFlags & LimitFlag) => {
    const locks = (await client.locks.list(call)).slice(0, limit);
    if (json === true) printJson({ locks });
    else printLocks(locks);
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
export function addBreakCommand(
  parent: Command,
  { example, isFree = () => true }: { readonly example: string; readonly isFree?: (word: string) => boolean },
): void {
  const command = dataCommand(
    parent,
    'break <name>',
    'Force-release a lock or an election; its holders must stop',
    [example, `${example} --dry-run`],
  ).aliases(['delete', 'remove', 'rm'].filter(isFree));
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

function printLocks(locks: readonly ListedLock[]): void {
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
  printTable(['LOCK', 'HOST', 'PROGRAM', 'SINCE', 'TOKEN', 'WAITING'], rows);
}
