import type { RootState } from '../../../framework/root-records.ts';
import type { OpenRecord } from '../open-record.ts';

/**
 * The retention of the history before cluster version 11, which has no epochs: at most `revisionsMax` revisions and
 * `bytesMax` bytes. Returns the state after an append, and whether the oldest records must be deleted now.
 */
export function limitRevisions(
  { index, timeMs, revision, compactedRevision: compacted, historyBytes }: RootState,
  open: OpenRecord,
  { revisionsMax, bytesMax }: { readonly revisionsMax: number; readonly bytesMax: number },
): { readonly state: RootState; readonly mustTrim: boolean } {
  const compactedRevision = Math.max(compacted, revision - revisionsMax);
  // Only whole records are deleted, so the oldest record is checked only when the newest record is full.
  const mustTrim = (open.isFull && compactedRevision >= open.oldestEnd) || historyBytes > bytesMax;
  return { state: { index, timeMs, revision, compactedRevision, historyBytes }, mustTrim };
}
