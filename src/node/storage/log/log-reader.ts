import { present } from '../../../lib/base/assert.ts';
import type { OpenFile } from './file-system.ts';
import { FRAME_HEADER_BYTES, frameBody, type FrameHeader, readFrameHeader, SECTOR_BYTES } from './frame.ts';
import { decodeRecords, describeRecord, type LogRecord } from './log-records.ts';
import { summariesAgree, type LogSummary } from './log-summary.ts';
import { LogTail } from './log-tail.ts';
import { RecoveredEntries } from './recovered-entries.ts';
import type { Seal } from './seal.ts';
import { SEGMENT_HEADER_BYTES } from './segment-header.ts';
import { corrupt, type Corruption, framesEnd, type Segment } from './segment.ts';

/** End of the log, where reading stopped. */
export interface LogEnd {
  /** Offset of the next frame in the last segment; undefined if the frame must go into a new segment. */
  readonly end: number | undefined;
  /** Offset of the last frame in the last segment; undefined if that segment has none. */
  readonly lastFrameAt: number | undefined;
  readonly nextFrame: number;
}

const WINDOW_BYTES = 1024 * 1024;

/**
 * Reads the log's frames in order. After corruption, reading resumes from the `LogSummary` in the next valid frame,
 * segment header or seal (the record of the last durable frame).
 */
export class LogReader {
  readonly recovered: RecoveredEntries;
  readonly corruptions: Corruption[];
  readonly #segments: readonly Segment[];
  readonly #seal: Seal | undefined;
  #tail: LogTail;
  #nextFrame: number;
  /** The first corruption after the last valid frame; undefined if there is none. */
  #gap: Corruption | undefined;
  #end: number = SEGMENT_HEADER_BYTES;
  #lastFrameAt: number | undefined;

  constructor(segments: readonly Segment[], seal: Seal | undefined, corruptions: Corruption[]) {
    const { before, firstFrame } = present(segments[0], 'there is a segment').header;
    this.#segments = segments;
    this.#seal = seal;
    this.corruptions = corruptions;
    this.#tail = new LogTail(before);
    this.#nextFrame = firstFrame;
    this.recovered = new RecoveredEntries(before.compacted.index);
    this.recovered.skipTo(before.lastIndex, () => undefined);
  }

  get tail(): LogTail {
    return this.#tail;
  }

  read(): LogEnd {
    for (const [at, segment] of this.#segments.entries()) {
      this.#enter(segment);
      this.#readSegment(segment, this.#segments[at + 1]);
    }
    return this.#finish();
  }

  /** Starts reading a segment. If no corruption preceded it, checks its header's summary against the log read so far. */
  #enter(segment: Segment): void {
    const { header, path } = segment;
    if (this.#gap === undefined && header.firstFrame === this.#nextFrame) {
      if (!summariesAgree(header.before, this.#tail.summary)) {
        throw corrupt(path, 0, 'the header does not continue the previous segment');
      }
      this.#tail.learn(header.before);
    } else {
      if (header.firstFrame < this.#nextFrame) {
        throw corrupt(path, 0, `it starts with frame ${header.firstFrame} instead of ${this.#nextFrame}`);
      }
      this.#resume(header.before, header.firstFrame);
    }
    this.#end = SEGMENT_HEADER_BYTES;
    this.#lastFrameAt = undefined;
  }

  #readSegment(segment: Segment, next: Segment | undefined): void {
    const window = new FileWindow(segment.file, segment.bytes);
    const endMax = framesEnd(segment);
    let at = SEGMENT_HEADER_BYTES;
    while (at + FRAME_HEADER_BYTES <= endMax) {
      if (this.#gap === undefined && this.#nextFrame === next?.header.firstFrame) return;
      const frame = readFrameHeader(window.read(at, FRAME_HEADER_BYTES), segment.header.salt, at);
      const isWhole = frame !== undefined && at + frame.frameBytes <= endMax;
      if (frame === undefined || !isWhole) {
        this.#noteGap(segment, at, 'no valid frame starts here');
        at += SECTOR_BYTES;
        continue;
      }
      this.#readFrame(segment, at, frame, frameBody(window.read(at, frame.frameBytes), frame));
      at += frame.frameBytes;
    }
    if (this.#nextFrame !== next?.header.firstFrame) this.#noteGap(segment, this.#end, 'frames are missing');
  }

  #readFrame(segment: Segment, at: number, header: FrameHeader, body: Uint8Array | undefined): void {
    if (header.sequence < this.#nextFrame) {
      throw corrupt(segment.path, at, `found frame ${header.sequence} instead of ${this.#nextFrame}`);
    }
    if (this.#gap !== undefined || header.sequence > this.#nextFrame) {
      this.#noteGap(segment, at, `frame ${this.#nextFrame} is missing`);
      this.#resume(header.before, header.sequence);
      this.#end = at;
    }
    if (body === undefined) {
      this.#noteGap(segment, at, `frame ${header.sequence} fails its checksum`);
      return;
    }
    try {
      if (!summariesAgree(header.before, this.#tail.summary)) throw new RangeError('it follows another log');
      this.#tail.learn(header.before);
      for (const record of decodeRecords(body)) this.#take(record);
    } catch (error) {
      if (error instanceof RangeError) throw corrupt(segment.path, at, error.message);
      throw error;
    }
    this.#nextFrame = header.sequence + 1;
    this.#lastFrameAt = at;
    this.#end = at + header.frameBytes;
  }

  #noteGap({ path }: Segment, offset: number, what: string): void {
    this.#gap ??= { path, offset, what };
  }

  /** Resumes after corruption, using a later summary. That summary proves that the corrupt part had been written. */
  #resume(before: LogSummary, nextFrame: number): void {
    const gap = this.#gap;
    this.#gap = undefined;
    this.#nextFrame = nextFrame;
    this.#tail = new LogTail(before, this.#tail);
    const { compacted, lastIndex } = before;
    if (this.recovered.lastIndex < compacted.index || compacted.index < this.recovered.base)
      this.recovered.reset(compacted.index);
    else this.recovered.dropTo(compacted.index);
    this.recovered.skipTo(lastIndex, (index) => this.#tail.termAt(index));
    if (gap !== undefined) this.corruptions.push({ ...gap, first: this.recovered.firstGap });
  }

  /**
   * Finishes reading. Corruption at the end counts as lost entries if the seal (the record of the last durable frame)
   * covers it. Otherwise it is a torn write, and is discarded.
   */
  #finish(): LogEnd {
    const seal = this.#seal;
    if (seal?.frame === this.#nextFrame - 1 && this.#gap === undefined) this.#tail.learn(seal.summary);
    if (seal === undefined || seal.frame < this.#nextFrame) {
      return { end: this.#end, lastFrameAt: this.#lastFrameAt, nextFrame: this.#nextFrame };
    }
    this.#resume(seal.summary, seal.frame + 1);
    return { end: undefined, lastFrameAt: undefined, nextFrame: this.#nextFrame };
  }

  #take(record: LogRecord): void {
    const problem = this.#tail.problem(record);
    if (problem !== undefined) throw new RangeError(`${describeRecord(record)}, but ${problem}`);
    this.#tail.apply(record);
    switch (record.kind) {
      case 'entry':
        // Copy the data: the file window reuses its buffer, and a view would keep the whole frame in memory.
        this.recovered.append({ ...record.entry, data: record.entry.data.slice() });
        return;
      case 'fill':
        this.recovered.put({ ...record.entry, data: record.entry.data.slice() });
        return;
      case 'reset':
        this.recovered.reset(record.position.index);
        return;
      case 'rebase':
        this.recovered.dropTo(record.position.index);
        return;
      case 'truncate':
        this.recovered.truncateFrom(record.from);
        return;
      case 'compact':
        this.recovered.dropTo(record.to);
        return;
      default:
        return;
    }
  }
}

/** Buffered reader: reads a file sequentially in large chunks, holding one chunk at a time. */
class FileWindow {
  readonly #file: OpenFile;
  readonly #buffer: Uint8Array;
  #start = 0;
  #filled = 0;

  constructor(file: OpenFile, fileBytes: number) {
    this.#file = file;
    this.#buffer = new Uint8Array(Math.min(WINDOW_BYTES, fileBytes));
  }

  /** Returns the bytes at `position`; fewer than `length` at the end of the file. They are valid until the next call. */
  read(position: number, length: number): Uint8Array {
    if (length > this.#buffer.length) {
      const bytes = new Uint8Array(length);
      return bytes.subarray(0, this.#file.read(bytes, position));
    }
    const held = position >= this.#start && position + length <= this.#start + this.#filled;
    if (!held) {
      this.#start = position;
      this.#filled = this.#file.read(this.#buffer, position);
    }
    const from = position - this.#start;
    return this.#buffer.subarray(from, Math.min(from + length, this.#filled));
  }
}
