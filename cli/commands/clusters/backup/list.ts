import type { Command } from 'commander';
import {
  type BackupPlan,
  type BackupRun,
  type LogRange,
  recoverable,
} from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { BackupsClient } from '../../../../src/operations/backup/backups-client.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { addPeriodFlags, isWithin, parseWhole, type PeriodFlags } from '../../../input/parsers.ts';
import { fitColumns } from '../../../output/fit-columns.ts';
import { formatRecoverable } from '../../../output/format-recoverable.ts';
import { formatTime, note, printJson, printTable } from '../../../output/output.ts';

interface ListFlags extends DataFlags, PeriodFlags {
  readonly limit?: number;
}

const HEADINGS = ['TAKEN', 'PLAN', 'HOST', 'PLACE', 'FILE', 'BYTES', 'REVISION', 'TOOK', 'RESULT'];

/** Columns that are dropped in a narrow terminal, least important first. */
const OPTIONAL_COLUMNS = ['HOST', 'TOOK', 'PLACE', 'REVISION'];

/** Adds `kvorum backup list`, which shows the backup plans and the results of recent runs. */
export function addListBackupsCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List recent backups taken by `kvorum backup run`', [
    'npx kvorum backup list',
    'npx kvorum backup list --since 7d',
  ])
    .alias('ls')
    .option('--limit <count>', 'list at most this many, newest first', parseWhole);
  addPeriodFlags(command);
  onCluster(command, async ({ client, call }, flags: ListFlags) => {
    const { plans, good, runs: all, logRanges = [] } = await new BackupsClient(client).list(call);
    const newest = all.filter(({ wallMs }) => isWithin(flags, wallMs));
    const runs = newest.slice(0, flags.limit);
    if (flags.json === true) {
      printJson({
        plans: plans.map((plan) => planJson(plan, good)),
        runs: runs.map(runJson),
        logRanges: logRanges.map(rangeJson),
      });
      return;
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
    for (const range of logRanges) note(describeLogRange(range));
  });
}

function toCells(run: BackupRun): readonly string[] {
  const { wallMs, plan, host, place, file, bytes, revision, tookMs, fault } = run;
  return [
    formatTimestamp(wallMs),
    plan,
    host,
    place,
    file,
    String(bytes),
    String(revision),
    formatTime(tookMs),
    fault === undefined ? 'good' : `bad: ${fault}`,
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
    points === undefined ? 'has no full backup to start from' : `restores ${formatRecoverable(points)}`;
  return `plan ${plan}: ${followsGap ? 'after a gap, ' : ''}the log at ${place} ${what}${isOpen ? '' : '; ended'}`;
}

function rangeJson(range: LogRange): object {
  const { plan, host, place, files, afterIndex, lastIndex, isOpen, followsGap } = range;
  const points = recoverable(range);
  const [from, to] = [points?.from, points?.to].map((point) =>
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

function runJson({ wallMs, slotMs, tookMs, timeMs: _, fault, ...run }: BackupRun): object {
  return {
    ...run,
    due: formatTimestamp(slotMs),
    taken: formatTimestamp(wallMs),
    seconds: tookMs / 1_000,
    good: fault === undefined,
    ...(fault !== undefined && { fault }),
  };
}
