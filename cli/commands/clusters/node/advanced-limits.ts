import { DEFAULT_LIMITS, type NodeLimits } from '../../../../src/node/config.ts';
import { wrapText } from '../../../output/wrap-cells.ts';

/** The limits that an operator may need to set, which the manual describes. All others are advanced settings. */
export const OPERATOR_LIMITS: readonly (keyof NodeLimits)[] = [
  'stateBytesMax',
  'idempotencyBytesMax',
  'diskValueBytesMax',
  'diskReserveBytes',
  'logBytesMax',
  'valueBytesMax',
  'clientFrameBytesMax',
  'connectionsMax',
  'bufferedBytesTotalMax',
  'watchesMax',
  'watchesPerConnectionMax',
  'backupsMax',
  'backupBytesPerSecond',
  'snapshotBytesPerSecond',
  'prefetchReadsMax',
  'auditDays',
  'auditBytesMax',
  'certificateDays',
  'machineTimeMs',
  'memberSilentMs',
  'leaderSlowMs',
  'slowNodeFactor',
  'drainMs',
];

/** Width of the list, so that it fits a help page with its indentation. */
const LIST_COLUMNS = 78;

/** Returns the part of the help page that lists the advanced settings of `--limit`, with their defaults. */
export function advancedLimitsHelp(): string {
  const settings = Object.entries(DEFAULT_LIMITS)
    .filter(([name]) => !OPERATOR_LIMITS.some((each) => each === name))
    .map(([name, value]) => `${name}=${value}`)
    .toSorted();
  const lines = wrapText(settings.join(' '), LIST_COLUMNS).map((line) => `  ${line}`);
  return `src/docs/reference/limits.md describes the usual limits for --limit. The others rarely need a change.

Advanced settings, with their defaults:
${lines.join('\n')}`;
}
