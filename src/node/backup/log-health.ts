import {
  BACKUPS,
  isRolledBack,
  isVerifiable,
  type LogRange,
  recoverable,
  verifiedTo,
} from '../../core/machine/features/backup/backup-requests.ts';
import { logRangesIn } from '../../core/machine/features/backup/log-ranges.ts';
import { readRootState } from '../../core/machine/framework/root-records.ts';
import type { ReadSpaces } from '../../core/records/spaces.ts';
import { timestampText } from '../../lib/text/timestamp.ts';
import type { Alarm, NodeStatus } from '../../wire/client-frames.ts';

/** State of continuous backup, for a node's status. */
export interface LogHealth {
  readonly counts: NodeStatus['counts'];
  readonly alarms: readonly Alarm[];
}

/** An alarm is raised after this many ms without a new segment. An idle cluster gets one every 30 s. */
const LOG_LATE_MS = 120_000;
/** An alarm is raised after this many consecutive checks of the destination have failed. */
const CHECK_FAILURES_MAX = 2;

/** Returns what the current destinations can restore, and the alarms. Both are empty unless a plan ships the log. */
export function logHealth(spaces: ReadSpaces, wallMs: number): LogHealth {
  const ranges = logRangesIn(spaces.space(BACKUPS));
  const open = ranges.filter(({ isOpen }) => isOpen);
  if (open.length === 0) return { counts: {}, alarms: [] };
  const { timeMs } = readRootState(spaces);
  // See `backupAges` for why both clocks are needed.
  const ageOf = ({ reportedMs, reportedWallMs }: LogRange): number =>
    Math.max(0, Math.round(wallMs - reportedWallMs), timeMs - reportedMs);
  const [newest] = open
    .flatMap((range) => {
      const points = recoverable(range);
      return points === undefined
        ? []
        : [{ ...points, verified: verifiedTo(range), isVerifiable: isVerifiable(range) }];
    })
    .toSorted(
      (one, other) =>
        Number(other.verified !== undefined) - Number(one.verified !== undefined) ||
        Number(other.isVerifiable) - Number(one.isVerifiable) ||
        other.to.wallMs - one.to.wallMs,
    );
  const counts = {
    backupLogAgeMs: Math.max(...open.map(ageOf)),
    backupLogGaps: ranges.filter(({ followsGap }) => followsGap).length,
    ...(newest !== undefined && {
      recoverableFromMs: newest.from.wallMs,
      recoverableToMs: newest.to.wallMs,
      recoverableFromRevision: newest.from.revision,
      recoverableToRevision: newest.to.revision,
      recoverableVerified: Number(newest.verified !== undefined),
    }),
    ...(newest?.verified !== undefined && {
      verifiedToMs: newest.verified.wallMs,
      verifiedToRevision: newest.verified.revision,
    }),
  };
  const alarms = open.flatMap((range): readonly Alarm[] => {
    const problem = problemOf(range, ageOf(range));
    if (problem === undefined) return [];
    const message = `the continuous backup of the plan ${range.plan} ${problem}. ${describeRange(range)}`;
    return [{ code: 'BACKUP_LATE', kind: 'backup-late', message }];
  });
  return { counts, alarms };
}

function problemOf(range: LogRange, ageMs: number): string | undefined {
  const { from, followsGap, check } = range;
  const problem = check?.fault?.replace(/\.$/, '');
  if (isRolledBack(range)) return `has stopped: ${problem}`;
  if (ageMs > LOG_LATE_MS) {
    const minutes = Math.floor(ageMs / 60_000);
    return `has stored no segment for ${minutes} minutes: check \`npx kvorum backup run --continuous\` and its destination`;
  }
  if (check !== undefined && check.failures >= CHECK_FAILURES_MAX) return `cannot be verified: ${problem}`;
  return from === undefined && followsGap ? 'has a gap, and waits for a new full backup' : undefined;
}

function describeRange(range: LogRange): string {
  const points = recoverable(range);
  if (points === undefined || (range.check?.failures ?? 0) > 0)
    return '`npx kvorum backup list` shows what can be restored';
  const { from, to } = points;
  return `It can restore ${timestampText(from.wallMs)} to ${timestampText(to.wallMs)} UTC (revision ${to.revision})`;
}
