import type { Recoverable } from '../../src/core/machine/features/backup/backup-requests.ts';
import { formatTimestamp } from '../../src/lib/text/timestamp.ts';

/** Formats a recoverable range. Its times are rounded inwards, so that `--time` accepts both. */
export function formatRecoverable(
  { from, to }: Recoverable,
  { isVerified }: { readonly isVerified: boolean },
): string {
  const fromMs = Math.min(Math.ceil(from.wallMs / 1_000) * 1_000, to.wallMs);
  const remark = isVerified ? '' : ', unverified because a --pipe destination cannot be inspected';
  return `${formatTimestamp(fromMs)} to ${formatTimestamp(to.wallMs)} (revisions ${from.revision} to ${to.revision})${remark}`;
}
