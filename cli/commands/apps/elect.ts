import type { Command } from 'commander';
import type { ListedLock } from '../../../src/client/lock/locks-client.ts';
import { formatTimestamp } from '../../../src/lib/text/timestamp.ts';
import { abortOnStop } from '../../connection/abort-on-stop.ts';
import { dataCommand, type DataFlags, onCluster, withClient } from '../../connection/data-command.ts';
import { context } from '../../context.ts';
import { addLimitFlag, type LimitFlag, parseTime, timeOption } from '../../input/parsers.ts';
import { refuseVerbAsName } from '../../input/refuse-verb-as-name.ts';
import { refuseIfUnused } from '../../input/unused-input.ts';
import { badUsage, notFound } from '../../output/failure.ts';
import { note, print, printJson, printTable, releaseWarnings } from '../../output/output.ts';
import { addBreakCommand } from './lock/lock.ts';

/** Delay in ms after which a candidate reports that it is waiting. */
const WAIT_NOTICE_DELAY_MS = 500;

/** Adds `kvorum elect`, which takes part in a leader election and shows the leader. */
export function addElectCommand(program: Command): void {
  const elect = program.command('elect').description('Take part in a leader election, or show its leader');
  addLeadCommand(elect);
  addListCommand(elect);
  addShowCommand(elect);
  addBreakCommand(elect, 'npx kvorum elect break scheduler');
}

interface LeadFlags extends DataFlags {
  readonly ttl: number;
  readonly watch?: boolean;
}

/** Adds `kvorum elect NAME VALUE`. The long form `elect lead NAME` accepts any name, and needs no value. */
function addLeadCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'lead <name> [value]',
    'Campaign for leadership, and hold it until Ctrl-C or SIGTERM; `elect NAME VALUE` is short for this',
    [
      'npx kvorum elect scheduler 10.0.0.7:80',
      'npx kvorum elect scheduler --watch         # prints each leader',
    ],
    { isDefault: true },
  )
    .option('--watch', 'print each leader, without campaigning')
    .addOption(
      timeOption('--ttl <time>', 'if this process dies, the next candidate takes over after this time', {
        parse: parseTime,
        usual: '10s',
      }),
    )
    .action((name: string, value: string | undefined, flags: LeadFlags) => {
      if (flags.watch !== true && value === undefined && context().args[1] !== command.name())
        throw badUsage(
          'give the value with which to campaign, such as an address. To see the leader, use `npx kvorum elect show NAME`, or add --watch',
        );
      if (flags.watch !== true) return lead(name, value ?? '', flags);
      if (value !== undefined)
        throw badUsage('the value has no effect with --watch, which does not campaign');
      return watch(name, flags);
    });
  refuseIfUnused<LeadFlags>(command, 'with --watch', ['--ttl'], (flags) => flags.watch === true);
  const lines = {
    list: 'elect list',
    show: 'elect show NAME',
    watch: 'elect NAME --watch',
    release: 'elect break NAME',
    acquire: 'elect NAME VALUE',
  };
  refuseVerbAsName(parent, command, lines, (flags) => flags.includes('--watch'));
}

function watch(name: string, flags: LeadFlags): Promise<void> {
  return withClient(flags, async ({ client, call, signal }) => {
    await client.ready(call);
    releaseWarnings();
    for await (const leader of client.locks.election(name).observe({ signal })) {
      if (flags.json === true) printJson({ name, leader: leader ?? null });
      else print(leader === undefined ? 'no leader' : `${leader.value} token=${leader.token}`);
    }
  });
}

function lead(name: string, value: string, flags: LeadFlags): Promise<void> {
  return withClient(flags, async ({ client, call }) => {
    const { signal } = abortOnStop(client);
    await client.ready({ ...call, signal });
    releaseWarnings();
    const notice = setTimeout(note, WAIT_NOTICE_DELAY_MS, `waiting to lead ${JSON.stringify(name)}`);
    const campaign = client.locks.election(name).campaign(value, { signal, ttlMs: flags.ttl });
    await using led = await campaign.finally(() => clearTimeout(notice));
    if (flags.json === true) printJson({ name, token: led.token });
    else print(`leading token=${led.token}`);
    await new Promise<void>((resolve, reject) => {
      const lose = (): void => reject(led.signal.reason as Error);
      led.signal.addEventListener('abort', lose);
      if (led.signal.aborted) lose();
      signal.addEventListener('abort', () => resolve());
      if (signal.aborted) resolve();
    });
  });
}

function addListCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List all elections and their leaders', [
    'npx kvorum elect list',
  ])
    .alias('ls')
    .addHelpText('after', '\nTo campaign in an election named "list": npx kvorum elect lead list');
  addLimitFlag(command);
  onCluster(command, async ({ client, call }, { json, limit }: DataFlags & LimitFlag) => {
    const elections = (await client.locks.elections(call)).slice(0, limit);
    if (json === true) printJson({ elections: elections.map(leaderOf) });
    else printLeaders(elections);
  });
}

function addShowCommand(parent: Command): void {
  const command = dataCommand(parent, 'show <name>', 'Show the leader of an election', [
    'npx kvorum elect show scheduler',
  ]);
  onCluster(command, async ({ client, call }, name: string, flags: DataFlags) => {
    const election = await client.locks.get(name, call);
    if (election === undefined) throw notFound(`election ${JSON.stringify(name)} has no leader`);
    if (flags.json === true) printJson(leaderOf(election));
    else printLeaders([election]);
  });
}

function leaderOf({ name, holders: [leader], waiting }: ListedLock): object {
  return { name, leader, waiting };
}

function printLeaders(elections: readonly ListedLock[]): void {
  const rows = elections.flatMap(({ name, holders, waiting }) =>
    holders
      .slice(0, 1)
      .map(({ value, host, program, since }) => [
        name,
        value === '' ? '-' : value,
        host,
        program,
        formatTimestamp(since),
        String(waiting),
      ]),
  );
  printTable(['ELECTION', 'LEADER', 'HOST', 'PROGRAM', 'SINCE', 'WAITING'], rows);
}
