import type { Command } from 'commander';
import { toBinary } from '../../../../src/client/bytes.ts';
import {
  MACHINE_RECORDS_PAGE_MAX,
  type MachineRecord,
  MACHINES_REQUESTS,
} from '../../../../src/core/machine/root/versions/machines-requests.ts';
import { isRecord } from '../../../../src/lib/base/is-object.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { addReadFlags, type ReadFlags, readOptions } from '../../../connection/read-flags.ts';
import { addLimitFlag, type LimitFlag } from '../../../input/parsers.ts';
import { toJsonBytes, toWord } from '../../../output/bytes-text.ts';
import { note, print, printJson, printTable } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { inspectCluster } from '../../../shared/inspect-cluster.ts';
import { modulesText, stateText, summarizeMachines } from './describe-machines.ts';
import { addSkipCommand } from './skip.ts';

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
  onCluster(command, async (work, flags: DataFlags & LimitFlag) => {
    const { nodes, answering, fault } = await inspectCluster(work);
    if (answering === 0 && fault !== undefined) throw fault;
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
      const { items, more } = (await machines.query(query, { ...call, ...readOptions(flags) })).result;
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
  if (json === true) return printJson({ key: toJsonBytes(keyBytes), value: toJson(value), isUnmigrated });
  const text = printable(JSON.stringify(toJson(value)));
  return print(`${toWord(keyBytes)} ${text}${isUnmigrated ? ' (not migrated yet)' : ''}`);
}

function toJson(value: unknown): unknown {
  if (value instanceof Uint8Array) return { base64: Buffer.from(value).toString('base64') };
  if (Array.isArray(value)) return value.map(toJson);
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, toJson(each)]));
}
