import { assert, present } from '../../lib/base/assert.ts';
import { powerOfTwo } from '../../lib/base/buffer-pool.ts';
import { IntList } from '../../lib/base/int-list.ts';
import { RecordMemory } from './record-memory.ts';

/** Address of an arena chunk: the number of its slot among those of all pages. It has 31 bits. */
export type Handle = number;

export const NOWHERE: Handle = -1;

/** Maximum size of a packed (encoded) value that is stored in the arena. Larger values are not worth an arena slot. */
export const PACKED_BYTES_MAX: number = 16 * 1024 - 2;

/** Maximum number of records: half of the handles. The others are for free slots, old values and the store's reserve. */
export const RECORDS_MAX: number = 2 ** 30;
/** Maximum size of all records. The handles of large slots cover 8 TiB, and a character may take three bytes. */
export const ADDRESSABLE_BYTES: number = 2 ** 40;

/** Slot sizes up to `SMALL_BYTES` are multiples of this step. */
const STEP_BYTES = 8;
/** Largest of the small slot sizes. */
const SMALL_BYTES = 1024;
/** Slot sizes up to `MEDIUM_BYTES` are multiples of this step, and larger ones of the next. Neither adds more than 1/8. */
const MEDIUM_STEP_BYTES = 128;
const MEDIUM_BYTES = 4096;
const LARGE_STEP_BYTES = 512;
/** Length of the first page for a slot size. Each further page doubles the capacity for that size, up to `DOUBLING_BYTES`. */
const FIRST_PAGE_BYTES = 4 * 1024;
const DOUBLING_BYTES = 128 * 1024;
/** Handles are assigned to pages in segments of `2 ** SEGMENT_BITS`. */
const SEGMENT_BITS = 10;
const SEGMENTS_MAX: number = 2 ** (31 - SEGMENT_BITS);
/** Page growth: once a slot size's capacity exceeds `DOUBLING_BYTES`, each new page adds 1/16 to 1/8 of that capacity. */
const GROWTH_DIVISOR = 16;
const PAGE_BYTES_MAX = 4 * 1024 * 1024;
/** Bytes left free for malloc's header, so that the allocation fills whole huge pages. */
const MALLOC_HEADER_BYTES = 64;
/** Each chunk is prefixed with its length. Lengths up to this take one byte. */
const SHORT_MAX = 0x7f;
/** Lengths up to this are written in two bytes, of which the first has its highest bit set. */
const MEDIUM_MAX = 0x3fff;
/** Marker byte that starts a four-byte length prefix, used for lengths above `MEDIUM_MAX`. */
const LONG = 0xc0;
const LENGTH_MAX = 0xff_ffff;

/** Prefetch reads write their result here, because the compiler may optimize away a read whose result is unused. */
export const PREFETCH_SINK: Uint8Array = new Uint8Array(1);

/** All pages with slots of one size, except the draining ones. */
interface SizeClass {
  readonly slotBytes: number;
  /** The pages that have a free slot. The last one is filled first. */
  readonly open: ArenaPage[];
  /** Number of slots in the pages. */
  slots: number;
  chunks: number;
}

interface ArenaPage {
  readonly size: SizeClass;
  /** Handle of the first slot. */
  readonly first: Handle;
  readonly slotBytes: number;
  readonly slots: number;
  readonly bytes: Uint8Array;
  /** Number of chunks currently in the page. */
  chunks: number;
  /** Number of slots that have ever been used. */
  used: number;
  /** Slots whose chunk was released. The last one is reused first. */
  readonly free: IntList;
  /** Whether the page gets no new chunks, so that it can be freed. */
  isDraining: boolean;
}

/**
 * Slab allocator for many small byte sequences (chunks), which the garbage collector need not scan. It consists of
 * pages of equal slots, with separate pages for each slot size. Empty pages are freed, and `RecordCompactor`
 * empties sparse ones.
 *
 * Pages grow large, so there are only a few. Their metadata therefore stays in the CPU cache, and only reading the
 * chunk itself can cause a cache miss.
 */
export class RecordArena {
  /** Page of each segment. */
  readonly #pages: (ArenaPage | undefined)[] = [];
  /** Free list of segment numbers: maps a page's length in segments to the first segments of freed pages of that length. */
  readonly #freeSegments = new Map<number, number[]>();
  readonly #sizes = new Map<number, SizeClass>();
  readonly #memory: RecordMemory;
  #bytes = 0;
  /** Total length of the slots that hold a chunk. */
  usedBytes = 0;
  /** Start offset of the chunk that `seek` was last called for. */
  from = 0;
  /** End offset of the chunk that `seek` was last called for. */
  to = 0;

  constructor(memory: RecordMemory = new RecordMemory()) {
    this.#memory = memory;
  }

  /** Total length of all pages. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Allocates a slot for a chunk of `length` bytes. The slot may contain old data. */
  take(length: number): Handle {
    const lengthBytes = lengthBytesOf(length);
    const size = this.#sizeFor(lengthBytes + length);
    const page = size.open.at(-1) ?? this.#addPage(size);
    const handle = page.free.length > 0 ? page.free.pop() : page.first + page.used++;
    if (++page.chunks === page.slots) size.open.pop();
    size.chunks++;
    this.usedBytes += size.slotBytes;
    writeLength(page.bytes, (handle - page.first) * size.slotBytes, length, lengthBytes);
    return handle;
  }

  /**
   * Returns the chunk's page, and sets `this.from` and `this.to` to the chunk's offsets in that page, which is faster
   * than returning an object.
   */
  seek(handle: Handle): Uint8Array {
    const { bytes, first, slotBytes } = this.#pageOf(handle);
    const at = (handle - first) * slotBytes;
    const length = bytes[at] ?? 0;
    if (length <= SHORT_MAX) {
      this.from = at + 1;
      this.to = at + 1 + length;
    } else if (length < LONG) {
      this.from = at + 2;
      this.to = at + 2 + (((length & 0x3f) << 8) | (bytes[at + 1] ?? 0));
    } else {
      this.from = at + 4;
      this.to = at + 4 + (((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0));
    }
    return bytes;
  }

  /** Returns the chunk's slot size, which approximates its length without reading it. */
  slotBytesOf(handle: Handle): number {
    return this.#pageOf(handle).slotBytes;
  }

  /** Prefetches the chunk into the CPU cache, for callers that will need it soon. */
  touch(handle: Handle): void {
    const { bytes, first, slotBytes } = this.#pageOf(handle);
    PREFETCH_SINK[0] = bytes[(handle - first) * slotBytes] ?? 0;
  }

  release(handle: Handle): void {
    const page = this.#pageOf(handle);
    page.chunks--;
    this.usedBytes -= page.slotBytes;
    assert(page.chunks >= 0, 'a piece is released once');
    if (!page.isDraining) {
      page.size.chunks--;
      page.free.push(handle);
      if (page.chunks === page.slots - 1) page.size.open.push(page);
    }
    if (page.chunks === 0 && (page.isDraining || !shouldRetain(page))) this.#drop(page);
  }

  /** Approximate size of the free slots that `drainSparsePages` would give up. */
  get spareBytes(): number {
    let bytes = 0;
    for (const size of this.#sizes.values()) bytes += Math.max(0, spareBytesOf(size));
    return bytes;
  }

  /**
   * Selects the sparsest pages, whose chunks the caller must then `copy` and release. Returns whether any of them has
   * chunks.
   */
  drainSparsePages(): boolean {
    let hasChunks = false;
    for (const size of this.#sizes.values()) {
      let spareBytes = spareBytesOf(size);
      for (const page of size.open.toSorted((a, b) => a.chunks / a.slots - b.chunks / b.slots)) {
        if (spareBytes <= 0) break;
        spareBytes -= page.slots * page.slotBytes;
        hasChunks ||= page.chunks > 0;
        if (page.chunks === 0) this.#drop(page);
        else beginDraining(page);
      }
    }
    return hasChunks;
  }

  isDraining(handle: Handle): boolean {
    return this.#pageOf(handle).isDraining;
  }

  /** Copies a chunk to a new slot. */
  copy(handle: Handle): Handle {
    const bytes = this.seek(handle).subarray(this.from, this.to);
    const copy = this.take(bytes.length);
    this.seek(copy).set(bytes, this.from);
    return copy;
  }

  /** Forgets all chunks, without releasing their pages. */
  clear(): void {
    this.#pages.length = 0;
    this.#freeSegments.clear();
    this.#sizes.clear();
    this.#bytes = 0;
    this.usedBytes = 0;
  }

  #sizeFor(bytes: number): SizeClass {
    const largerStep = bytes <= MEDIUM_BYTES ? MEDIUM_STEP_BYTES : LARGE_STEP_BYTES;
    const step = bytes <= SMALL_BYTES ? STEP_BYTES : largerStep;
    const slotBytes = Math.ceil(bytes / step) * step;
    let size = this.#sizes.get(slotBytes);
    if (size === undefined) {
      size = { slotBytes, open: [], slots: 0, chunks: 0 };
      this.#sizes.set(slotBytes, size);
    }
    return size;
  }

  #addPage(size: SizeClass): ArenaPage {
    const { slotBytes } = size;
    // Filling the page makes the operating system commit its memory at once, which is faster than gradual page faults.
    const bytes = new Uint8Array(this.#memory.allocate(pageBytesFor(slotBytes, size.slots))).fill(0);
    const slots = Math.floor(bytes.length / slotBytes);
    const segments = segmentsOf(slots);
    const segment = this.#freeSegments.get(segments)?.pop() ?? this.#pages.length;
    assert(segment + segments <= SEGMENTS_MAX, 'every slot has a handle of its own');
    const first = segment << SEGMENT_BITS;
    const free = new IntList();
    const page = { size, first, slotBytes, slots, bytes, chunks: 0, used: 0, free, isDraining: false };
    for (let at = 0; at < segments; at++) this.#pages[segment + at] = page;
    this.#bytes += bytes.length;
    size.slots += slots;
    size.open.push(page);
    return page;
  }

  #drop(page: ArenaPage): void {
    const { first, slots, bytes } = page;
    if (!page.isDraining) beginDraining(page);
    const segments = segmentsOf(slots);
    const segment = first >>> SEGMENT_BITS;
    this.#pages.fill(undefined, segment, segment + segments);
    const spare = this.#freeSegments.get(segments);
    if (spare === undefined) this.#freeSegments.set(segments, [segment]);
    else spare.push(segment);
    this.#bytes -= bytes.length;
    this.#memory.release(bytes);
  }

  #pageOf(handle: Handle): ArenaPage {
    return present(this.#pages[handle >>> SEGMENT_BITS], 'a piece that is asked for is there');
  }
}

/** Removes a page that has a free slot from its size class. */
function beginDraining(page: ArenaPage): void {
  const { size } = page;
  page.isDraining = true;
  size.open.splice(size.open.indexOf(page), 1);
  size.slots -= page.slots;
  size.chunks -= page.chunks;
}

/** Returns the size of the free slots beyond those of one new page; 0 or less if there are none. */
function spareBytesOf({ slotBytes, slots, chunks }: SizeClass): number {
  const freeBytes = (slots - chunks) * slotBytes;
  return freeBytes <= FIRST_PAGE_BYTES ? 0 : freeBytes - pageBytesFor(slotBytes, chunks);
}

/** Returns the length of the page that follows this many slots. */
function pageBytesFor(slotBytes: number, slots: number): number {
  const bytes = slots * slotBytes;
  const added = bytes <= DOUBLING_BYTES ? bytes : Math.max(DOUBLING_BYTES, bytes / GROWTH_DIVISOR);
  const pageBytes = Math.min(PAGE_BYTES_MAX, powerOfTwo(added)) - MALLOC_HEADER_BYTES;
  return Math.max(FIRST_PAGE_BYTES, slotBytes, pageBytes);
}

function segmentsOf(slots: number): number {
  return Math.ceil(slots / 2 ** SEGMENT_BITS);
}

/**
 * Whether to keep an empty page, so that repeatedly storing and releasing one chunk does not allocate a page each
 * time. A page above `DOUBLING_BYTES` is not kept once its slot size has no chunks left.
 */
function shouldRetain({ size, slots, bytes }: ArenaPage): boolean {
  const hasCapacityElsewhere = size.slots - slots > size.chunks;
  return !hasCapacityElsewhere && slots > 1 && (size.chunks > 0 || bytes.length <= DOUBLING_BYTES);
}

function lengthBytesOf(length: number): number {
  assert(length <= LENGTH_MAX, 'the length of a piece can be told');
  if (length <= SHORT_MAX) return 1;
  return length <= MEDIUM_MAX ? 2 : 4;
}

function writeLength(bytes: Uint8Array, at: number, length: number, lengthBytes: number): void {
  if (lengthBytes === 1) {
    bytes[at] = length;
  } else if (lengthBytes === 2) {
    bytes[at] = 0x80 | (length >>> 8);
    bytes[at + 1] = length;
  } else {
    bytes[at] = LONG;
    bytes[at + 1] = length >>> 16;
    bytes[at + 2] = length >>> 8;
    bytes[at + 3] = length;
  }
}
