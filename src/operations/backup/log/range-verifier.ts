/** Compares the log ranges that the cluster has recorded with the files at their destination. */

import type { LogRange, RecoveryPoint } from '../../../core/machine/features/backup/backup-requests.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { BackupsClient } from '../backups-client.ts';
import type { BackupNames } from '../plan/backup-names.ts';
import type { Inventory, LogBase } from '../plan/inventory.ts';
import { sanitizeText } from '../plan/report-text.ts';
import { type LogSpan, unbrokenSpans } from './segment-names.ts';

/** Why the log cannot be continued after an index. */
export interface Gap {
  readonly index: Index;
  readonly reason: string;
  /** The state to which the range is shortened, because files are missing. */
  readonly previousTo?: RecoveryPoint;
}

/** What the files of a range can restore. */
export interface Finding {
  /** Undefined if no full backup has its log. */
  readonly from?: LogBase;
  /** The first entries that are missing after `from`, and the last full backup before them. */
  readonly missing?: LogSpan & { readonly intactTo: LogBase };
}

/** A listing of the segments is followed by a pause of this many times its duration, since there may be very many. */
const LISTING_PAUSE_FACTOR = 100;

/** Verifies the ranges of one plan at one destination, and corrects the cluster's record of them. */
export class RangeVerifier {
  readonly #backups: BackupsClient;
  readonly #inventory: Inventory;
  readonly #nowMs: () => number;
  #listingDueMs = -Infinity;

  /** @param nowMs - a monotonic clock */
  constructor(backups: BackupsClient, inventory: Inventory, nowMs: () => number) {
    this.#backups = backups;
    this.#inventory = inventory;
    this.#nowMs = nowMs;
  }

  /**
   * Returns why the open range cannot be continued, if it cannot. Throws if the destination is unavailable, since it
   * may come back with its files.
   *
   * @param canCorrect - whether the cluster's version has the command `correct-log`
   */
  async verify(names: BackupNames, canCorrect: boolean, signal: AbortSignal): Promise<Gap | undefined> {
    const call = { timeoutMs: Infinity, signal };
    const place = sanitizeText(this.#inventory.place);
    // The cluster records a file after it is stored, and its pruning before it is deleted.
    const before = await this.#backups.list(call);
    await this.#inventory.check(() => Promise.resolve(before));
    const bases = await this.#inventory.intact(
      (await this.#inventory.bases(names)).bases,
      before.runs.filter(({ fault }) => fault === undefined),
    );
    const spans = await this.#listSpans(names);
    await this.#inventory.check(() => Promise.resolve(before));
    const { logRanges: after = [] } = await this.#backups.list(call);
    let gap: Gap | undefined;
    for (const range of before.logRanges ?? []) {
      const { id, from, afterIndex, isOpen } = range;
      if (range.place !== place || range.files !== names.prefix || from === undefined) continue;
      const now = after.find((each) => each.id === id);
      if (now?.afterIndex !== afterIndex || now.from?.wallMs !== from.wallMs) continue;
      const finding = inspectRange(range, bases, spans ?? [range]);
      const correction = correctionOf(range, finding);
      if (correction !== undefined && canCorrect) await this.#backups.correctLog({ id, ...correction }, call);
      if (isOpen) gap = gapOf(range, finding);
    }
    return gap;
  }

  /** Returns undefined if no listing is due. */
  async #listSpans(names: BackupNames): Promise<readonly LogSpan[] | undefined> {
    const beganMs = this.#nowMs();
    if (beganMs < this.#listingDueMs) return undefined;
    const spans = unbrokenSpans(await this.#inventory.segments(names));
    this.#listingDueMs = beganMs + (this.#nowMs() - beganMs) * LISTING_PAUSE_FACTOR;
    return spans;
  }
}

/**
 * Finds what a range can restore. Its oldest files may be gone without a gap, as after a lifecycle rule.
 *
 * @param bases - in log order
 */
export function inspectRange(range: LogRange, bases: readonly LogBase[], spans: readonly LogSpan[]): Finding {
  const { afterIndex, lastIndex, isOpen } = range;
  const startIndex = Math.min(
    lastIndex,
    spans.find((span) => span.lastIndex > afterIndex)?.afterIndex ?? lastIndex,
  );
  // A range's first full backup may be ahead of its segments.
  const own = bases.filter(
    ({ index, revision }) =>
      index >= Math.max(afterIndex, startIndex) &&
      (index <= lastIndex || isOpen || revision === range.from?.revision),
  );
  const [from] = own;
  if (from === undefined) return {};
  const reached =
    spans.find((span) => span.afterIndex <= from.index && from.index <= span.lastIndex)?.lastIndex ??
    from.index;
  if (reached >= lastIndex) return { from };
  const resumed = spans.find((span) => span.afterIndex > reached)?.afterIndex ?? lastIndex;
  const intactTo = own.findLast(({ index }) => index <= reached) ?? from;
  return { from, missing: { afterIndex: reached, lastIndex: resumed, intactTo } };
}

/** Returns undefined if the range claims no more than was found. */
function correctionOf(
  range: LogRange,
  { from, missing }: Finding,
): Pick<LogRange, 'from' | 'to'> | undefined {
  if (from === undefined) return {};
  if (missing !== undefined && isLater(range.to, missing.intactTo))
    return { from: pointOf(from), to: pointOf(missing.intactTo) };
  return isLater(from, range.from) ? { from: pointOf(from) } : undefined;
}

function gapOf({ lastIndex, place }: LogRange, { from, missing }: Finding): Gap | undefined {
  if (from === undefined) {
    const reason = `the full backup from which the log starts, or the log after it, is missing from ${place}`;
    return { index: lastIndex, reason, previousTo: { revision: 0, wallMs: 0 } };
  }
  if (missing === undefined) return undefined;
  const reason = `the log from entry ${missing.afterIndex + 1} to ${missing.lastIndex} is missing from ${place}`;
  return { index: missing.afterIndex, reason, previousTo: pointOf(missing.intactTo) };
}

function isLater(one: RecoveryPoint | undefined, other: RecoveryPoint | undefined): boolean {
  return (
    one !== undefined && other !== undefined && (one.revision > other.revision || one.wallMs > other.wallMs)
  );
}

function pointOf({ revision, wallMs }: RecoveryPoint): RecoveryPoint {
  return { revision, wallMs };
}
