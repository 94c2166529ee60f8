import {
  type BackupList,
  isVerifiable,
  type LogRange,
} from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { sleep } from '../../../../src/lib/process/retry.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { PROGRESS_INTERVAL_MS } from '../../../../src/operations/backup/backup-input.ts';
import { BackupsClient } from '../../../../src/operations/backup/backups-client.ts';
import { describeCluster } from '../../../../src/operations/backup/describe-cluster.ts';
import { isPast, lineageOf } from '../../../../src/operations/backup/lineage/lineage.ts';
import { DocumentSubject } from '../../../../src/operations/backup/undo/document-subject.ts';
import { keySubject } from '../../../../src/operations/backup/undo/key-subject.ts';
import type { UndoSubject } from '../../../../src/operations/backup/undo/undo-subject.ts';
import {
  applyUndo,
  planUndo,
  type UndoAction,
  type UndoItem,
  type UndoPlan,
  WRITING_ACTIONS,
} from '../../../../src/operations/backup/undo/undo.ts';
import type { UndoWindow } from '../../../../src/operations/backup/undo/window-changes.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { warnIfUnchecked, withDryRunClient } from '../../../connection/run-change.ts';
import { type ConfirmFlags, isExplicitlyConfirmed } from '../../../input/confirm.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';
import { note, print, printJson, printTable, printWarning, shortenCell } from '../../../output/output.ts';
import { burstsJson, printBursts } from '../../../output/print-bursts.ts';
import { printable } from '../../../output/printable.ts';
import { readingOf } from './backup-source.ts';
import { identitiesOf, type IdentityFlags } from './key-flags.ts';
import type { AdoptFlags } from './lineage-flags.ts';

export interface UndoFlags extends DataFlags, ConfirmFlags, IdentityFlags, AdoptFlags {
  readonly collection?: string;
  readonly prefix?: string;
  readonly all?: boolean;
  readonly since?: number;
  readonly until?: number;
  readonly revisions?: readonly [first: number, last: number];
  readonly onlyDeletions?: boolean;
  readonly restoreErased?: boolean;
  readonly machine?: readonly string[];
}

/** For each action: its field in JSON, and its meaning. */
const ACTIONS: Readonly<Record<UndoAction, readonly [field: string, meaning: string]>> = {
  restore: ['restored', 'deleted in the window'],
  revert: ['reverted', 'changed in the window'],
  remove: ['removed', 'created in the window'],
  unchanged: ['unchanged', 'already as before the window'],
  'changed-since': ['changedSince', 'skipped: changed after the window'],
  expired: ['expired', 'skipped: the earlier TTL has run out'],
  leased: ['leased', 'skipped: attached to a lease'],
  refused: ['refused', 'refused by the cluster'],
};

/** Number of keys that a table shows for each action. `--json` lists all. */
const SAMPLES_MAX = 3;
/** How long to wait for the latest changes to be shipped, and how often to ask, in ms. */
const SHIPPING_WAIT = { timeoutMs: 10_000, intervalMs: 200 } as const;

/**
 * Runs `backup undo`: shows a preview, asks, and writes the earlier versions.
 *
 * @throws CommandFailure NOT_CONFIRMED; RESTORE_CONFLICT if the cluster has refused an item
 */
export async function runUndo(
  cli: CliContext,
  sourcePath: string | undefined,
  flags: UndoFlags,
): Promise<void> {
  const { json = false, dryRun = false, onlyDeletions = false, machine: modules = [] } = flags;
  const subject = subjectOf(dryRun ? withDryRunClient(cli) : cli, flags);
  const window = windowOf(flags);
  const identities = await identitiesOf(flags);
  await cli.client.ready(cli.call);
  const requestedMs = performance.now();
  const { revision, wallMs, ...identity } = await describeCluster(cli.client);
  const list = await waitForShipping(cli, {
    ...window.upTo,
    revision: Math.min(revision, window.upTo.revision),
  });
  const { logRanges = [] } = list;
  const cluster = { ...lineageOf(identity, list, flags.adopt), revision };
  const currentTimeMs = logClockOf(logRanges, () => wallMs + performance.now() - requestedMs);
  const source = sourcePath ?? destinationOf(logRanges, window);
  if (source === undefined)
    throw badUsage('the cluster has no continuous backup in a directory or in S3: name its destination');
  const reading = await readingOf(source, flags, identities);
  const plan = await planUndo({
    source,
    reading,
    modules,
    cluster,
    subject,
    window,
    onlyDeletions,
    currentTimeMs,
  });
  await checkErasure(cli, plan, flags);
  const writes = plan.items.filter(({ action }) => WRITING_ACTIONS.includes(action)).length;
  if (!json) printPreview(plan, subject);
  if (dryRun || writes === 0) {
    if (json) printItems(plan.items, subject, { dryRun, bursts: burstsJson(plan.bursts, ['CHANGE']) });
    if (dryRun) await checkWrites(plan, subject);
    if (!json) note(dryRun ? 'This was a dry run: nothing was changed.' : describeNoWrites(plan));
    return;
  }
  await isExplicitlyConfirmed(flags, () => ({
    question: `Undo the changes of ${plural(writes, 'item')}?`,
    gone: [],
  }));
  const items = await applyUndo(plan, subject, json ? () => undefined : progress(writes)).catch(
    (error: unknown) => {
      if (!json) note('The window may be partly undone. Run the command again to complete it.');
      throw error;
    },
  );
  if (json) printItems(items, subject, {});
  else printOutcome(plan, items, subject);
  const refused = items.filter(({ action }) => action === 'refused').length;
  if (refused === 0) return;
  const advice = 'All others were undone. Resolve these conflicts, and run the command again.';
  throw new CommandFailure(
    'RESTORE_CONFLICT',
    EXIT.conflict,
    `the cluster refused ${plural(refused, 'item')}`,
    advice,
  );
}

/**
 * Returns a function that estimates the current log time, given an earlier log time and its wall-clock time. Log time
 * stops while there is no leader, so the estimate starts from a range's report instead, if that is later.
 */
function logClockOf(
  ranges: readonly LogRange[],
  wallNowMs: () => number,
): (timeMs: number, atMs: number) => number {
  const [latest] = ranges.toSorted((one, other) => other.reportedMs - one.reportedMs);
  return (timeMs, atMs) => {
    const isReportLater = latest !== undefined && latest.reportedMs > timeMs;
    const knownMs = isReportLater ? latest.reportedMs : timeMs;
    const sinceMs = isReportLater ? latest.reportedWallMs : atMs;
    return knownMs + Math.max(0, wallNowMs() - sinceMs);
  };
}

/** Throws if the cluster would refuse an item. The subject must have the client of a dry run. */
async function checkWrites(plan: UndoPlan, subject: UndoSubject): Promise<void> {
  const checked = await warnIfUnchecked(applyUndo(plan, subject, () => undefined));
  const [first, ...others] = checked?.filter(({ action }) => action === 'refused') ?? [];
  if (first !== undefined) {
    const message = `the cluster would refuse ${plural(1 + others.length, 'item')}, such as ${first.id}: ${first.reason}`;
    const advice = 'Resolve these conflicts first, or run the command to undo all other items.';
    throw new CommandFailure('RESTORE_CONFLICT', EXIT.conflict, printable(message), advice);
  }
}

function subjectOf({ client, call }: CliContext, { collection, prefix, all }: UndoFlags): UndoSubject {
  if (collection !== undefined) return new DocumentSubject(client, call, collection);
  if (prefix !== undefined || all === true) return keySubject(client.kv, call, prefix ?? '');
  throw badUsage('name what to undo: --collection NAME, --prefix PREFIX, or --all for all keys');
}

function windowOf({ since, until, revisions }: UndoFlags): UndoWindow {
  if (revisions !== undefined)
    return {
      after: { revision: revisions[0] - 1, wallMs: Infinity },
      upTo: { revision: revisions[1], wallMs: Infinity },
    };
  if (since === undefined || until === undefined)
    throw badUsage('name the window: --since and --until, or --revisions');
  if (until < since) throw badUsage('--until is before --since');
  // Commands print times in whole seconds, so `--until` with such a time includes that entire second.
  const lastMs = until % 1_000 === 0 ? until + 999 : until;
  return { after: { revision: Infinity, wallMs: since - 1 }, upTo: { revision: Infinity, wallMs: lastMs } };
}

/** Waits a little for the log to be shipped up to a moment. Returns the cluster's records. */
async function waitForShipping(
  { client, call }: CliContext,
  moment: UndoWindow['upTo'],
): Promise<BackupList> {
  const deadlineMs = performance.now() + SHIPPING_WAIT.timeoutMs;
  for (;;) {
    const list = await new BackupsClient(client).list(call);
    const isBehind = list.logRanges?.some(
      ({ isOpen, to }) =>
        isOpen && (to === undefined || (to.revision < moment.revision && to.wallMs <= moment.wallMs)),
    );
    if (isBehind !== true || performance.now() > deadlineMs) return list;
    await sleep(SHIPPING_WAIT.intervalMs);
  }
}

/** Returns the readable destination to which the log was shipped when the window began, or else the latest one. */
function destinationOf(ranges: readonly LogRange[], { after }: UndoWindow): string | undefined {
  const readable = ranges.filter(isVerifiable);
  const begun = readable.filter(
    ({ from, to }) => from !== undefined && !isPast(from, after) && isPast(to ?? from, after),
  );
  const candidates = begun.length > 0 ? begun : readable;
  return (candidates.findLast(({ isOpen }) => isOpen) ?? candidates.at(-1))?.place;
}

async function checkErasure(
  { client, call }: CliContext,
  { firstRevision }: UndoPlan,
  flags: UndoFlags,
): Promise<void> {
  const [erasure] = (await client.past.erasures(call)).erasures;
  if (erasure === undefined || erasure.revision < (firstRevision ?? Infinity)) return;
  const message = `the window is before the erasure of ${formatTimestamp(erasure.wallMs)}, so undoing it may bring erased data back`;
  if (flags.restoreErased === true) return printWarning(message);
  const advice = 'Add --restore-erased, and afterwards delete and erase that data again.';
  throw new CommandFailure('NOT_CONFIRMED', EXIT.badUsage, message, advice);
}

function describeNoWrites({ firstRevision, hasOtherChanges, items }: UndoPlan): string {
  if (firstRevision === undefined && !hasOtherChanges) return 'There is nothing to undo.';
  const skipped = items.filter(({ action }) => action !== 'unchanged').length;
  return `Nothing was written: of the window's items, ${items.length - skipped} are as before it, and ${skipped} are skipped.`;
}

function printPreview({ items, bursts, hasOtherChanges }: UndoPlan, subject: UndoSubject): void {
  note('Jobs, queues and workflows are not undone: those that the window has started still run.');
  if (hasOtherChanges)
    note("The window has also changed the collection's definition or indexes, which are not undone.");
  if (bursts.count === 0) return note('The window has changed no such key or document.');
  printBursts(bursts, ['CHANGE']);
  print('');
  const rows = byAction(items).map(([action, actionItems]) => {
    const samples = actionItems.slice(0, SAMPLES_MAX).map(({ id }) => shortenCell(subject.nameOf(id), 30));
    return [
      action,
      String(actionItems.length),
      ACTIONS[action][1],
      samples.join(', ') + (actionItems.length > SAMPLES_MAX ? ', ...' : ''),
    ];
  });
  printTable(
    ['ACTION', 'COUNT', 'BECAUSE', 'SAMPLES'],
    rows.filter(([, count]) => count !== '0'),
  );
}

function printOutcome(plan: UndoPlan, items: readonly UndoItem[], subject: UndoSubject): void {
  const planned = new Set(plan.items);
  for (const item of items.filter((each) => !planned.has(each)))
    print(printable(`${subject.nameOf(item.id)}: ${item.reason ?? ACTIONS[item.action][1]}`));
  const counts = byAction(items).filter(
    ([action, actionItems]) => actionItems.length > 0 || WRITING_ACTIONS.includes(action),
  );
  note(
    counts
      .map(
        ([action, actionItems]) => `${actionItems.length} ${ACTIONS[action][0].replace('Since', ' since')}`,
      )
      .join(', '),
  );
}

/** Prints one line for each item, and then the counts. */
function printItems(items: readonly UndoItem[], subject: UndoSubject, more: object): void {
  for (const { id, action, reason } of items) printJson({ action, key: subject.nameOf(id), reason });
  printJson({
    ...more,
    ...Object.fromEntries(
      byAction(items).map(([action, actionItems]) => [ACTIONS[action][0], actionItems.length]),
    ),
  });
}

function byAction(items: readonly UndoItem[]): readonly (readonly [UndoAction, readonly UndoItem[]])[] {
  return (Object.keys(ACTIONS) as UndoAction[]).map((action) => [
    action,
    items.filter((item) => item.action === action),
  ]);
}

function progress(total: number): (count: number) => void {
  let reportedMs = performance.now();
  return (count) => {
    if (performance.now() - reportedMs < PROGRESS_INTERVAL_MS) return;
    reportedMs = performance.now();
    note(`wrote ${Math.min(count, total)} of ${total}`);
  };
}
