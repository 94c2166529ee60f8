import type { SpareReport } from '../../../../src/client/spares-client.ts';
import { formatTime } from '../../../output/output.ts';

/** Describes which members are unresponsive, and which spare will replace each. */
export function spareNotes({ spares, silent, replacing }: SpareReport): readonly string[] {
  const [next] = spares.toSorted(
    (one, other) => Number(one.dryRun) - Number(other.dryRun) || one.afterMs - other.afterMs,
  );
  return silent.map(({ id, silentMs }) => {
    const found = `node ${id} has not responded for ${formatTime(silentMs)}`;
    if (replacing?.former === id) return `${found}: spare n${replacing.spare} is replacing it`;
    if (next === undefined) return found;
    const leftMs = next.afterMs - silentMs;
    if (next.dryRun) return `${found}: spare n${next.id} would replace it after ${formatTime(next.afterMs)}`;
    if (leftMs > 0) return `${found}: spare n${next.id} will replace it in ${formatTime(leftMs)}`;
    return (
      `${found}: spare n${next.id} will replace it once the spare has caught up, and no maintenance, upgrade or ` +
      'other change is in progress'
    );
  });
}
