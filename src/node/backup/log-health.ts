import {
  BACKUPS,
  isVerifiable,
  type LogRange,
  recoverable,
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
      return points === undefined ? [] : [{ ...points, isVerified: isVerifiable(range) }];
    })
    .toSorted(
      (one, other) => Number(other.isVerified) - Number(one.isVerified) || other.to.wallMs - one.to.wallMs,
    );
  const counts = {
    backupLogAgeMs: Math.max(...open.map(ageOf)),
    backupLogGaps: ranges.filter(({ followsGap }) => followsGap).length,
    ...(newest !== undefined && {
      recoverableFromMs: newest.from.wallMs,
      recoverableToMs: newest.to.wallMs,
      recoverableFromRevision: newest.from.revision,
      recoverableToRevision: newest.to.revision,
      recoverableVerified: Number(newest.isVerified),
    }),
  };
  const alarms = open.flatMap((range): readonly Alarm[] => {
    const problem = problemOf(range, ageOf(range));
    if (problem === undefined) return [];
    const message = `the continuous backup of the plan ${range.plan} ${problem}. ${describeRange(range)}`;
    return [{ code: 'BACKUP_LATE', message }];
  });
  return { counts, alarms };
}

function problemOf({ from, followsGap }: LogRange, ageMs: number): string | undefined {
  if (ageMs > LOG_LATE_MS) {
    const minutes = Math.floor(ageMs / 60_000);
    return `has stored no segment for ${minutes} minutes: check \`npx kvorum backup run --continuous\` and its destination`;
  }
  return from === undefined && followsGap ? 'has a gap, and waits for a new full backup' : undefined;
}

function describeRange(range: LogRange): string {
  const points = recoverable(range);
  if (points === undefined) return '`npx kvorum backup list` shows what can be restored';
  const { from, to } = points;
  return `It can restore ${timestampText(from.wallMs)} to ${timestampText(to.wallMs)} UTC (revision ${to.revision})`;
}
