import { Option } from 'commander';
import type { RetentionPolicy } from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { DEFAULT_HOURLY, DEFAULT_RETENTION } from '../../../../src/operations/backup/plan/retention.ts';
import { parsePause, parseWhole } from '../../../input/parsers.ts';
import { formatTime } from '../../../output/output.ts';

/** The flags of a retention policy. */
export interface KeepFlags {
  readonly keepLast?: number;
  readonly keepHourly?: number;
  readonly keepDaily?: number;
  readonly keepWeekly?: number;
  readonly keepMonthly?: number;
  readonly keepYearly?: number;
  /** How long the shipped log is kept, in ms. */
  readonly keepLog?: number;
}

const COUNTS = {
  last: 'the most recent',
  hourly: 'one per hour',
  daily: 'one per day',
  weekly: 'one per week',
  monthly: 'one per month',
  yearly: 'one per year',
} as const;

/** Returns the `--keep-*` flags. */
export function keepOptions(): readonly Option[] {
  const counts = (Object.keys(COUNTS) as (keyof typeof COUNTS)[]).map((rule) => {
    const initial =
      rule === 'hourly' ? `${DEFAULT_HOURLY} if --every is shorter than a day` : DEFAULT_RETENTION[rule];
    const help = `backups to keep: ${COUNTS[rule]} (default: as before, initially ${initial})`;
    return new Option(`--keep-${rule} <count>`, help).argParser(parseWhole);
  });
  const log = new Option(
    '--keep-log <time>',
    'how long to keep the shipped log (default: as before, initially 7d)',
  );
  return [...counts, log.argParser(parsePause)];
}

/** Returns the rules that the flags give. */
export function rulesOf(flags: KeepFlags): Partial<RetentionPolicy> {
  const { keepLast: last, keepHourly: hourly, keepDaily: daily, keepWeekly: weekly } = flags;
  const { keepMonthly: monthly, keepYearly: yearly, keepLog: logMs } = flags;
  const rules = Object.entries({ last, hourly, daily, weekly, monthly, yearly, logMs });
  return Object.fromEntries(rules.filter(([, value]) => value !== undefined));
}

export function describeRetention(retention: RetentionPolicy): string {
  const counts = (Object.keys(COUNTS) as (keyof typeof COUNTS)[]).filter((rule) => retention[rule] > 0);
  return `keeps ${[...counts.map((rule) => `${retention[rule]} ${rule}`), `${formatTime(retention.logMs)} of log`].join(', ')}`;
}
