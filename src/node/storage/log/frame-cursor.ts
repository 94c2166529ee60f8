import type { LogWrite } from '../../../core/raft/log-writer.ts';
import { frameBytesFor } from './frame.ts';
import { type LogSummary, readSummary, SUMMARY_BYTES, writeSummary } from './log-summary.ts';
import { getUint64, setUint64 } from './uint64.ts';

/** The log's write position: everything that a thread needs to write the next frame. */
export interface FrameCursor {
  readonly segment: number;
  /** Salt of the segment. */
  readonly salt: number;
  /** Offset at which the frame begins in the segment's file. */
  readonly at: number;
  /** Offset in the segment's file that the frame must not exceed. */
  readonly endsAt: number;
  /** Sequence number of the frame. */
  readonly sequence: number;
  /** Summary of the log before the frame. */
  readonly before: LogSummary;
  /** Which of the two slots in the seal file is written next. The seal records the last durable frame. */
  readonly seal: number;
}

const NUMBERS = 6;
export const CURSOR_BYTES: number = NUMBERS * 8 + SUMMARY_BYTES;

/** Encodes a write position into the first `CURSOR_BYTES` bytes. */
export function writeFrameCursor(view: DataView, cursor: FrameCursor): void {
  const { segment, salt, at, endsAt, sequence, seal } = cursor;
  const numbers = [segment, salt, at, endsAt, sequence, seal];
  for (const [nth, value] of numbers.entries()) setUint64(view, nth * 8, value);
  writeSummary(view, NUMBERS * 8, cursor.before);
}

/** Reads only the frame's sequence number from an encoded write position. */
export function sequenceAt(view: DataView): number {
  return getUint64(view, 32);
}

/** Reads what `writeFrameCursor` wrote. */
export function readFrameCursor(view: DataView): FrameCursor {
  return {
    segment: getUint64(view, 0),
    salt: getUint64(view, 8),
    at: getUint64(view, 16),
    endsAt: getUint64(view, 24),
    sequence: sequenceAt(view),
    seal: getUint64(view, 40),
    before: readSummary(view, NUMBERS * 8),
  };
}

/**
 * Whether a write can be made at this cursor: it only appends entries of the log's last term, and its frame fits before
 * `endsAt`.
 */
export function fitsIn({ before, at, endsAt }: FrameCursor, write: LogWrite, bodyBytes: number): boolean {
  const { hardState, reset, truncateFrom, compactTo, fills, entries } = write;
  const isPlain =
    hardState === undefined &&
    reset === undefined &&
    truncateFrom === undefined &&
    compactTo === undefined &&
    fills !== true;
  const term = before.terms.at(-1)?.term;
  return (
    isPlain &&
    entries.length > 0 &&
    entries.every((entry, nth) => entry.term === term && entry.index === before.lastIndex + 1 + nth) &&
    at + frameBytesFor(bodyBytes) <= endsAt
  );
}

/**
 * Returns the write position after a frame that was written at the given position.
 *
 * @param frameBytes - length of that frame
 * @param entries - number of entries in that frame, which must all have the log's last term
 */
export function cursorAfter(cursor: FrameCursor, frameBytes: number, entries: number): FrameCursor {
  const { segment, salt, at, endsAt, sequence, before, seal } = cursor;
  const { hardState, compacted, lastIndex, terms } = before;
  return {
    segment,
    salt,
    at: at + frameBytes,
    endsAt,
    sequence: sequence + 1,
    before: { hardState, compacted, lastIndex: lastIndex + entries, terms },
    seal,
  };
}
