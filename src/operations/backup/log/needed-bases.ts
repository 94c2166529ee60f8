import type { Index } from '../../../lib/base/flavor.ts';
import { DAY_MS } from '../../../lib/base/time-units.ts';
import { type LogSpan, unbrokenSpans } from './segment-names.ts';

/** Position and time of a full backup. */
interface Base {
  readonly index: Index;
  readonly wallMs: number;
}

/**
 * Returns the backup from which the log is retained: the newest backup that is at least `keepMs` older than the latest,
 * or else the oldest backup.
 */
export function oldestBase<Backup extends Base>(
  backups: readonly Backup[],
  keepMs: number,
): Backup | undefined {
  const fromMs = (backups.at(-1)?.wallMs ?? 0) - keepMs;
  return backups.findLast(({ wallMs }) => wallMs <= fromMs) ?? backups[0];
}

/**
 * Returns the full backups without which shipped entries of the last `keepMs` could not be restored: the oldest base, and
 * the first one after each gap. The first one of each day is included too, so that the oldest base can move forward.
 *
 * @param backups - in log order
 * @param segments - ordered by their first entry
 */
export function neededBases<Backup extends Base>(
  backups: readonly Backup[],
  segments: readonly LogSpan[],
  keepMs: number,
): readonly Backup[] {
  const fromIndex = oldestBase(backups, keepMs)?.index ?? 0;
  const periodMs = Math.max(1, Math.min(keepMs, DAY_MS));
  const ranges = unbrokenSpans(segments);
  const needed = new Map<string, Backup>();
  for (const backup of backups) {
    const { index, wallMs } = backup;
    const range = ranges.findIndex(({ afterIndex, lastIndex }) => afterIndex <= index && index <= lastIndex);
    const key = `${range}/${Math.floor(wallMs / periodMs)}`;
    if (index >= fromIndex && range !== -1 && !needed.has(key)) needed.set(key, backup);
  }
  return [...needed.values()];
}

/**
 * Returns the files of the cluster's own history that are needed to restore the log of a lost history: the full backup
 * from which that log is replayed, and the segments in between.
 *
 * @param backups - in log order
 */
export function neededForLostLog<Backup extends Base, Segment extends LogSpan>(
  backups: readonly Backup[],
  ownSegments: readonly Segment[],
  lost: readonly Segment[],
): { readonly bases: readonly Backup[]; readonly segments: ReadonlySet<Segment> } {
  const all = unbrokenSpans(
    [...ownSegments, ...lost].sort((one, other) => one.afterIndex - other.afterIndex),
  );
  const bases: Backup[] = [];
  const segments: Set<Segment> = new Set();
  for (const { afterIndex, lastIndex } of unbrokenSpans(lost)) {
    const fromIndex = all.findLast((span) => span.afterIndex <= afterIndex)?.afterIndex ?? afterIndex;
    const connected = backups.filter(({ index }) => fromIndex <= index && index <= lastIndex);
    // Prefer the last backup before the lost log. There may be none, because a range's first full backup can be ahead
    // of its recorded segments.
    const base = connected.findLast(({ index }) => index <= afterIndex) ?? connected[0];
    if (base === undefined) continue;
    bases.push(base);
    for (const segment of ownSegments)
      if (segment.lastIndex > base.index && segment.afterIndex < lastIndex) segments.add(segment);
  }
  return { bases, segments };
}
