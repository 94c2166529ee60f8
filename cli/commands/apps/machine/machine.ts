import { type Command, InvalidArgumentError } from 'commander';
import { toBinary } from '../../../../src/client/bytes.ts';
import { withBase64 } from '../../../../src/client/jobs/job-shape.ts';
import {
  MACHINE_RECORDS_PAGE_MAX,
  type MachineRecord,
  MACHINES_REQUESTS,
  type MachineRecordsPage,
} from '../../../../src/core/machine/root/versions/machines-requests.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { addReadFlags, type ReadFlags, readOptions } from '../../../connection/read-flags.ts';
import { addLimitFlag, type LimitFlag, timeoutOption } from '../../../input/parsers.ts';
import { CONNECTION_GROUP } from '../../../output/help-page.ts';
import {
  note,
  print,
  printDone,
  printJson,
  printTable,
  toJsonBytes,
  toWord,
} from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { inspectCluster } from '../../../shared/inspect-cluster.ts';
import { modulesText, stateText, summarizeMachines } from './describe-machines.ts';

interface SkipFlags extends DataFlags {
  readonly force?: boolean;
}

/** Adds `kvorum machine`, the commands for custom state machines. */
export function addMachineCommand(program: Command): void {
  const machine = program.command('machine').description('Manage custom state machines');
  addListCommand(machine);
  addDumpCommand(machine);
  addSkipCommand(machine);
}

const HEADINGS = ['MACHINE', 'ACTIVE', 'MODULES', 'RECORDS', 'SIZE', 'STATE'];

const LIST_HELP = `
ACTIVE is the version that the cluster runs, and MODULES the version that each node has loaded. A module without a version has 0.`;

function addListCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List custom state machines with their versions', [
    'npx kvorum machine list',
  ])
    .alias('ls')
    .addHelpText('after', LIST_HELP);
  addLimitFlag(command);
  onCluster(command, async (cli, flags: DataFlags & LimitFlag) => {
    const { nodes, respondingCount, fault } = await inspectCluster(cli);
    if (respondingCount === 0 && fault !== undefined) throw fault;
    const machines = summarizeMachines(nodes.flatMap(({ status }) => status ?? [])).slice(0, flags.limit);
    if (flags.json === true) return printJson(machines);
    const rows = machines.map((each) => {
      const { name, activeVersion, records, bytes } = each;
      return [
        name,
        String(activeVersion),
        modulesText(each),
        String(records),
        sizeText(bytes),
        stateText(each),
      ];
    });
    if (rows.length > 0) printTable(HEADINGS, rows);
    else note('No node reports a custom state machine. A node loads one with `--machine FILE`.');
    for (const { name, endpoint, status } of nodes)
      if (status === undefined)
        note(`${name ?? endpoint} does not respond; a new version waits for every member`);
    return undefined;
  });
}

interface DumpFlags extends DataFlags, LimitFlag, ReadFlags {
  readonly prefix?: string;
  readonly after?: string;
}

const DUMP_HELP = `
Prints one record per line, in key order: the key, then the value as JSON, with bytes as { "base64": … }. Records are read in
pages, so the dump is not one snapshot. A record that a running migration has not reached is shown as stored, and marked.`;

function addDumpCommand(parent: Command): void {
  const command = dataCommand(parent, 'dump <machine>', 'Print the records of a custom state machine', [
    'npx kvorum machine dump counter',
    'npx kvorum machine dump counter --prefix visits --limit 10 --json',
  ])
    .option('--prefix <text>', 'only the keys that start with this')
    .option('--after <key>', 'only the keys after this one')
    .addHelpText('after', DUMP_HELP);
  addReadFlags(addLimitFlag(command));
  onCluster(command, async ({ client, call }, machine: string, flags: DumpFlags) => {
    const machines = client.machine(MACHINES_REQUESTS);
    const prefix = toBinary(flags.prefix ?? '');
    let from = flags.after === undefined ? '' : `${toBinary(flags.after)}\0`;
    let printed = 0;
    for (let left = flags.limit ?? Infinity; left > 0;) {
      const limit = Math.min(left, MACHINE_RECORDS_PAGE_MAX);
      const query = { kind: 'records', machine, prefix, from, limit } as const;
      const { result } = await machines.query(query, { ...call, ...readOptions(flags) });
      const { items, more } = result as MachineRecordsPage;
      for (const record of items) printRecord(record, flags);
      printed += items.length;
      left = more ? left - items.length : 0;
      from = `${items.at(-1)?.key}\0`;
      if (more && left === 0 && flags.json !== true)
        note(`more follow these ${plural(printed, 'record')}; continue with --after and the last key`);
    }
  });
}

function printRecord({ key, value, isUnmigrated }: MachineRecord, { json }: DataFlags): void {
  const keyBytes = Buffer.from(key, 'latin1');
  if (json === true) return printJson({ key: toJsonBytes(keyBytes), value: withBase64(value), isUnmigrated });
  const text = printable(JSON.stringify(withBase64(value)));
  return print(`${toWord(keyBytes)} ${text}${isUnmigrated ? ' (not migrated yet)' : ''}`);
}

/** Adds `kvorum machine skip`, the way out of a log entry that exceeds the time limit. */
function addSkipCommand(parent: Command): void {
  const timeout = timeoutOption('how long to wait for the members to agree', '60s').helpGroup(
    CONNECTION_GROUP,
  );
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
