import { type FileHandle, open } from 'node:fs/promises';

/** The file is not an etcd database, or is corrupt. */
export class BoltError extends Error {}

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const PAGE_HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const BUCKET_HEADER_BYTES = 16;
const META_BYTES = 64;
const LEAF = 2;
const BRANCH = 1;
const IS_BUCKET = 1;
/** Maximum depth of a B+ tree; a deeper one counts as corrupt. Even a database that fills a disk is shallower. */
const DEPTH_MAX = 32;

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly transaction: bigint;
}

export interface BoltEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

interface Element extends BoltEntry {
  readonly isBucket: boolean;
}

/**
 * Reads a bbolt database, the format of etcd's data files and snapshots. The database is a B+ tree of pages. Its
 * entries are sorted by key, and some of them are named subtrees (buckets).
 */
export class BoltFile implements AsyncDisposable {
  readonly #file: FileHandle;
  readonly #meta: Meta;
  readonly #bytes: number;

  private constructor(file: FileHandle, meta: Meta, bytes: number) {
    this.#file = file;
    this.#meta = meta;
    this.#bytes = bytes;
  }

  /** @throws BoltError */
  static async open(path: string): Promise<BoltFile> {
    const file = await open(path);
    try {
      const { size } = await file.stat();
      const first = readMeta(await read(file, PAGE_HEADER_BYTES, META_BYTES));
      // bbolt writes two meta pages alternately, and a write may be torn, so use the newest valid one.
      // If the first is invalid, the page size is unknown, and 4,096 is assumed.
      const second = readMeta(await read(file, (first?.pageBytes ?? 4_096) + PAGE_HEADER_BYTES, META_BYTES));
      const meta = [first, second].reduce((best, each) =>
        each !== undefined && each.transaction > (best?.transaction ?? -1n) ? each : best,
      );
      if (meta === undefined) throw new BoltError('it is not an etcd database');
      return new BoltFile(file, meta, size);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** Yields the entries of a bucket in key order, or nothing if the bucket does not exist. */
  async *entries(bucket: string): AsyncGenerator<BoltEntry, void, undefined> {
    for await (const { key, value, isBucket } of this.#walk(this.#meta.root, 0)) {
      if (!isBucket || key.toString('latin1') !== bucket) continue;
      const root = number(value, 0);
      // A small bucket is stored inline in its entry, as one page.
      if (root !== 0) yield* this.#walk(root, 0);
      else yield* elementsOf(value.subarray(BUCKET_HEADER_BYTES));
    }
  }

  async *#walk(page: number, depth: number): AsyncGenerator<Element, void, undefined> {
    if (depth > DEPTH_MAX) throw damaged();
    const bytes = await this.#read(page);
    const kind = bytes.readUInt16LE(8);
    if (kind === LEAF) yield* elementsOf(bytes);
    else if (kind === BRANCH) for (const child of childrenOf(bytes)) yield* this.#walk(child, depth + 1);
    else throw damaged();
  }

  /** Reads a page together with its overflow pages. */
  async #read(page: number): Promise<Buffer> {
    const { pageBytes } = this.#meta;
    const header = await read(this.#file, page * pageBytes, PAGE_HEADER_BYTES);
    if (header.length < PAGE_HEADER_BYTES || number(header, 0) !== page) throw damaged();
    const length = (header.readUInt32LE(12) + 1) * pageBytes;
    if (page * pageBytes + length > this.#bytes) throw damaged();
    return read(this.#file, page * pageBytes, length);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close();
  }
}

async function read(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}

function readMeta(bytes: Buffer): Meta | undefined {
  if (bytes.length < META_BYTES || bytes.readUInt32LE(0) !== MAGIC || bytes.readUInt32LE(4) !== VERSION)
    return undefined;
  if (bytes.readBigUInt64LE(56) !== fnv(bytes.subarray(0, 56))) return undefined;
  return {
    pageBytes: bytes.readUInt32LE(8),
    root: number(bytes, 16),
    transaction: bytes.readBigUInt64LE(48),
  };
}

/** Checksum of a meta page: 64-bit FNV-1a. */
function fnv(bytes: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

function* elementsOf(page: Buffer): Generator<Element, void, undefined> {
  for (const at of elementStarts(page)) {
    const flags = page.readUInt32LE(at);
    const position = page.readUInt32LE(at + 4);
    const keyBytes = page.readUInt32LE(at + 8);
    const valueBytes = page.readUInt32LE(at + 12);
    const start = at + position;
    if (start + keyBytes + valueBytes > page.length) throw damaged();
    const key = page.subarray(start, start + keyBytes);
    const value = page.subarray(start + keyBytes, start + keyBytes + valueBytes);
    yield { key, value, isBucket: (flags & IS_BUCKET) !== 0 };
  }
}

function* childrenOf(page: Buffer): Generator<number, void, undefined> {
  for (const at of elementStarts(page)) yield number(page, at + 8);
}

function* elementStarts(page: Buffer): Generator<number, void, undefined> {
  if (page.length < PAGE_HEADER_BYTES) throw damaged();
  const count = page.readUInt16LE(10);
  if (PAGE_HEADER_BYTES + count * ELEMENT_BYTES > page.length) throw damaged();
  for (let at = 0; at < count; at++) yield PAGE_HEADER_BYTES + at * ELEMENT_BYTES;
}

/** Reads a 64-bit page number. `Number` is safe, because page numbers are far below 2 ** 53. */
function number(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}

function damaged(): BoltError {
  return new BoltError('the database is corrupt, or the file is truncated');
}
