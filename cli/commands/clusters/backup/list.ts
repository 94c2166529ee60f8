import type { Command } from 'commander';
import {
  type BackupPlan,
  type BackupRun,
  isVerifiable,
  type LogRange,
  type PlanRetention,
  recoverable,
  verifiedTo,
} from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { BackupsClient } from '../../../../src/operations/backup/backups-client.ts';
import {
  dataCommand,
  type DataFlags,
  withClient,
  type CliContext,
} from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { parseWhole } from '../../../input/parsers.ts';
import { addPeriodFlags, isWithin, type PeriodFlags } from '../../../input/period.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { fitColumns } from '../../../output/fit-columns.ts';
import { formatRecoverable } from '../../../output/format-recoverable.ts';
import { formatTime, note, printJson, printTable } from '../../../output/output.ts';
import { describeRetention } from './keep-flags.ts';
import { addIdentityFlag, identitiesOf, type IdentityFlags } from './key-flags.ts';
import { openInventory } from './open-inventory.ts';

interface ListFlags extends DataFlags, PeriodFlags, IdentityFlags {
  readonly to?: string;
  readonly limit?: number;
}

const HEADINGS = ['TAKEN', 'PLAN', 'HOST', 'PLACE', 'FILE', 'BYTES', 'REVISION', 'TOOK', 'RESULT'];

/** Columns that are dropped in a narrow terminal, least important first. */
const OPTIONAL_COLUMNS = ['HOST', 'TOOK', 'PLACE', 'REVISION'];

/** Adds `kvorum backup list`, which shows the backup plans and the results of recent runs. */
export function addListBackupsCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'list [destination]',
    'List recent backups, or the files at a destination',
    [
      'npx kvorum backup list',
      'npx kvorum backup list --since 7d',
      'npx kvorum backup list s3://backups/shop',
    ],
  )
    .alias('ls')
    .option('--to <dir>', 'list the backups in this directory or at this S3 address, without a cluster')
    .option('--limit <count>', 'list at most this many, newest first', parseWhole);
  refuseIfUnused(command, 'with a destination', ['--to'], (_, operands) => operands.length > 0);
  refuseIfUnused<ListFlags>(
    command,
    'without a destination',
    ['--identity'],
    ({ to }, [given]) => (given ?? to) === undefined,
  );
  addIdentityFlag(addPeriodFlags(command)).action((given: string | undefined, flags: ListFlags) => {
    const destination = given ?? flags.to;
    return destination === undefined
      ? withClient(flags, (cli) => listRuns(cli, flags))
      : listFiles(destination, flags);
  });
}

async function listRuns({ client, call }: CliContext, flags: ListFlags): Promise<void> {
  const {
    plans,
    good,
    runs: all,
    logRanges = [],
    retentions = [],
  } = await new BackupsClient(client).list(call);
  const runs = all.filter(({ wallMs }) => isWithin(flags, wallMs)).slice(0, flags.limit);
  if (flags.json === true) {
    const listed = { plans: plans.map((plan) => planJson(plan, good)), runs: runs.map(runJson) };
    return printJson({ ...listed, logRanges: logRanges.map(rangeJson), retentions });
  }
  const { headings, rows } = fitColumns(
    { headings: HEADINGS, rows: runs.map(toCells) },
    OPTIONAL_COLUMNS,
    context().stdout.columns,
  );
  printTable(headings, rows);
  if (all.length === 0)
    note('No backups recorded: `npx kvorum backup run --to DIR` takes them automatically.');
  for (const plan of plans) note(describePlan(plan, good));
  for (const each of retentions) note(describePlanRetention(each));
  for (const range of logRanges) note(describeLogRange(range));
}

async function listFiles(destination: string, flags: ListFlags): Promise<void> {
  const { listDestination } = await import('../../../../src/operations/backup/list-destination.ts');
  const all = await listDestination(await openInventory(destination), await identitiesOf(flags), note);
  const files = all
    .filter(({ point }) => point === undefined || isWithin(flags, point.wallMs))
    .slice(0, flags.limit);
  const listed = files.map(({ file, bytes, point, state, logUntilMs, cluster }) => ({
    taken: point === undefined ? null : formatTimestamp(point.wallMs),
    file,
    bytes,
    revision: point?.revision ?? null,
    state,
    logUntil: logUntilMs === undefined ? null : formatTimestamp(logUntilMs),
    cluster: cluster ?? null,
  }));
  if (flags.json === true) return printJson({ backups: listed });
  const rows = listed.map((each) => Object.values(each).map((value) => String(value ?? '-')));
  printTable(['TAKEN', 'FILE', 'BYTES', 'REVISION', 'STATE', 'LOG UNTIL', 'CLUSTER'], rows);
  if (all.length === 0) note(`There is no backup in ${destination}.`);
}

function describePlanRetention({ plan, retention }: PlanRetention): string {
  return `plan ${plan}: ${describeRetention(retention)}`;
}

function toCells(run: BackupRun): readonly string[] {
  const { wallMs, plan, host, place, file, bytes, revision, tookMs, fault, isDeleted = false } = run;
  return [
    formatTimestamp(wallMs),
    plan,
    host,
    place,
    file,
    String(bytes),
    String(revision),
    formatTime(tookMs),
    fault === undefined ? (isDeleted ? 'deleted' : 'good') : `bad: ${fault}`,
  ];
}

function describePlan({ plan, schedule }: BackupPlan, good: readonly BackupRun[]): string {
  const last = good.find((run) => run.plan === plan);
  const end = last === undefined ? 'no good backup yet' : `last good backup ${formatTimestamp(last.wallMs)}`;
  return `plan ${plan}: ${schedule}; ${end}`;
}

function describeLogRange(range: LogRange): string {
  const { plan, place, isOpen, followsGap } = range;
  const points = recoverable(range);
  const what =
    points === undefined
      ? 'has no full backup to start from'
      : `restores ${formatRecoverable(points, verifiedTo(range))}${whyUnverified(range)}`;
  return `plan ${plan}: ${followsGap ? 'after a gap, ' : ''}the log at ${place} ${what}${isOpen ? '' : '; ended'}`;
}

function whyUnverified(range: LogRange): string {
  if (!isVerifiable(range)) return ' because a --pipe destination cannot be inspected';
  return range.check?.fault === undefined ? '' : ` (${range.check.fault})`;
}

function rangeJson(range: LogRange): object {
  const { plan, host, place, files, afterIndex, lastIndex, isOpen, followsGap } = range;
  const points = recoverable(range);
  const [from, to, checked] = [points?.from, points?.to, verifiedTo(range)].map((point) =>
    point === undefined ? null : { revision: point.revision, time: new Date(point.wallMs).toISOString() },
  );
  return {
    plan,
    host,
    place,
    files,
    firstIndex: afterIndex + 1,
    lastIndex,
    from,
    to,
    open: isOpen,
    followsGap,
    verified: checked !== null,
    verifiedTo: checked,
    checkFault: range.check?.fault ?? null,
  };
}

function planJson(plan: BackupPlan, good: readonly BackupRun[]): object {
  const { plan: name, schedule, everyMs, lateMs, sinceWallMs } = plan;
  const last = good.find((run) => run.plan === name);
  return {
    plan: name,
    schedule,
    everyMs,
    lateMs,
    since: formatTimestamp(sinceWallMs),
    lastGood: last === undefined ? null : runJson(last),
  };
}

function runJson({ wallMs, slotMs, tookMs, timeMs: _, fault, isDeleted = false, ...run }: BackupRun): object {
  return {
    ...run,
    due: formatTimestamp(slotMs),
    taken: formatTimestamp(wallMs),
    seconds: tookMs / 1_000,
    good: fault === undefined && !isDeleted,
    ...(isDeleted && { deleted: true }),
    ...(fault !== undefined && { fault }),
  };
}
