import { assert } from '../../../lib/base/assert.ts';
import type { Codec } from '../../../lib/base/codec.ts';
import type { Digest } from '../../../lib/base/digest.ts';
import { equalBytes } from '../../../lib/base/equal-bytes.ts';
import type { RecordView, SizedRecord } from '../../records/record-view.ts';
import type { StateSize } from '../shared/status.ts';
import { type DigestedRange, digestRange, encodeRecords, isBeyond, keyAfter } from './snapshot-chunk.ts';
import { ViewPrefetcher } from './view-prefetcher.ts';

export interface RangeReaderOptions {
  /** The records to read. The view stays the same while the state changes. */
  readonly view: RecordView;
  readonly codec: Codec;
  readonly digest: Digest;
  readonly chunkBytes: number;
  /** Changes the records of each range before they are encoded. */
  readonly rewrite?: (records: readonly SizedRecord[]) => readonly SizedRecord[];
  /** Called when `isReady` may have become true. */
  readonly onPrefetched?: () => void;
}

export interface ReadRange {
  readonly range: DigestedRange;
  /** The encoded records of the range. */
  readonly data: Uint8Array;
  /** The size of each record's value. */
  readonly sizes: readonly number[];
  /** Whether the follower already has this range with the same digest, so that its records need not be sent. */
  readonly isHeld: boolean;
}

/**
 * Splits a state into key ranges for a snapshot, from the first key to the last. Where the follower already has ranges
 * from an interrupted transfer, the splits use the same bounds, so that the digests can be compared. Elsewhere a range
 * ends once it reaches `chunkBytes`.
 */
export class RangeReader {
  readonly #options: RangeReaderOptions;
  readonly #prefetcher: ViewPrefetcher;
  #records: Iterator<SizedRecord>;
  #ahead: IteratorResult<SizedRecord>;
  #after = '';
  #atEnd = false;
  /** Ranges that the follower already has, and that end after the read position `#after`. */
  #heldRanges: readonly DigestedRange[] = [];
  /** Whether the follower holds further ranges after those in `#heldRanges`. */
  #holdsMore = false;
  #read: StateSize = { records: 0, bytes: 0 };

  constructor(options: RangeReaderOptions) {
    this.#options = options;
    this.#prefetcher = new ViewPrefetcher(options.view, 2 * options.chunkBytes, options.onPrefetched);
    this.#records = options.view.encoded(keyAfter(''), options.codec);
    this.#ahead = this.#records.next();
  }

  /** Whether the last range has been read. */
  get atEnd(): boolean {
    return this.#atEnd;
  }

  /** Prefetches cold values, and returns whether `next` would not wait for the disk. */
  isReady(): boolean {
    return this.#prefetcher.isReady(keyAfter(this.#after));
  }

  /** Size of the ranges that have been read. */
  get read(): StateSize {
    return this.#read;
  }

  /** Whether the follower has more ranges beyond the read position, but has not reported their bounds yet. */
  get isBeyondHeld(): boolean {
    return this.#holdsMore && this.#heldRanges.length === 0;
  }

  /**
   * Sets the ranges that the follower has kept from earlier transfers, beyond those accepted in the current transfer.
   * `holdsMore` is true if the follower has further ranges after those in `ranges`.
   */
  setHeldRanges(ranges: readonly DigestedRange[], holdsMore: boolean): void {
    this.#heldRanges = ranges.filter((range) => !this.#isAlreadyRead(range));
    this.#holdsMore = holdsMore;
  }

  next(): ReadRange {
    assert(!this.#atEnd, 'a state ends once');
    const aligned = this.#heldRanges.find(({ after }) => after === this.#after);
    const cut = this.#nextCut();
    const records = this.#take(cut, aligned === undefined ? 1 : 2);
    const isEnd = this.#ahead.done === true;
    const upTo = isEnd ? undefined : this.#upTo(cut, records);
    const bounds = { after: this.#after, upTo };
    const { codec, digest, rewrite } = this.#options;
    const data = encodeRecords(codec, rewrite?.(records) ?? records);
    const range = { ...bounds, digest: digestRange(codec, digest, bounds, data) };
    const isHeld = aligned !== undefined && aligned.upTo === upTo && equalBytes(aligned.digest, range.digest);
    this.#atEnd = isEnd;
    this.#after = upTo ?? this.#after;
    this.#heldRanges = this.#heldRanges.filter((each) => !this.#isAlreadyRead(each));
    this.#read = { records: this.#read.records + records.length, bytes: this.#read.bytes + data.length };
    return { range, data, sizes: records.map(([, , bytes]) => bytes), isHeld };
  }

  /** Next key at which a range of the follower begins or ends. */
  #nextCut(): string | undefined {
    const next = this.#heldRanges[0];
    return next !== undefined && next.after > this.#after ? next.after : next?.upTo;
  }

  /**
   * Reads records up to the key `cut`, or until they reach `chunkBytes × times` bytes. `times` is above 1 for a range
   * that the follower already has, so that a range that has grown is not split before the bound that both nodes share.
   */
  #take(cut: string | undefined, times: number): readonly SizedRecord[] {
    const { chunkBytes } = this.#options;
    const records: SizedRecord[] = [];
    let bytes = 0;
    while (this.#ahead.done !== true && bytes < chunkBytes * times) {
      const [key, encoded] = this.#ahead.value;
      if (isBeyond(key, { after: '', upTo: cut })) break;
      records.push(this.#ahead.value);
      bytes += key.length + encoded.length;
      this.#ahead = this.#records.next();
    }
    return records;
  }

  #upTo(cut: string | undefined, records: readonly SizedRecord[]): string {
    const next = this.#ahead.done === true ? undefined : this.#ahead.value[0];
    if (cut !== undefined && next !== undefined && next > cut) return cut;
    const last = records.at(-1);
    assert(last !== undefined, 'a range that is not cut holds a record');
    return last[0];
  }

  #isAlreadyRead({ upTo }: DigestedRange): boolean {
    return upTo !== undefined && upTo <= this.#after;
  }
}
