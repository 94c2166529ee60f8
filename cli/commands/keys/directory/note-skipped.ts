import type { SkippedPath } from '../../../../src/apps/directories/skipped-paths.ts';
import type { DataFlags } from '../../../connection/data-command.ts';
import { note } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';

const HEADINGS: Readonly<Record<SkippedPath['reason'], string>> = {
  git: "skipped as git's own data",
  excluded: 'skipped by --exclude',
  dot: 'skipped as dot files, which --include adds',
  link: 'skipped as symbolic links',
};

/** Prints one line for each reason. With `--json`, the result lists the paths instead. */
export function noteSkipped({ json }: DataFlags, skipped: readonly SkippedPath[]): void {
  if (json === true) return;
  for (const [reason, own] of Map.groupBy(skipped, (each) => each.reason))
    note(`${HEADINGS[reason]}: ${own.map(({ path }) => printable(path)).join(', ')}`);
}
