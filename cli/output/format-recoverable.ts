import type { Recoverable, RecoveryPoint } from '../../src/core/machine/features/backup/backup-requests.ts';
import { formatTimestamp } from '../../src/lib/text/timestamp.ts';

/**
 * Formats a recoverable range. Its times are rounded inwards, so that `--time` accepts both.
 *
 * @param verified - the last state whose files were found, if any
 */
export function formatRecoverable({ from, to }: Recoverable, verified: RecoveryPoint | undefined): string {
  const fromMs = Math.min(Math.ceil(from.wallMs / 1_000) * 1_000, to.wallMs);
  const remark = verified === undefined ? 'unverified' : `verified up to revision ${verified.revision}`;
  return `${formatTimestamp(fromMs)} to ${formatTimestamp(to.wallMs)} (revisions ${from.revision} to ${to.revision}), ${remark}`;
}
