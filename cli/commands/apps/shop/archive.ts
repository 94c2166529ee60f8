import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  archiveOrders,
  requireArchiveDirectory,
  countOrders,
} from '../../../../src/apps/shop/archive/archive-run.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/options.ts';
import type { ArchiveFile, ArchivePage } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { MINUTE_MS } from '../../../../src/lib/base/time-units.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { makeSchedule, type Schedule } from '../../../../src/lib/calendar/schedule.ts';
import { requireDirectory } from '../../../../src/lib/files/mounted-disk.ts';
import { sleep } from '../../../../src/lib/process/retry.ts';
import { durationWithin } from '../../../../src/lib/text/duration.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { abortOnStop } from '../../../connection/abort-on-stop.ts';
import { dataCommand, type DataFlags, onCluster, withClient } from '../../../connection/data-command.ts';
import { warnIfUnchecked } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags, isExplicitlyConfirmed } from '../../../input/confirm.ts';
import { timeParser, wholeParser } from '../../../input/parsers.ts';
import { parseMoment } from '../../../input/period.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure, reportFailure } from '../../../output/failure.ts';
import { note, printDone, printJson, printTable } from '../../../output/output.ts';

interface Flags extends DataFlags, ConfirmFlags {
  readonly to: string;
  /** In ms since 1970. */
  readonly before?: number;
  /** In ms. */
  readonly olderThan?: number;
  /** In ms. */
  readonly every?: number;
  readonly cron?: string;
  readonly timeZone?: string;
}

/** Delay in ms before a scheduled run that failed is repeated, unless the next one is due earlier. */
const RETRY_DELAY_MS: number = MINUTE_MS;
/** Longest sleep in ms. The wall clock is read again after it, because the host may have been suspended. */
const SLEEP_MS_MAX: number = MINUTE_MS;

const HELP = `
Orders are deleted from the store only after their file is on disk and verified. After an interruption, run the command
again with the same directory: each order is archived exactly once. Orders with an open payment or refund stay.`;

interface LookupFlags extends DataFlags {
  readonly order?: number;
  readonly user?: number;
}

const HEADINGS = ['ARCHIVED', 'ORDERS', 'IDS', 'CREATED', 'HOST', 'FILE'];
const parseId = wholeParser(1, Number.MAX_SAFE_INTEGER);

/** Adds `kvorum shop order archive`. */
export function addArchiveCommand(parent: Command): void {
  const command = dataCommand(parent, 'archive', 'Move old closed orders to JSON Lines files', [
    'npx kvorum shop order archive --to /mnt/archive --before 2026-01-01',
    'npx kvorum shop order archive --to /mnt/archive --older-than 90d --dry-run',
    "npx kvorum shop order archive --to /mnt/archive --older-than 90d --cron '0 4 * * *' --yes",
  ])
    .requiredOption('--to <dir>', 'directory for the files')
    .addOption(
      new Option('--before <date>', 'archive orders closed before this day or time (UTC)')
        .argParser(parseMoment)
        .conflicts(['olderThan', 'every', 'cron']),
    )
    .option('--older-than <age>', 'archive orders closed longer ago than this, such as 90d', parseAge)
    .addOption(
      new Option('--every <time>', 'keep running, and archive at this interval, such as 1d')
        .argParser(timeParser({ min: 1_000 }))
        .conflicts('cron'),
    )
    .option('--cron <expression>', 'keep running, and archive on this schedule, such as "0 4 * * *"')
    .option('--time-zone <name>', 'time zone of --cron, such as Europe/Berlin (default: UTC)')
    .addHelpText('after', HELP);
  addConfirmFlags(command).action((flags: Flags) => {
    const isScheduled = (flags.every ?? flags.cron) !== undefined && flags.dryRun !== true;
    if (isScheduled)
      return withClient({ ...flags, server: { name: 'kvorum-archive' } }, ({ client }) =>
        serve(client, flags),
      );
    return withClient(flags, async ({ client, call }) => {
      scheduleOf(flags);
      if (await confirm(client, call, flags)) await archiveOnce(client, call, flags);
    });
  });
}

/** Requires a unit, because `90` would otherwise mean 90 seconds. */
function parseAge(text: string): number {
  const ageMs = durationWithin(text, { min: 0 });
  if (ageMs !== undefined) return ageMs;
  throw new InvalidArgumentError('It must be a duration with a unit, such as 90d or 52w.');
}

/** Returns the time before which orders are archived, in ms since 1970. */
function cutoffOf({ before, olderThan }: Flags): number {
  if (olderThan !== undefined) return Math.max(0, Date.now() - olderThan);
  if (before === undefined) throw badUsage('give the age of the orders: --before DATE or --older-than 90d');
  if (before > Date.now()) throw badUsage(`--before ${formatTimestamp(before)} is in the future`);
  return Math.max(0, before);
}

function scheduleOf({ every: everyMs, cron, timeZone }: Flags): Schedule | undefined {
  if (timeZone !== undefined && cron === undefined) throw badUsage('--time-zone needs --cron');
  return (everyMs ?? cron) === undefined ? undefined : makeSchedule({ everyMs, cron, timeZone });
}

async function confirm(client: Client, call: CallOptions, flags: Flags): Promise<boolean> {
  const beforeWallMs = cutoffOf(flags);
  await requireDirectory(flags.to);
  if (flags.dryRun === true)
    await warnIfUnchecked(requireArchiveDirectory({ client, call, directory: flags.to }, { isDryRun: true }));
  return isExplicitlyConfirmed(flags, async () => {
    const count = await countOrders(client, beforeWallMs, call);
    const gone = [`${plural(count, 'order')} closed before ${formatTimestamp(beforeWallMs)}`];
    if (count === 0 && flags.dryRun !== true) return undefined;
    return { question: `Move them from the store to ${flags.to}?`, gone };
  });
}

async function archiveOnce(client: Client, call: CallOptions, flags: Flags): Promise<void> {
  const beforeWallMs = cutoffOf(flags);
  const report = await archiveOrders({
    client,
    call,
    beforeWallMs,
    directory: flags.to,
    onFile: ({ path, count }) => {
      if (flags.json !== true) note(`${path}: ${plural(count, 'order')}`);
    },
  });
  const { archived, files, kept, undecided } = report;
  const before = formatTimestamp(beforeWallMs);
  const done = `archived ${plural(archived, 'order')} closed before ${before}, in ${plural(files, 'file')}`;
  const rest = kept === 0 ? '' : `; kept ${kept} with later activity, or an open state, payment or refund`;
  printDone(flags, { before, ...report }, done + rest);
  if (undecided.length === 0) return;
  const message = undecided.map(({ path, reason }) => `${path} was left as it is: ${reason}`).join('; ');
  const advice = 'It may be the only copy of its orders. Check it, and move it out of the directory.';
  throw new CommandFailure('ARCHIVE_UNDECIDED', EXIT.conflict, message, advice);
}

/** Archives now, which catches up on any missed run, and then on the schedule until a stop signal arrives. */
async function serve(client: Client, flags: Flags): Promise<void> {
  const schedule = scheduleOf(flags);
  if (!(await confirm(client, { timeoutMs: flags.timeout }, flags))) return;
  const { signal } = abortOnStop(client);
  while (!signal.aborted) {
    let retryMs = Infinity;
    await archiveOnce(client, { timeoutMs: flags.timeout, signal }, flags).catch((error: unknown) => {
      if (signal.aborted) return;
      reportFailure(error, { json: flags.json === true });
      retryMs = Date.now() + RETRY_DELAY_MS;
    });
    const dueMs = Math.min(retryMs, schedule?.next(Date.now()) ?? Infinity);
    if (flags.json !== true && !signal.aborted) note(`the next run is due at ${formatTimestamp(dueMs)}`);
    while (!signal.aborted && Date.now() < dueMs)
      await sleep(Math.min(Math.max(0, dueMs - Date.now()), SLEEP_MS_MAX), { signal });
  }
}

/** Adds `kvorum shop order archives`. */
export function addListArchivesCommand(parent: Command): void {
  const command = dataCommand(parent, 'archives', 'List the files that hold archived orders', [
    'npx kvorum shop order archives',
    'npx kvorum shop order archives --order 31 --json',
  ])
    .option('--order <id>', 'only files that may hold this order', parseId)
    .option('--user <id>', 'only files that may hold orders of this user', parseId);
  onCluster(command, async ({ client, call }, { order, user, json }: LookupFlags) => {
    const filter = withoutUndefined({ orderId: order, userId: user });
    const files: ArchiveFile[] = [];
    let page: ArchivePage;
    do {
      page = await client.shop.orders.archives(filter, { ...call, after: files.at(-1)?.sequence ?? 0 });
      files.push(...page.files);
    } while (page.more);
    const { totals } = page;
    if (json === true) return printJson({ files, totals });
    if (files.length > 0) printTable(HEADINGS, files.map(rowOf));
    const unlisted = totals.unlisted === 0 ? '' : `; the oldest ${totals.unlisted} are no longer listed`;
    note(`the archive has ${plural(totals.orders, 'order')} in ${plural(totals.files, 'file')}${unlisted}`);
  });
}

function rowOf({
  archivedWallMs,
  count,
  orderIds,
  createdWallMs,
  host,
  path,
}: ArchiveFile): readonly string[] {
  const days = [createdWallMs.first, createdWallMs.last].map((wallMs) =>
    formatTimestamp(wallMs).slice(0, 10),
  );
  const ids = `${orderIds.first} to ${orderIds.last}`;
  return [formatTimestamp(archivedWallMs), String(count), ids, days.join(' to '), host, path];
}
