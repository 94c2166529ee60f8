import { createHash, type Hash } from 'node:crypto';
import { setImmediate as nextRound } from 'node:timers/promises';
import type { Lineage } from '../../core/machine/features/backup/backup-requests.ts';
import type { Position } from '../../core/raft/entry.ts';
import type { RecordView } from '../../core/records/record-view.ts';
import { sizeOf } from '../../core/records/size-of.ts';
import { RangeReader } from '../../core/replica/snapshots/range-reader.ts';
import { decodeRecords, isCount } from '../../core/replica/snapshots/snapshot-chunk.ts';
import { isBinary } from '../../lib/base/binary-string.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { parseJsonOr } from '../../lib/base/parse-json.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { snapshotPadding } from '../../lib/files/snapshot-padding.ts';
import { recordRedactor } from './redact-secrets.ts';

/** Origin of a backup. */
export interface BackupHeader extends Lineage {
  readonly clusterId: string;
  /** Number that distinguishes clusters with the same id. Absent before cluster version 12. */
  readonly clusterNumber?: number;
  /** Revision of the store that the backup contains. */
  readonly revision: Revision;
  /** The last log entry that the records reflect. */
  readonly position: Position;
  /** Identifies the history up to `position`: see `digestInLog`. */
  readonly commandDigest?: string | undefined;
  /** When the backup was taken, in ms since the Unix epoch. */
  readonly takenMs: number;
  /** Set if the node had values on disk, so that the records may not fit into memory. */
  readonly valuesOnDisk?: boolean;
}

/** The state to back up. `view` is a snapshot, which later changes do not affect. */
export interface BackupState {
  readonly header: BackupHeader;
  readonly view: RecordView;
}

/** A record of a backup, with its value in msgpack. */
export interface BackupRecord {
  readonly key: string;
  readonly encoded: Uint8Array;
  /** Stored size of the value, as computed by `sizeOf`. */
  readonly bytes: number;
}

/** A backup that is being read. */
export interface Backup {
  readonly header: BackupHeader;
  /**
   * Yields all records in key order. Each part is verified by its hash, but the backup is complete only if the
   * generator finishes without an error.
   *
   * @throws StoreError BACKUP_CORRUPT
   */
  records(): AsyncGenerator<readonly BackupRecord[], void, undefined>;
}

const MAGIC = 'kvorum-backup 1 ';

/** Whether a file that starts with these bytes looks like a backup. */
export function isBackup(start: Uint8Array): boolean {
  return Buffer.from(start.subarray(0, MAGIC.length)).equals(Buffer.from(MAGIC));
}

const HEADER_BYTES_MAX = 65_536;
/** Magic bytes of a gzip file. */
const GZIP: Buffer = Buffer.from([0x1f, 0x8b]);
const LENGTH_BYTES = 4;
const HASH_BYTES = 32;
/** Target size in bytes of one part of a backup: a batch of records. A larger record gets a part of its own. */
const PART_BYTES = 128 * 1024;
/** Maximum size of a backup part. A greater length prefix is treated as corruption. */
const PART_BYTES_MAX = 1024 * 1024 * 1024;

/**
 * Encodes a backup: a header line, then length-prefixed parts, then a length of 0. Each of these is followed by the SHA-256
 * hash of all preceding contents. Holds one part in memory at a time, and yields to the event loop between parts.
 * The secrets that a restore discards are removed.
 *
 * @param begin - called when the first bytes are requested
 */
export async function* encodeBackup(begin: () => BackupState): AsyncGenerator<Uint8Array, void, undefined> {
  const { header, view } = begin();
  const hash = createHash('sha256');
  const withHash = (...chunks: readonly Uint8Array[]): readonly Uint8Array[] => {
    for (const chunk of chunks) hash.update(chunk);
    return [...chunks, hash.copy().digest()];
  };
  try {
    yield* withHash(Buffer.from(`${MAGIC}${JSON.stringify(header)}\n`));
    const codec = msgpackCodec;
    let wake: (() => void) | undefined;
    const onPrefetched = (): void => wake?.();
    const reader = new RangeReader({
      view,
      codec,
      digest: () => NO_DIGEST,
      chunkBytes: PART_BYTES,
      rewrite: recordRedactor(view),
      onPrefetched,
    });
    while (!reader.atEnd) {
      while (!reader.isReady()) await new Promise<void>((resolve) => (wake = resolve));
      const { data } = reader.next();
      yield* withHash(lengthOf(data), data);
      await nextRound();
    }
    yield* withHash(lengthOf(NO_DIGEST));
  } finally {
    view.close();
  }
}

/** Empty stand-in for the digest of a snapshot range. A backup does not need those digests. */
const NO_DIGEST = new Uint8Array();

function lengthOf(part: Uint8Array): Uint8Array {
  const bytes = Buffer.alloc(LENGTH_BYTES);
  bytes.writeUInt32LE(part.length);
  return bytes;
}

/**
 * Starts reading a backup. Holds one part in memory at a time.
 *
 * @throws StoreError BACKUP_CORRUPT
 */
export async function readBackup(bytes: AsyncIterable<Uint8Array>): Promise<Backup> {
  const source = new ByteSource(bytes);
  if (GZIP.equals(await source.peek(GZIP.length))) throw damaged('it is compressed; unpack it with gunzip');
  const line = await source.line(HEADER_BYTES_MAX);
  if (!line.startsWith(MAGIC)) throw damaged('it is not a backup, or is from a newer release');
  await source.checkHash();
  return { header: parseHeader(line.slice(MAGIC.length)), records: () => readRecords(source) };
}

function parseHeader(text: string): BackupHeader {
  const value = parseJsonOr<unknown>(text, undefined);
  if (value === undefined) throw damaged('its header is not readable');
  if (!isHeader(value)) throw damaged('its header lacks a field');
  return value;
}

function isHeader(value: unknown): value is BackupHeader {
  if (!isObject(value)) return false;
  const { clusterId, revision, position, takenMs } = value;
  if (!isObject(position)) return false;
  const { index, term } = position;
  const { ancestors = [], former = [] } = value;
  const hasLineage =
    Array.isArray(former) &&
    former.every(isObject) &&
    Array.isArray(ancestors) &&
    ancestors.every((each) => isObject(each) && isObject(each['fork']) && isObject(each['resumed']));
  return typeof clusterId === 'string' && [revision, takenMs, index, term].every(isCount) && hasLineage;
}

async function* readRecords(source: ByteSource): AsyncGenerator<readonly BackupRecord[], void, undefined> {
  let after = '';
  for (;;) {
    const length = (await source.take(LENGTH_BYTES)).readUInt32LE();
    if (length > PART_BYTES_MAX) throw damaged('a part has an invalid length');
    const data = await source.take(length);
    await source.checkHash();
    if (length === 0) break;
    const part = decodeRecords(msgpackCodec, { after, upTo: undefined }, data);
    if (part === undefined || !part.every(([key]) => isBinary(key)))
      throw damaged('a part does not contain records');
    after = part.at(-1)?.[0] ?? after;
    yield part.map(([key, encoded]) => ({ key, encoded, bytes: sizeOfValue(encoded) }));
  }
  if (!(await source.isAtEnd())) throw damaged('it has trailing data');
}

function sizeOfValue(encoded: Uint8Array): number {
  try {
    return sizeOf(msgpackCodec.view(encoded));
  } catch {
    throw damaged('a record has no readable value');
  }
}

function damaged(what: string): StoreError {
  return new StoreError('BACKUP_CORRUPT', `the backup cannot be used: ${what}`);
}

/** Reads chunks of given lengths from a backup's byte stream, and hashes all bytes except the hashes stored in it. */
class ByteSource {
  readonly #hash: Hash = createHash('sha256');
  /** Hash and number of all consumed bytes. */
  readonly #fileHash: Hash = createHash('sha256');
  #consumed = 0;
  readonly #bytes: AsyncIterator<Uint8Array>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(bytes: AsyncIterable<Uint8Array>) {
    this.#bytes = bytes[Symbol.asyncIterator]();
  }

  async take(length: number): Promise<Buffer> {
    const taken = await this.#cut(length);
    this.#hash.update(taken);
    return taken;
  }

  /** Returns the next bytes without consuming them; fewer at the end of the stream. */
  async peek(length: number): Promise<Buffer> {
    while (this.#rest.length < length) {
      const chunk = await this.#next();
      if (chunk === undefined) break;
      this.#rest = Buffer.concat([this.#rest, chunk]);
    }
    return this.#rest.subarray(0, length);
  }

  /** Consumes a line, and returns it without its line ending. */
  async line(bytesMax: number): Promise<string> {
    for (;;) {
      const end = this.#rest.indexOf('\n');
      if (end >= 0) return (await this.take(end + 1)).toString('utf8', 0, end);
      const chunk = this.#rest.length > bytesMax ? undefined : await this.#next();
      if (chunk === undefined) throw damaged('it is not a backup, or is truncated');
      this.#rest = Buffer.concat([this.#rest, chunk]);
    }
  }

  /** Consumes a hash, and compares it with the hash of everything consumed before. */
  async checkHash(): Promise<void> {
    const expected = this.#hash.copy().digest();
    if (!expected.equals(await this.#cut(HASH_BYTES))) throw damaged('a hash does not match its contents');
  }

  /** Whether nothing follows, or only the padding and the hash that end a file from `etcdctl snapshot save`. */
  async isAtEnd(): Promise<boolean> {
    const padding = snapshotPadding(this.#consumed);
    const trailer = Buffer.concat([padding, this.#fileHash.update(padding).digest()]);
    const rest = await this.peek(trailer.length + 1);
    return rest.length === 0 || rest.equals(trailer);
  }

  async #cut(length: number): Promise<Buffer> {
    const chunks = [this.#rest];
    let held = this.#rest.length;
    while (held < length) {
      const chunk = await this.#next();
      if (chunk === undefined) throw damaged('it is truncated');
      chunks.push(chunk);
      held += chunk.length;
    }
    const bytes = chunks.length === 1 ? this.#rest : Buffer.concat(chunks);
    this.#rest = bytes.subarray(length);
    this.#fileHash.update(bytes.subarray(0, length));
    this.#consumed += length;
    return bytes.subarray(0, length);
  }

  async #next(): Promise<Buffer | undefined> {
    const { done, value } = await this.#bytes.next();
    return done === true ? undefined : Buffer.from(value.buffer, value.byteOffset, value.length);
  }
}
