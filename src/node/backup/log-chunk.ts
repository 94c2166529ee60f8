/**
 * A chunk is a run of applied log entries as a node sends it for continuous backup: a header line, the entries, and a
 * CRC-32 of both. A log segment is a file of consecutive chunks. Entries stay the bytes that the leader encoded,
 * except that secrets are overwritten.
 */

import type { Erasure } from '../../core/machine/store/history/mvcc-requests.ts';
import type { Entry, EntryKind } from '../../core/raft/entry.ts';
import { isCount } from '../../core/replica/snapshots/snapshot-chunk.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { Index, Revision } from '../../lib/base/flavor.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { parseJsonOr } from '../../lib/base/parse-json.ts';
import { crc32 } from '../../lib/codec/crc32.ts';

export interface LogChunkHeader {
  readonly clusterId: string;
  readonly clusterNumber: number;
  /** The chunk contains the entries after this index, up to and including `lastIndex`. */
  readonly afterIndex: Index;
  readonly lastIndex: Index;
  /** Identifies the history up to `afterIndex`: see `digestInLog`. */
  readonly commandDigest?: string | undefined;
  /** Revision after the last entry. Absent if the size limit ended the chunk before the node's last applied entry. */
  readonly revision?: Revision;
  /** Steps of these entries that the cluster skipped. The log records that decision later, possibly in another chunk. */
  readonly skipped: readonly (readonly [index: Index, steps: readonly string[]])[];
  /** The cluster's latest erasure, so that a restore to an earlier moment can warn. */
  readonly erasure?: Erasure | undefined;
  /** Whether the sender was the leader, which applies entries first. */
  readonly isLeader: boolean;
}

/** A chunk whose checksum has been verified. */
export interface LogChunk {
  readonly header: LogChunkHeader;
  /** The whole chunk, encoded. */
  readonly bytes: Uint8Array;
  /** Yields the entries, whose data are views of `bytes`. */
  entries(): Generator<Entry, void, undefined>;
}

const MAGIC = 'kvorum-log 1 ';
const KINDS: readonly EntryKind[] = ['noop', 'command', 'configuration'];
/** Before each entry's data: its kind (1 byte), term (8 bytes) and length (4 bytes). */
const ENTRY_HEADER_BYTES = 13;
const CHECKSUM_BYTES = 4;

export function encodeLogChunk(header: LogChunkHeader, entries: readonly Entry[]): Uint8Array {
  let entryBytes = 0;
  for (const { data } of entries) entryBytes += ENTRY_HEADER_BYTES + data.length;
  const line = `${MAGIC}${JSON.stringify({ ...header, entryBytes })}\n`;
  const bytes = Buffer.allocUnsafe(Buffer.byteLength(line) + entryBytes + CHECKSUM_BYTES);
  let at = bytes.write(line);
  for (const { kind, term, data } of entries) {
    bytes[at] = KINDS.indexOf(kind);
    bytes.writeDoubleLE(term, at + 1);
    bytes.writeUInt32LE(data.length, at + 9);
    bytes.set(data, at + ENTRY_HEADER_BYTES);
    at += ENTRY_HEADER_BYTES + data.length;
  }
  bytes.writeUInt32LE(crc32(bytes.subarray(0, at)), at);
  return bytes;
}

/**
 * Yields the chunks of a segment or of a node's response.
 *
 * @throws StoreError BACKUP_CORRUPT, after the intact chunks before the damage
 */
export function* decodeLogChunks(segment: Uint8Array): Generator<LogChunk, void, undefined> {
  let rest = Buffer.from(segment.buffer, segment.byteOffset, segment.length);
  while (rest.length > 0) {
    if (rest.toString('latin1', 0, MAGIC.length) !== MAGIC)
      throw damaged('it is not a log segment, or is from a newer release');
    const start = rest.indexOf('\n') + 1;
    if (start === 0) throw damaged('it is truncated');
    const { entryBytes, ...header } = parseHeader(rest.toString('utf8', MAGIC.length, start));
    const end = start + entryBytes;
    if (end + CHECKSUM_BYTES > rest.length) throw damaged('it is truncated');
    if (crc32(rest.subarray(0, end)) !== rest.readUInt32LE(end))
      throw damaged('a checksum does not match its contents');
    const body = rest.subarray(start, end);
    yield { header, bytes: rest.subarray(0, end + CHECKSUM_BYTES), entries: () => readEntries(header, body) };
    rest = rest.subarray(end + CHECKSUM_BYTES);
  }
}

function parseHeader(text: string): LogChunkHeader & { readonly entryBytes: number } {
  const value = parseJsonOr<unknown>(text, undefined);
  if (value === undefined) throw damaged('a header is not readable');
  const { clusterNumber, afterIndex, lastIndex, entryBytes, skipped } = isObject(value) ? value : {};
  if (![clusterNumber, afterIndex, lastIndex, entryBytes].every(isCount) || !Array.isArray(skipped))
    throw damaged('a header lacks a field');
  return value as ReturnType<typeof parseHeader>;
}

function* readEntries(header: LogChunkHeader, body: Buffer): Generator<Entry, void, undefined> {
  let at = 0;
  for (let index = header.afterIndex + 1; index <= header.lastIndex; index++) {
    const start = at + ENTRY_HEADER_BYTES;
    const kind = start > body.length ? undefined : KINDS[body.readUInt8(at)];
    if (kind === undefined) throw damaged('an entry is not readable');
    const term = body.readDoubleLE(at + 1);
    at = start + body.readUInt32LE(at + 9);
    if (at > body.length) throw damaged('an entry is not readable');
    yield { index, term, kind, data: new Uint8Array(body.buffer, body.byteOffset + start, at - start) };
  }
}

function damaged(what: string): StoreError {
  return new StoreError('BACKUP_CORRUPT', what);
}
