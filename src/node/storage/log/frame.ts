import { assert } from '../../../lib/base/assert.ts';
import { crc32 } from '../../../lib/codec/crc32.ts';
import { type LogSummary, readSummary, SUMMARY_BYTES, writeSummary } from './log-summary.ts';
import { getUint64, setUint64 } from './uint64.ts';

/**
 * Frames start and end at multiples of this length, so a write never touches a sector that is already on stable
 * storage. A search for frames needs to check only these offsets.
 */
export const SECTOR_BYTES = 512;
const SUMMARY_AT = 32;
/** Offset of the checksum with which the frame header ends. */
const HEADER_CRC_AT: number = SUMMARY_AT + SUMMARY_BYTES;
export const FRAME_HEADER_BYTES: number = HEADER_CRC_AT + 4;
const MAGIC = 0x6d_72_46_6b;

/** Header of a frame. A frame is the unit that one write appends atomically to a log segment. */
export interface FrameHeader {
  /** Salt of the segment. Stale bytes from an earlier use of the file have a different salt. */
  readonly salt: number;
  /** Sequence number of the frame: 1, 2, 3, … across all segments. */
  readonly sequence: number;
  /**
   * Offset of the frame in its segment, stored to detect misdirected writes. 0 means that the frame was stored without
   * its offset; no real frame starts at 0.
   */
  readonly at: number;
  /** Length of the frame with header and padding, a multiple of `SECTOR_BYTES`. */
  readonly frameBytes: number;
  /** Summary of the log before the frame. */
  readonly before: LogSummary;
  readonly bodyCrc: number;
}

/** Returns the length in bytes of a frame whose body has this length. */
export function frameBytesFor(bodyBytes: number): number {
  return Math.ceil((FRAME_HEADER_BYTES + bodyBytes) / SECTOR_BYTES) * SECTOR_BYTES;
}

/** Writes a frame's header. The body must already be in `frame`, zero-padded to the end. Checksums cover every byte. */
export function sealFrame(frame: Uint8Array, header: Omit<FrameHeader, 'frameBytes'>): void {
  assert(frame.length % SECTOR_BYTES === 0, 'a frame fills its sectors');
  const view = new DataView(frame.buffer, frame.byteOffset, FRAME_HEADER_BYTES);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, frame.length, true);
  setUint64(view, 8, header.salt);
  setUint64(view, 16, header.sequence);
  view.setUint32(24, header.bodyCrc, true);
  view.setUint32(28, header.at / SECTOR_BYTES, true);
  writeSummary(view, SUMMARY_AT, header.before);
  view.setUint32(HEADER_CRC_AT, crc32(frame.subarray(0, HEADER_CRC_AT)), true);
}

/** Reads the frame header at offset `at`. Undefined if it is invalid, or belongs to another segment or offset. */
export function readFrameHeader(bytes: Uint8Array, salt: number, at: number): FrameHeader | undefined {
  if (bytes.length < FRAME_HEADER_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, FRAME_HEADER_BYTES);
  if (view.getUint32(0, true) !== MAGIC) return undefined;
  if (view.getUint32(HEADER_CRC_AT, true) !== crc32(bytes.subarray(0, HEADER_CRC_AT))) return undefined;
  const header: FrameHeader = {
    salt: getUint64(view, 8),
    sequence: getUint64(view, 16),
    at: view.getUint32(28, true) * SECTOR_BYTES,
    frameBytes: view.getUint32(4, true),
    before: readSummary(view, SUMMARY_AT),
    bodyCrc: view.getUint32(24, true),
  };
  return header.salt === salt && (header.at === at || header.at === 0) ? header : undefined;
}

/** Returns the body of a complete frame, with its padding; undefined if its checksum does not match. */
export function frameBody(frame: Uint8Array, header: FrameHeader): Uint8Array | undefined {
  if (frame.length !== header.frameBytes) return undefined;
  const body = frame.subarray(FRAME_HEADER_BYTES);
  return crc32(body) === header.bodyCrc ? body : undefined;
}
