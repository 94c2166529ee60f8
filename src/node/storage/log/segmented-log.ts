import type { DiskCapacity } from '../../../core/replica/shared/input.ts';
import { assert, InvariantError, present } from '../../../lib/base/assert.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { Scratch } from '../../../lib/base/scratch.ts';
import { continuedCrc, joinedCrc } from '../../../lib/codec/joined-crc.ts';
import { diskError } from '../../../lib/files/disk-error.ts';
import type { LogContents, LogPurge, PreallocatedFiles } from '../log-storage.ts';
import { copyBytes } from './copy-bytes.ts';
import type { FileSystem } from './file-system.ts';
import type { FrameCursor } from './frame-cursor.ts';
import { FRAME_HEADER_BYTES, frameBytesFor, sealFrame, SECTOR_BYTES } from './frame.ts';
import { describeRecord, visitRecords, type RecordVisitor } from './log-records.ts';
import { lastFrameBytes, type RecoveredLog, recoverLog } from './log-recovery.ts';
import { EMPTY_SUMMARY } from './log-summary.ts';
import { LogTail } from './log-tail.ts';
import { PreallocatedSegments } from './preallocated-segments.ts';
import { SealFile } from './seal.ts';
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES } from './segment-header.ts';
import type { Segment } from './segment.ts';
import { framesEnd, headerOffsets, repairHeader, segmentName, segmentPaths } from './segment.ts';

export interface SegmentedLogOptions {
  readonly directory: string;
  readonly fileSystem: FileSystem;
  /** Length of a segment in bytes, a multiple of 512. A longer frame gets a segment of its own. */
  readonly segmentBytes: number;
  /** Maximum number of obsolete segments retained for reuse. */
  readonly usedSegmentsMax: number;
  /**
   * Generates each segment's salt: a new integer below `SALT_LIMIT`. Clients must not be able to guess the salt, or an
   * entry's data could be mistaken for a frame.
   */
  readonly generateSalt: () => number;
  /** Whether a log is created if the directory has none. If not, a missing log throws AMNESIA. */
  readonly create: boolean;
}

export interface AppendOptions {
  /** Whether one of these writes, or a write queued behind them, compacts the log. */
  readonly willShorten?: boolean;
}

/** Maximum size of the reusable frame buffer. Longer frames get a separate allocation. */
const SCRATCH_BYTES_MAX = 16 * 1024 * 1024;
const SCRATCH_BYTES_MIN = 64 * 1024;
/** A log with at most this many segments gains little from compaction, so it may use the space reserved for the state. */
const SHORT_SEGMENTS = 2;
/** Fraction of the last segment that is reserved for delete commands when the disk has no space for another segment. */
const LAST_SHARE = 1 / 16;

/**
 * The write-ahead log on disk. This comment is also the overview of this directory.
 *
 * Once `append` has returned `written`, its records survive a crash or a power failure. A crash during `append` leaves
 * all of its records or none.
 *
 * The log is a sequence of files, the segments. A segment starts with a header (segment-header.ts), and ends with a
 * copy of that header. The header contains a summary of the log before the segment (log-summary.ts). So older segments
 * can be removed once their entries are in the state (log compaction).
 *
 * ```text
 * log-00000007.segment   | header | frame 41 | frame 42 | unused | header |
 * log-00000008.segment   | header | frame 43 | unused            | header |   the next frame goes to `#end`
 * seal                   frame 43 of segment 8 is durable
 * ```
 *
 * Frames (frame.ts) fill the space between the two headers. One frame is one write and one fdatasync. It contains the
 * records (log-records.ts) of all writes that were pending when the previous frame finished (group commit). Frames are
 * numbered consecutively across all segments, which reveals a missing or stale frame.
 *
 * Each frame also contains a summary of the log before that frame, with term and vote. The summary after the last frame
 * is in a separate file, the seal (seal.ts). So corruption in a single location cannot lose the term and the vote.
 *
 * log-recovery.ts distinguishes a torn write from corruption. log-reader.ts resumes reading after corruption.
 * log-tail.ts decides which record may follow which.
 *
 * Everything here is synchronous and blocks, so `LogStore` runs it on a dedicated thread. After an error, nothing more
 * is written: it is unknown how much of a failed write reached the disk, and a second fdatasync could wrongly report
 * success (Rebello et al., ATC '20).
 */
export class SegmentedLog {
  readonly #options: SegmentedLogOptions;
  readonly #preallocated: PreallocatedSegments;
  readonly #seal: SealFile;
  /** Buffer in which frames are built. */
  readonly #scratch: Scratch;
  /** Oldest first. Only the last segment receives frames, and it is never retired. */
  #segments: Segment[] = [];
  /** Number of the newest segment. */
  #lastSegment = 0;
  #tail: LogTail = new LogTail(EMPTY_SUMMARY);
  /** Sequence number of the next frame. */
  #nextFrame = 1;
  /** Offset of the next frame in the last segment. */
  #end = 0;
  /** Whether a new segment has been started since the log was opened. */
  #hasRolled = false;
  /** The purge in progress. `first` is the number of the first segment that it keeps, once that is started. */
  #purge: { readonly index: Index; first: number | undefined } | undefined;
  #failure: StoreError | undefined;
  readonly #visitor: RecordVisitor = {
    onEntry: (index, term) => {
      const problem = this.#tail.entryProblem(index, term);
      if (problem !== undefined) {
        throw new InvariantError(`the log can take entry ${index} of term ${term}: ${problem}`);
      }
      this.#tail.append(index, term);
    },
    onOther: (record) => {
      const problem = this.#tail.problem(record);
      if (problem !== undefined) {
        throw new InvariantError(`the log can take ${describeRecord(record)}: ${problem}`);
      }
      this.#tail.apply(record);
    },
  };

  constructor(options: SegmentedLogOptions) {
    assert(options.segmentBytes % SECTOR_BYTES === 0, 'a segment is made of sectors');
    assert(options.segmentBytes > 2 * SEGMENT_HEADER_BYTES, 'a segment has room for a frame');
    this.#options = options;
    const { fileSystem, directory, segmentBytes: bytes, usedSegmentsMax: usedMax } = options;
    this.#scratch = new Scratch(Math.min(SCRATCH_BYTES_MIN, bytes), SCRATCH_BYTES_MAX);
    this.#preallocated = new PreallocatedSegments({ fileSystem, directory, bytes, usedMax });
    this.#seal = new SealFile(fileSystem, directory);
  }

  /**
   * Opens or creates the log. A torn write at its end is truncated. Everything returned is on stable storage. Corrupt
   * entries are reported, and stay as they are until a write repairs them.
   */
  open(): LogContents {
    const { directory, fileSystem, create } = this.#options;
    return this.#guarded('opening the log', () => {
      fileSystem.makeDirectory(directory);
      // Recovery comes first and only reads, so a log that is refused stays unchanged.
      const recovered = recoverLog(fileSystem, directory);
      if (recovered === undefined && !create) {
        throw new StoreError('AMNESIA', `${directory}: the log that was here is gone`);
      }
      this.#preallocated.open();
      this.#seal.open();
      if (recovered === undefined) this.#begin();
      else this.#resume(recovered);
      // The seal claims that the last frame is durable, which is certain only after `#resume` has synced it.
      this.#writeSeal();
      const { hardState, compacted: base } = this.#tail;
      return recovered?.contents ?? { hardState, base, entries: [] };
    });
  }

  /**
   * Makes the records of several writes (see `encodeRecords`) durable as one atomic frame. Returns `full` if the disk
   * has no space for them. Nothing is written in that case, and the caller may retry.
   *
   * @param checksums - checksums of the bodies, where known
   * @throws StoreError DISK_FULL, DISK_FAILED; every later call throws it again
   */
  append(
    bodies: readonly Uint8Array[],
    checksums: readonly (number | undefined)[] = [],
    options: AppendOptions = {},
  ): 'written' | 'full' {
    const bodyBytes = bodies.reduce((sum, body) => sum + body.length, 0);
    if (bodyBytes === 0) return 'written';
    return this.#guarded('writing the log', () => {
      const frameBytes = frameBytesFor(bodyBytes);
      const hasSpace = this.#end + frameBytes <= framesEnd(this.#active) || this.#roll(frameBytes, options);
      if (!hasSpace) return 'full';
      // The frame is built only now: it contains its segment's salt and its offset, and building it advances the tail,
      // which must not happen for a write that returns `full`.
      const frame = this.#frame(bodies, checksums, frameBytes);
      const { file } = this.#active;
      file.write(frame, this.#end);
      file.sync();
      this.#end += frameBytes;
      this.#nextFrame += 1;
      return 'written';
    });
  }

  /**
   * See `LogStorage.purge`. Starts a segment in a new file, since a reused file still holds its old frames. The earlier
   * segments are then retired as usual, once their entries are compacted, but none is retained for reuse.
   */
  purge(index: Index): LogPurge {
    const { directory, fileSystem } = this.#options;
    return this.#guarded('purging the log', () => {
      if (this.#purge?.index !== index) this.#purge = { index, first: undefined };
      this.#preallocated.removeUsed();
      if (this.#purge.first === undefined) {
        // The new segment starts only when the log has reached `index`, so that no entry up to `index` is written to it.
        // Its file is filled one step per call, so that writes can proceed in between.
        const mustWait = this.#tail.lastIndex < index || this.#preallocated.step();
        if (mustWait || !this.#roll(0, { willShorten: true })) return { isDone: false, compactTo: 0 };
        this.#purge.first = this.#lastSegment;
      }
      const { first } = this.#purge;
      while (this.#retire());
      // A segment's last index is in the next segment's header. The caller must compact that far, and call again.
      const ends = this.#segments
        .slice(1)
        .flatMap(({ header }) => (header.sequence <= first ? [header.before.lastIndex] : []));
      if (ends.length > 0) return { isDone: false, compactTo: Math.max(...ends) };
      // Recovery skips a segment whose headers are both corrupt, so nothing else removes it.
      for (const { path, sequence } of segmentPaths(fileSystem, directory))
        if (sequence < first) fileSystem.remove(path);
      fileSystem.syncDirectory(directory);
      this.#purge = undefined;
      return { isDone: true, compactTo: 0 };
    });
  }

  /** Write position of the next frame. With it, another thread can write frames while this thread is idle. */
  get position(): FrameCursor {
    const { header } = this.#active;
    return {
      segment: this.#lastSegment,
      salt: header.salt,
      at: this.#end,
      endsAt: framesEnd(this.#active),
      sequence: this.#nextFrame,
      before: this.#tail.summary,
      seal: this.#seal.next,
    };
  }

  /** Moves the write position past frames that another thread wrote. Those frames contain only entries of the last term. */
  adopt({ at, sequence, before, seal }: FrameCursor): void {
    this.#guarded('following the log', () => {
      assert(at > this.#end && at <= framesEnd(this.#active), 'frames follow each other');
      this.#tail.extend(before.lastIndex);
      this.#end = at;
      this.#nextFrame = sequence;
      this.#seal.next = seal;
    });
  }

  /**
   * Writes the seal, which records that all frames are on stable storage, so that later corruption of the last frame is
   * not mistaken for a torn write. Only needed when no write is pending, since a following frame is the same proof.
   */
  seal(): void {
    this.#guarded('sealing the log', () => this.#writeSeal());
  }

  /** Whether the next segment may not be ready in time unless `maintain` is called soon. */
  get isBehind(): boolean {
    return !this.#preallocated.isReady && this.#preallocated.filledBytes < 2 * this.#end;
  }

  /** Free disk space: `ample` if another segment fits. Otherwise `low`, or `full` once the last segment is nearly filled. */
  get diskLevel(): DiskCapacity {
    if (!this.#preallocated.isPostponed) return 'ample';
    return framesEnd(this.#active) - this.#end < LAST_SHARE * this.#options.segmentBytes ? 'full' : 'low';
  }

  /** Sets which preallocated segments to retain. */
  setPreallocation(spares: PreallocatedFiles): void {
    this.#guarded('freeing space of the log', () => this.#preallocated.setPreallocation(spares));
  }

  /** Lets `maintain` retry preallocating the next segment. */
  tryAgain(): void {
    this.#preallocated.tryAgain();
  }

  /**
   * Runs one short step of background maintenance: retires one obsolete segment, or continues to preallocate the next.
   * Returns whether there was anything to do.
   */
  maintain(): boolean {
    return this.#guarded('preparing the log', () => this.#retire() || this.#preallocated.step());
  }

  close(): void {
    if (this.#failure === undefined && this.#segments.length > 0) {
      this.#guarded('closing the log', () => {
        // Retire all obsolete segments now, or the next start would read them again.
        while (this.#retire());
        this.#seal.sync();
      });
    }
    this.#seal.close();
    for (const segment of this.#segments) segment.file.close();
    this.#segments = [];
    this.#preallocated.close();
    this.#failure ??= new StoreError('CLOSED', 'the log is closed');
  }

  get #active(): Segment {
    return present(this.#segments.at(-1), 'an open log has a segment');
  }

  #resume(recovered: RecoveredLog): void {
    this.#segments = [...recovered.segments];
    this.#lastSegment = recovered.lastSegment;
    this.#tail = recovered.tail;
    this.#nextFrame = recovered.nextFrame;
    for (const segment of this.#segments) repairHeader(segment);
    if (recovered.end === undefined) {
      this.#begin();
      return;
    }
    this.#end = recovered.end;
    const { file } = this.#active;
    // Rewrite the last frame, because it may be readable from the page cache without being on the disk: its fdatasync
    // may not have started, or may have failed and left the pages marked clean.
    const frame = lastFrameBytes(recovered);
    if (frame !== undefined && recovered.lastFrameAt !== undefined) file.write(frame, recovered.lastFrameAt);
    // Erase the header of any torn frame, so that a later write to the same offset can never complete that frame.
    if (recovered.end < framesEnd(this.#active)) file.write(new Uint8Array(SECTOR_BYTES), recovered.end);
    file.sync();
    this.#options.fileSystem.syncDirectory(this.#options.directory);
  }

  #writeSeal(): void {
    this.#seal.write({ frame: this.#nextFrame - 1, segment: this.#lastSegment, summary: this.#tail.summary });
  }

  /** Builds a frame from these bodies, and applies their records to the `LogTail`. */
  #frame(
    bodies: readonly Uint8Array[],
    checksums: readonly (number | undefined)[],
    frameBytes: number,
  ): Uint8Array {
    // The frame summarizes the log before its own records, so the summary is taken before they are applied.
    const before = this.#tail.summary;
    const frame = frameInPlace(bodies, frameBytes) ?? this.#scratch.take(frameBytes);
    let at = FRAME_HEADER_BYTES;
    let bodyCrc = 0;
    for (const [index, body] of bodies.entries()) {
      // A record that may not follow the tail throws here, before anything is written.
      this.#applyToTail(body);
      if (body.buffer !== frame.buffer) copyBytes(body, frame, at);
      const crc = checksums[index];
      bodyCrc = crc === undefined ? continuedCrc(bodyCrc, body) : joinedCrc(bodyCrc, crc, body.length);
      at += body.length;
    }
    // The padding of a reused buffer still holds earlier data.
    frame.fill(0, at);
    sealFrame(frame, {
      salt: this.#active.header.salt,
      sequence: this.#nextFrame,
      at: this.#end,
      before,
      bodyCrc: continuedCrc(bodyCrc, frame.subarray(at)),
    });
    return frame;
  }

  #applyToTail(body: Uint8Array): void {
    visitRecords(body, this.#visitor);
  }

  #begin(): void {
    const hasSpace = this.#roll(0);
    if (!hasSpace)
      throw new StoreError('DISK_FULL', `${this.#options.directory}: there is no disk space for a segment`);
  }

  /**
   * Starts a new segment with space for a frame of this length. Returns false if the disk has no space.
   *
   * Some disk space is reserved for the state, which must be stored before the log can be compacted. The log may use
   * that reserve if a compaction is pending, or if the log is too short for compaction to help. The first new segment
   * after startup may use the reserve too, since a node must write its vote before it can store anything else.
   */
  #roll(frameBytes: number, { willShorten = false }: AppendOptions = {}): boolean {
    const { directory, fileSystem, generateSalt } = this.#options;
    const usesReserve = willShorten || !this.#hasRolled || this.#segments.length <= SHORT_SEGMENTS;
    const blank = this.#preallocated.take(2 * SEGMENT_HEADER_BYTES + frameBytes, { usesReserve });
    if (blank === undefined) return false;
    this.#hasRolled = true;
    const header = {
      sequence: this.#lastSegment + 1,
      salt: generateSalt(),
      firstFrame: this.#nextFrame,
      bytes: blank.bytes,
      before: this.#tail.summary,
    };
    const path = `${directory}/${segmentName(header.sequence)}`;
    // The header must be durable before the file gets its name: a segment without a valid header counts as corrupt.
    for (const position of headerOffsets(blank.bytes))
      blank.file.write(encodeSegmentHeader(header), position);
    blank.file.sync();
    fileSystem.rename(blank.path, path);
    fileSystem.syncDirectory(directory);
    this.#segments.push({ path, header, file: blank.file, bytes: blank.bytes, damagedHeaders: [] });
    this.#lastSegment = header.sequence;
    this.#end = SEGMENT_HEADER_BYTES;
    assert(this.#end + frameBytes <= framesEnd(this.#active), 'a new segment has space for its first frame');
    return true;
  }

  /**
   * Recycles or removes the oldest segment if all its entries are compacted. Returns whether it did. Only one segment
   * goes at a time, so that a power failure cannot leave a gap.
   */
  #retire(): boolean {
    const [eldest, next] = this.#segments;
    if (eldest === undefined || next === undefined) return false;
    if (next.header.before.lastIndex > this.#tail.compacted.index) return false;
    eldest.file.close();
    const isReused = this.#purge === undefined && this.#preallocated.adopt(eldest.path, eldest.bytes);
    if (!isReused) this.#options.fileSystem.remove(eldest.path);
    this.#options.fileSystem.syncDirectory(this.#options.directory);
    this.#segments.shift();
    return true;
  }

  /** Runs an operation unless an earlier one has failed. Any error fails the log permanently. */
  #guarded<T>(doing: string, action: () => T): T {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      return action();
    } catch (error) {
      this.#failure = diskError(error, `${doing} in ${this.#options.directory}`);
      throw error instanceof InvariantError ? error : this.#failure;
    }
  }
}

/**
 * Builds the frame in place around a single body, without copying. Undefined if the body's buffer lacks the space, as
 * shared memory always does.
 */
function frameInPlace([body, ...others]: readonly Uint8Array[], frameBytes: number): Uint8Array | undefined {
  if (body === undefined || others.length > 0 || body.byteOffset !== FRAME_HEADER_BYTES) return undefined;
  if (!(body.buffer instanceof ArrayBuffer)) return undefined;
  return body.buffer.byteLength < frameBytes ? undefined : new Uint8Array(body.buffer, 0, frameBytes);
}
