import { plural } from '../../../../src/lib/text/plural.ts';
import type { DeletedFiles } from '../../../../src/operations/backup/plan/pruning.ts';
import { note } from '../../../output/output.ts';

/** Prints on stderr each backup that a pruning has deleted, and the number of log segments. */
export function printDeleted({ backups, segments }: DeletedFiles): void {
  for (const file of backups) note(`pruned: ${file}`);
  if (segments > 0) note(`pruned: ${plural(segments, 'log segment')}`);
}
