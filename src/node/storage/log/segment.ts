import { StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { FileSystem, OpenFile } from './file-system.ts';
import type { SegmentHeader } from './segment-header.ts';
import { decodeSegmentHeader, encodeSegmentHeader, SEGMENT_HEADER_BYTES } from './segment-header.ts';

/** One open segment file of the write-ahead log. */
export interface Segment {
  readonly path: string;
  readonly header: SegmentHeader;
  readonly file: OpenFile;
  /** Current length of the file. `header.bytes` is the length with which it was created. */
  readonly bytes: number;
  /** Offset of the corrupt copy of the header, if there is one. The other copy is valid. */
  readonly damagedHeaders: readonly number[];
}

const NAME = /^log-(\d{8,})\.segment$/;

/** Returns the file name of a segment. */
export function segmentName(sequence: number): string {
  return `log-${String(sequence).padStart(8, '0')}.segment`;
}

export function isSegmentName(name: string): boolean {
  return NAME.test(name);
}

/** Returns the segments of a directory in ascending order, based on their names alone. */
export function segmentPaths(
  fileSystem: FileSystem,
  directory: string,
): readonly { readonly path: string; readonly sequence: number }[] {
  return fileSystem
    .list(directory)
    .filter(isSegmentName)
    .map((name) => ({ path: `${directory}/${name}`, sequence: Number(NAME.exec(name)?.[1]) }))
    .toSorted((a, b) => a.sequence - b.sequence);
}

/** Returns the offset at which the space for frames ends. The last sector contains the copy of the header. */
export function framesEnd({ bytes, header }: Segment): number {
  return Math.min(bytes, header.bytes - SEGMENT_HEADER_BYTES);
}

/** Returns the offsets of the two copies of the header in a segment of this length. */
export function headerOffsets(bytes: number): readonly [number, number] {
  return [0, bytes - SEGMENT_HEADER_BYTES];
}

/** Corruption in the log: a location whose bytes differ from what was written. */
export interface Corruption {
  readonly path: string;
  readonly offset: number;
  readonly what: string;
  /** First entry that was missing when reading resumed after the corruption. */
  readonly first?: Index | undefined;
}

/** Describes corruption for an error message. */
export function describeCorruption({ path, offset, what }: Corruption): string {
  return `${path}: damaged at byte ${offset}: ${what}`;
}

/** Creates a LOG_CORRUPT error that names the corruption and its location. */
export function corrupt(path: string, offset: number, what: string): StoreError {
  return new StoreError('LOG_CORRUPT', describeCorruption({ path, offset, what }));
}

/**
 * Opens a segment and reads its header. Undefined if both copies of the header are corrupt. A torn header is
 * impossible, since the header was durable before the file got its name.
 *
 * @throws StoreError LOG_CORRUPT if the file contains another segment, DIRECTORY_MISMATCH if another release wrote it
 */
export function openSegment(fileSystem: FileSystem, path: string, sequence: number): Segment | undefined {
  const file = fileSystem.open(path);
  try {
    const bytes = file.size();
    const reads = headerOffsets(bytes).map((offset) => ({ place: offset, read: readHeader(file, offset) }));
    for (const { read } of reads) {
      if (read.kind !== 'newer-version') continue;
      throw new StoreError('DIRECTORY_MISMATCH', `${path}: format ${read.version} is from another release`);
    }
    const headers = reads.flatMap(({ read }) => (read.kind === 'header' ? [read.header] : []));
    // A misdirected write may have overwritten one of the two copies with another segment's header.
    const header = headers.find((each) => each.sequence === sequence);
    if (header === undefined) {
      if (headers[0] !== undefined) throw corrupt(path, 0, `the file holds segment ${headers[0].sequence}`);
      file.close();
      return undefined;
    }
    const damagedHeaders = reads
      .filter(({ read }) => read.kind !== 'header' || read.header.sequence !== sequence)
      .map(({ place: offset }) => offset);
    return { path, header, file, bytes, damagedHeaders };
  } catch (error) {
    file.close();
    throw error;
  }
}

/** Rewrites the corrupt copy of the header. Returns whether that was necessary. A truncated file is left unchanged. */
export function repairHeader({ header, file, bytes, damagedHeaders }: Segment): boolean {
  if (bytes !== header.bytes || damagedHeaders.length === 0) return false;
  for (const position of damagedHeaders) file.write(encodeSegmentHeader(header), position);
  file.sync();
  return true;
}

function readHeader(file: OpenFile, position: number): ReturnType<typeof decodeSegmentHeader> {
  if (position < 0) return { kind: 'damaged' };
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  return decodeSegmentHeader(bytes.subarray(0, file.read(bytes, position)));
}
