import type { ChangeBursts } from '../../src/lib/text/change-bursts.ts';
import { formatTimestamp } from '../../src/lib/text/timestamp.ts';
import { note, printTable } from './output.ts';

/** Prints the largest bursts of changes, with times and revisions as `backup undo` accepts them. */
export function printBursts({ largest, count }: ChangeBursts, headings: readonly string[]): void {
  const rows = largest.map((burst) => [
    formatTimestamp(burst.fromMs),
    formatTimestamp(burst.toMs),
    `${burst.fromRevision}-${burst.toRevision}`,
    ...burst.label,
    String(burst.count),
  ]);
  printTable(['SINCE', 'UNTIL', 'REVISIONS', ...headings, 'COUNT'], rows);
  const others = count - largest.reduce((sum, burst) => sum + burst.count, 0);
  if (others > 0) note(`and ${others} changes in smaller bursts`);
}

/** Returns the largest bursts for JSON output, with a field for each heading. */
export function burstsJson({ largest }: ChangeBursts, headings: readonly string[]): readonly object[] {
  return largest.map(({ label, fromMs, toMs, ...numbers }) => ({
    since: new Date(fromMs).toISOString(),
    until: new Date(toMs).toISOString(),
    ...Object.fromEntries(headings.map((heading, at) => [heading.toLowerCase(), label[at]])),
    ...numbers,
  }));
}
