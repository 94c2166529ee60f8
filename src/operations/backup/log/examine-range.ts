/** Finds what the files of a log range can restore. */

import type {
  BackupRun,
  LogRange,
  RecoveryPoint,
} from '../../../core/machine/features/backup/backup-requests.ts';
import { AGE_SUFFIX } from '../../../lib/age/age-stream.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { systemCode } from '../../../lib/files/disk-error.ts';
import type { FileFailure, Inventory, LogBase } from '../plan/inventory.ts';
import { childPath, isDamage } from '../storage/backup-storage.ts';
import { type LogSpan, segmentName, unbrokenSpans } from './segment-names.ts';

/** What the files of a range can restore. */
export interface Finding {
  /** The oldest full backup from which the range can be replayed; undefined if there is none. */
  readonly from?: LogBase;
  /** The first entries that are missing after `from`, and the last full backup before them. */
  readonly missing?: LogSpan & { readonly intactTo: LogBase };
  /** The index up to which the listings show all existing files; undefined if they do not show the range's start. */
  readonly listedIndex?: Index | undefined;
}

interface BaseSearch {
  readonly bases: readonly LogBase[];
  /** The backups that could not be examined. */
  readonly failures: readonly FileFailure[];
}

/** What a check has read from the destination, for all its ranges. */
export interface Survey extends BaseSearch {
  readonly inventory: Inventory;
  /** The good runs that the cluster has recorded for the destination. */
  readonly runs: readonly BackupRun[];
  readonly listed: readonly { readonly file: string }[];
  /** Undefined if the segments were not listed this time. */
  readonly spans: readonly LogSpan[] | undefined;
}

/**
 * Finds what the files of a range can restore. A listing may lag behind writes, so a recorded file counts as missing
 * only after a direct request for it. Resolves to an error if a backup from which the range may start could not be
 * examined.
 */
export async function examineRange(range: LogRange, survey: Survey): Promise<Finding | Error> {
  const { inventory, runs, listed, spans } = survey;
  const { from, files, lastIndex } = range;
  if (from === undefined) return survey.failures[0]?.error ?? {};
  const unlisted = spans === undefined ? [] : await findUnlisted(inventory, range, spans);
  const all = unbrokenSpans(
    [...(spans ?? [range]), ...unlisted].sort((one, other) => one.afterIndex - other.afterIndex),
  );
  const hasStart = (finding: Finding): boolean => finding.from !== undefined && !isLater(finding.from, from);
  const listedIndex = spans && Math.min(lastIndex, ...unlisted.map(({ afterIndex }) => afterIndex));
  const first = inspectRange(range, survey.bases, all);
  if (hasStart(first)) return { ...first, listedIndex };
  // The listed backups do not reach back to the range's recorded start. Before concluding that its backup is missing,
  // request the recorded backups that the listing lacks.
  const earlier = new Set(runs.filter(({ revision }) => revision < from.revision).map(({ file }) => file));
  const unlistedRuns = runs.filter(
    ({ file }) => file.startsWith(files) && !earlier.has(file) && listed.every((each) => each.file !== file),
  );
  const more = await findBases(inventory, unlistedRuns, runs);
  const finding = inspectRange(
    range,
    [...survey.bases, ...more.bases].sort((one, other) => one.index - other.index),
    all,
  );
  const failure = [...survey.failures, ...more.failures].find(({ file }) => !earlier.has(file));
  if (failure !== undefined && !hasStart(finding)) return failure.error;
  return finding.from === first.from ? { ...finding, listedIndex } : finding;
}

/** Selects the backups from which a replay can start: those that have a label, are intact, and are not archived. */
export async function findBases(
  inventory: Inventory,
  backups: readonly { readonly file: string }[],
  runs: readonly BackupRun[],
): Promise<BaseSearch> {
  const labelled = await inventory.bases(backups);
  const bases: LogBase[] = [];
  const failures = labelled.failures.filter(
    ({ error }) => !isDamage(error) && systemCode(error) !== 'S3_ARCHIVED',
  );
  for (const base of labelled.bases) {
    const state = await inventory.examine(base.file, runs);
    if (state instanceof Error) failures.push({ file: base.file, error: state });
    else if (state === 'intact') bases.push(base);
  }
  return { bases, failures };
}

/**
 * Requests each recent segment of a range that the listing lacks, since a listing may lag. Returns the segments that
 * exist.
 */
async function findUnlisted(
  { storage, logDirectory }: Inventory,
  { files, afterIndex: firstIndex, unlisted = [] }: LogRange,
  spans: readonly LogSpan[],
): Promise<readonly LogSpan[]> {
  const existing: LogSpan[] = [];
  for (const [at, lastIndex] of unlisted.slice(1).entries()) {
    const afterIndex = unlisted[at] ?? 0;
    if (
      lastIndex <= firstIndex ||
      spans.some((span) => span.afterIndex <= afterIndex && lastIndex <= span.lastIndex)
    )
      continue;
    const path = childPath(logDirectory, segmentName({ files, afterIndex, lastIndex }, []));
    const status = (await storage.stat(path)) ?? (await storage.stat(path + AGE_SUFFIX));
    if (status !== undefined && status.isArchived !== true) existing.push({ afterIndex, lastIndex });
  }
  return existing;
}

/**
 * Finds what a range can restore from these backups and segments. Missing files at the start of the range are not a
 * gap, because a lifecycle rule may have deleted the oldest files.
 *
 * @param bases - in log order
 */
function inspectRange(range: LogRange, bases: readonly LogBase[], spans: readonly LogSpan[]): Finding {
  const { afterIndex, lastIndex, isOpen } = range;
  const startIndex = Math.min(
    lastIndex,
    spans.find((span) => span.lastIndex > afterIndex)?.afterIndex ?? lastIndex,
  );
  // A backup after the last segment can still belong to the range, whose first full backup may be ahead of its
  // segments.
  const rangeBases = bases.filter(
    ({ index, revision }) =>
      index >= Math.max(afterIndex, startIndex) &&
      (index <= lastIndex || isOpen || revision === range.from?.revision),
  );
  const [from] = rangeBases;
  if (from === undefined) return {};
  const reached =
    spans.find((span) => span.afterIndex <= from.index && from.index <= span.lastIndex)?.lastIndex ??
    from.index;
  if (reached >= lastIndex) return { from };
  const resumed = spans.find((span) => span.afterIndex > reached)?.afterIndex ?? lastIndex;
  const intactTo = rangeBases.findLast(({ index }) => index <= reached) ?? from;
  return { from, missing: { afterIndex: reached, lastIndex: resumed, intactTo } };
}

/** Whether the first point has a later revision or time than the second. False if either is undefined. */
export function isLater(one: RecoveryPoint | undefined, other: RecoveryPoint | undefined): boolean {
  return (
    one !== undefined && other !== undefined && (one.revision > other.revision || one.wallMs > other.wallMs)
  );
}
