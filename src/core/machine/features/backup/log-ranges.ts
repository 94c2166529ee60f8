/** Records of continuous backup in the state machine `kvorum-backup`. The key of a `LogRange` is `s<id>`. */

import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { Index } from '../../../../lib/base/flavor.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import type { At } from '../../framework/machine.ts';
import { readRootState } from '../../framework/root-records.ts';
import { SINCE } from '../../framework/since.ts';
import {
  BACKUP_PLANS_MAX,
  type BackupResult,
  BACKUPS,
  isVerifiable,
  LOG_RANGES_MAX,
  type LogCommand,
  type LogRange,
} from './backup-requests.ts';

type Command<Kind> = Extract<LogCommand, { readonly kind: Kind }>;

/** Nodes retain unshipped log entries for this many ms after the last report, so that a restart causes no gap. */
const RETENTION_MS = 600_000;

/** Maximum length of `LogRange.unlisted`: eight minutes of segments. */
const UNLISTED_MAX = 240;

/** Returns the shipped ranges of all plans, oldest first. */
export function logRangesIn(records: ReadRecords): readonly LogRange[] {
  return Array.from(records.range<LogRange>('s', 't'), ([, range]) => range);
}

/** Returns the last index that every active continuous backup has shipped; `Infinity` if there is none. */
export function shippedIndex(spaces: ReadSpaces): Index {
  const open = logRangesIn(spaces.space(BACKUPS)).filter(({ isOpen }) => isOpen);
  if (open.length === 0) return Infinity;
  const { timeMs } = readRootState(spaces);
  const active = open.filter(({ reportedMs }) => timeMs - reportedMs < RETENTION_MS);
  return Math.min(...active.map(({ lastIndex }) => lastIndex));
}

/** Opens a range, and closes the plan's previous one. Evicts the oldest closed range if there are too many. */
export function beginLog(records: Records, command: Command<'begin-log'>, at: At): BackupResult {
  const { kind: _, previousTo, ...begun } = command;
  const ranges = logRangesIn(records);
  if (ranges.filter(({ isOpen, plan }) => isOpen && plan !== begun.plan).length >= BACKUP_PLANS_MAX)
    return { kind: 'refused', reason: 'too-many-plans' };
  const previous = endLog(records, begun.plan);
  if (previous !== undefined && previousTo !== undefined)
    put(records, { ...previous, isOpen: false, to: previousTo });
  const oldest = ranges.length < LOG_RANGES_MAX ? undefined : ranges.find(({ isOpen }) => !isOpen);
  if (oldest !== undefined) records.delete(keyOf(oldest));
  return put(records, {
    ...begun,
    id: at.index,
    lastIndex: begun.afterIndex,
    isOpen: true,
    followsGap: previous !== undefined,
    reportedMs: at.timeMs,
    reportedWallMs: at.wallMs,
  });
}

/** Extends an open range, or records its first full backup. A range never shrinks, since reports may overtake each other. */
export function extendLog(records: Records, command: Command<'extend-log'>, at: At): BackupResult {
  const { id, lastIndex, from, to } = command;
  const range = records.get<LogRange>(keyOf({ id }));
  if (range?.isOpen !== true) return { kind: 'logged' };
  const unlisted = [...(range.unlisted ?? [range.lastIndex]), lastIndex].slice(-UNLISTED_MAX);
  const shipped = {
    lastIndex,
    reportedMs: at.timeMs,
    reportedWallMs: at.wallMs,
    ...(to && { to }),
    ...(at.clusterVersion >= SINCE.backupChecks && isVerifiable(range) && { unlisted }),
  };
  return put(records, { ...(from && { from }), ...range, ...(lastIndex > range.lastIndex && shipped) });
}

/** Replaces the first state that a range can restore, and the last if it is given. */
export function correctLog(records: Records, { id, from, to }: Command<'correct-log'>): BackupResult {
  const range = records.get<LogRange>(keyOf({ id }));
  if (range === undefined) return { kind: 'logged' };
  const { from: _, ...rest } = range;
  return put(records, { ...rest, ...(from && { from }), ...(to && { to }) });
}

/** Records a check. One that succeeds without `to` has not listed the segments, and keeps the earlier `to`. */
export function checkLog(records: Records, command: Command<'check-log'>): BackupResult {
  const range = records.get<LogRange>(keyOf(command));
  if (range === undefined) return { kind: 'logged' };
  const { to = range.check?.to, listedIndex = 0, fault } = command;
  const failures = fault === undefined ? 0 : (range.check?.failures ?? 0) + 1;
  const unlisted = range.unlisted?.filter((index) => index >= listedIndex);
  const check = { ...(to && { to }), failures, ...(fault !== undefined && { fault }) };
  return put(records, { ...range, check, ...(unlisted && { unlisted }) });
}

/** Closes the open range of a plan, and returns it; undefined if there is none. */
export function endLog(records: Records, plan: string): LogRange | undefined {
  const open = logRangesIn(records).find((range) => range.isOpen && range.plan === plan);
  if (open !== undefined) put(records, { ...open, isOpen: false });
  return open;
}

/** Records that the segments up to an index were deleted. */
export function pruneLog(
  records: Records,
  { place, files, index, from }: Command<'prune-log'>,
): BackupResult {
  for (const range of logRangesIn(records)) {
    if (range.place !== place || range.files !== files) continue;
    if (range.lastIndex <= index && !range.isOpen) records.delete(keyOf(range));
    else if (range.afterIndex <= index) {
      const lastIndex = Math.max(index, range.lastIndex);
      // Once the range's first full backup is pruned, the gap before the range no longer matters.
      const followsGap = range.followsGap && from.revision <= (range.from?.revision ?? Infinity);
      // A checked range keeps its `from`, because the check may have found that the older backup cannot be read.
      const isRefuted = range.check !== undefined && from.revision < (range.from?.revision ?? Infinity);
      put(records, { ...range, afterIndex: index, lastIndex, ...(!isRefuted && { from }), followsGap });
    }
  }
  return { kind: 'logged' };
}

function put(records: Records, range: LogRange): BackupResult {
  records.put(keyOf(range), range);
  return { kind: 'logged', range };
}

function keyOf({ id }: Pick<LogRange, 'id'>): string {
  return `s${orderedKey(id)}`;
}
