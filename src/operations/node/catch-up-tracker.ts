import { sizeText } from '../../lib/text/size.ts';
import type { MemberProgress } from '../../wire/admin-frames.ts';

/** Describes a learner's replication lag and its catch-up rate, measured between consecutive progress reports. */
export class CatchUpTracker {
  #before: { readonly atMs: number; readonly progress: MemberProgress } | undefined;
  #hasResponded = false;

  /** Returns the progress as the fields of a log line. */
  fields(progress: MemberProgress): Readonly<Record<string, string | number | undefined>> {
    const { entriesPerSecond, bytesPerSecond } = this.#measure(progress);
    const { state, entriesBehind, bytesBehind, snapshotPercent } = progress;
    const rate = state === 'snapshot' ? {} : { entriesPerSecond };
    return { state, entriesBehind, bytesBehind, snapshotPercent, ...rate, bytesPerSecond };
  }

  /** Returns the progress as text, such as `90 entries (8.8 KiB) behind`. */
  describe(progress: MemberProgress): string {
    const { entriesPerSecond, bytesPerSecond } = this.#measure(progress);
    const { state, recentlyActive, entriesBehind, bytesBehind } = progress;
    this.#hasResponded ||= recentlyActive;
    if (!recentlyActive) return this.#hasResponded ? 'it is slow to respond' : 'it has not responded yet';
    if (state === 'snapshot') {
      return withRate(`snapshot ${describeSnapshotProgress(progress)}`, bytesPerSecond, sizeText);
    }
    const behind = `${entriesBehind} entries (${sizeText(bytesBehind)}) behind`;
    return withRate(behind, entriesPerSecond, (rate) => `${rate} entries`);
  }

  /** Returns the rates since the last report, or none if the replication state has changed since. */
  #measure(progress: MemberProgress): { entriesPerSecond?: number; bytesPerSecond?: number } {
    const atMs = performance.now();
    const before = this.#before;
    this.#before = { atMs, progress };
    if (before === undefined || before.progress.state !== progress.state || atMs <= before.atMs) return {};
    const perSecond = (grown: number): number =>
      Math.max(0, Math.round((grown * 1_000) / (atMs - before.atMs)));
    return {
      entriesPerSecond: perSecond(progress.matchIndex - before.progress.matchIndex),
      bytesPerSecond: perSecond(before.progress.bytesBehind - progress.bytesBehind),
    };
  }
}

function withRate(description: string, rate: number | undefined, text: (rate: number) => string): string {
  return rate === undefined || rate === 0 ? description : `${description}, ${text(rate)}/s`;
}

/** Describes how much of a snapshot is still to be sent, such as `60%, 2.0 MiB to go`. */
export function describeSnapshotProgress({ snapshotPercent, bytesBehind }: MemberProgress): string {
  const left = `${sizeText(bytesBehind)} to go`;
  return snapshotPercent === undefined ? left : `${snapshotPercent}%, ${left}`;
}
