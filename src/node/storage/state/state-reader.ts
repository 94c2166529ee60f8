import type { Level } from 'level';
import { present } from '../../../lib/base/assert.ts';
import { isBinary } from '../../../lib/base/binary-string.ts';
import type { Codec } from '../../../lib/base/codec.ts';
import type { Scratch } from '../../../lib/base/scratch.ts';
import { LargeFileReader } from './large-files.ts';
import { joinSplitValue, openSplit, type ValueLocation, type SplitValue } from './split-value.ts';
import {
  blockRecord,
  createBlockScratch,
  BlockWriter,
  DamagedStateError,
  decodeBlock,
  type StateBlock,
} from './state-block.ts';
import { decodeCheckpoint, type StateCheckpoint, type Tally } from './state-checkpoint.ts';
import {
  BLOCK_PREFIX,
  blockNumber,
  CHECKPOINT_KEY,
  openValue,
  RECORD_PREFIX,
  type StoredValue,
} from './state-value.ts';

/** Keys of the blocks and rows that have data in value files, each with the locations of that data. */
export type LargeValueLocations = readonly (readonly [key: string, places: readonly ValueLocation[]])[];

export interface StateReadOptions {
  /** Number of the first block of each age (storage generation, see `StorageAges`), oldest first. */
  readonly ages: readonly number[];
  /** Receives each block. Must not retain a reference to the block's memory. */
  readonly take: (block: StateBlock) => void;
  /** Returns whether all live records have been received. If so, the remaining, older blocks are obsolete. */
  readonly isWhole: () => boolean;
}

export interface StateReadResult {
  readonly large: LargeValueLocations;
  /** Keys of obsolete blocks, which were not read. */
  readonly unneeded: readonly string[];
}

const READ_ROWS = 256;
/** Maximum number of concurrent block reads. While one block is loaded, the following blocks are prefetched. */
const BLOCKS_MAX = 4;
const READ_OPTIONS = {
  keyEncoding: 'utf8',
  valueEncoding: 'view',
  fillCache: false,
  highWaterMarkBytes: 1024 * 1024,
} as const;

/**
 * Reads a database in one pass: first the records in individual rows, then the blocks from newest to oldest, until no
 * record is missing.
 *
 * @throws DamagedStateError, or an error from LevelDB or `take`
 */
export async function readState(
  level: Level<string, Uint8Array>,
  options: StateReadOptions,
): Promise<StateReadResult> {
  const reader = new StateReader(level.location, options);
  const iterator = level.iterator({ ...READ_OPTIONS, reverse: true });
  try {
    let next = iterator.nextv(READ_ROWS);
    for (let some = await next; some.length > 0; some = await next) {
      next = iterator.nextv(READ_ROWS);
      // Prevents an unhandled rejection: the prefetched rows are awaited only if the current rows are valid.
      next.catch(() => undefined);
      await reader.take(some);
    }
    return await reader.end();
  } finally {
    await iterator.close();
    await reader.close();
  }
}

/** Reads the `StateCheckpoint`: the summary of all records as of the last batch. @throws DamagedStateError */
export async function readCheckpoint(
  level: Level<string, Uint8Array>,
  codec: Codec,
): Promise<StateCheckpoint> {
  const stored = await level.get(CHECKPOINT_KEY, READ_OPTIONS);
  if (stored === undefined) throw new DamagedStateError('the marker of the last batch is missing');
  const opened = openValue(CHECKPOINT_KEY, stored);
  if (opened === undefined) throw new DamagedStateError('the marker of the last batch is corrupt');
  return decodeCheckpoint(codec, opened.value);
}

/** Whether the loaded records match the record count and the sum of version stamps in the stored `StateCheckpoint`. */
export function matchesCheckpoint(checkpoint: StateCheckpoint, { count, sum }: Tally): boolean {
  return checkpoint.count === count && checkpoint.sum === sum;
}

/** Verifies that the loaded records match the stored `StateCheckpoint`. @throws DamagedStateError if they do not */
export function verifyCheckpoint(checkpoint: StateCheckpoint, tally: Tally): void {
  if (matchesCheckpoint(checkpoint, tally)) return;
  throw new DamagedStateError(
    `${checkpoint.count} records were stored; the ${tally.count} that were found do not match them`,
  );
}

/** Reads one chunk of a file at a time into a reusable buffer. */
class ChunkReader {
  readonly files: LargeFileReader;
  readonly #scratch: Scratch = createBlockScratch();

  constructor(directory: string) {
    this.files = new LargeFileReader(directory);
  }

  /** Reads a chunk, which is valid until the next call. Returns undefined if the chunk is corrupted. */
  read(location: ValueLocation): Promise<Uint8Array | undefined> {
    return this.files.read(location, this.#scratch.take(location.length));
  }
}

class StateReader {
  readonly #options: StateReadOptions;
  /** Combines the records that have individual LevelDB rows into blocks, for loading. */
  readonly #writer: BlockWriter = new BlockWriter(createBlockScratch());
  /** One reader for each concurrent block read. */
  readonly #readers: readonly ChunkReader[];
  /** Block reads in progress, in the order in which the blocks will be loaded. */
  readonly #reading: Promise<StateBlock>[] = [];
  #begun = 0;
  readonly #large: [key: string, places: readonly ValueLocation[]][] = [];
  readonly #unneeded: string[] = [];

  constructor(directory: string, options: StateReadOptions) {
    this.#options = options;
    this.#readers = Array.from({ length: BLOCKS_MAX }, () => new ChunkReader(directory));
  }

  async take(some: readonly (readonly [key: string, stored: Uint8Array])[]): Promise<void> {
    for (const [key, stored] of some) {
      if (key.startsWith(BLOCK_PREFIX)) await this.#beginBlock(key, stored);
      else if (key.startsWith(RECORD_PREFIX)) await this.#readRow(key, stored);
      else if (key !== CHECKPOINT_KEY) throw corruptionError(key);
    }
  }

  async end(): Promise<StateReadResult> {
    this.#loadRows(this.#writer.take());
    await this.#loadBlocks(0);
    return { large: this.#large, unneeded: this.#unneeded };
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#reading);
    for (const { files } of this.#readers) await files.close();
  }

  async #beginBlock(key: string, stored: Uint8Array): Promise<void> {
    this.#loadRows(this.#writer.take());
    await this.#loadBlocks(BLOCKS_MAX - 1);
    if (this.#options.isWhole()) {
      this.#unneeded.push(key);
      return;
    }
    const reading = this.#readBlock(key, stored, this.#nextReader());
    // Prevents an unhandled rejection: this block is awaited only if the preceding blocks are valid.
    reading.catch(() => undefined);
    this.#reading.push(reading);
  }

  /** Loads the pending blocks in order, until at most `left` remain. */
  async #loadBlocks(left: number): Promise<void> {
    while (this.#reading.length > left) {
      this.#options.take(await present(this.#reading[0], 'a block read is pending'));
      void this.#reading.shift();
    }
  }

  /** Returns an idle reader: one whose last block has been loaded. */
  #nextReader(): ChunkReader {
    return present(this.#readers[this.#begun++ % BLOCKS_MAX], 'each slot has a reader');
  }

  async #readBlock(key: string, stored: Uint8Array, reader: ChunkReader): Promise<StateBlock> {
    const [part] = openSplit(key, stored)?.parts ?? [];
    if (part !== undefined) this.#large.push([key, [part]]);
    const block = part === undefined ? openValue(key, stored)?.value : await reader.read(part);
    if (block === undefined) throw corruptionError(key);
    const decoded = decodeBlock(block, this.#ageOf(blockNumber(key)));
    return {
      ...decoded,
      stored: part && { key, location: part, shift: block.length - decoded.records.length },
    };
  }

  /**
   * Returns the index of a block's age (storage generation). Blocks that precede the oldest age count as part of that age.
   */
  #ageOf(number: number): number {
    return Math.max(
      0,
      this.#options.ages.findLastIndex((first) => first <= number),
    );
  }

  async #readRow(key: string, stored: Uint8Array): Promise<void> {
    const split = openSplit(key, stored);
    const record = split === undefined ? openValue(key, stored) : await this.#join(key, split);
    if (record === undefined) throw corruptionError(key);
    if (!isBinary(key)) throw corruptionError(key);
    if (!key.includes('/'))
      throw new DamagedStateError(`the record ${JSON.stringify(key)} belongs to no key space`);
    const { value, bytes, stamp } = record;
    const row = blockRecord({ key: key.slice(RECORD_PREFIX.length), bytes, stamp }, value);
    const [location, ...others] = split?.rest.length === 0 ? split.parts : [];
    const isContiguous = location !== undefined && others.length === 0;
    if (isContiguous || !this.#writer.fits(row)) this.#loadRows(this.#writer.take());
    this.#writer.add(row);
    if (!isContiguous) return;
    const block = decodeBlock(present(this.#writer.take(), 'a record was added'));
    this.#options.take({ ...block, stored: { key, location, shift: value.length - block.records.length } });
  }

  #loadRows(block: Uint8Array | undefined): void {
    if (block !== undefined) this.#options.take(decodeBlock(block));
  }

  async #join(key: string, split: SplitValue): Promise<StoredValue> {
    const { bytes, stamp } = split;
    return { value: joinSplitValue(split, await this.#partsOf(key, split)), bytes, stamp };
  }

  async #partsOf(key: string, { parts }: SplitValue): Promise<readonly Uint8Array[]> {
    this.#large.push([key, parts]);
    const found: Uint8Array[] = [];
    const { files } = this.#nextReader();
    for (const part of parts) {
      const bytes = await files.read(part);
      if (bytes === undefined) throw corruptionError(key);
      found.push(bytes);
    }
    return found;
  }
}

function corruptionError(key: string): DamagedStateError {
  const what = key.startsWith(BLOCK_PREFIX)
    ? `block ${blockNumber(key)}`
    : `the record ${JSON.stringify(key)}`;
  return new DamagedStateError(`${what} is corrupt`);
}
