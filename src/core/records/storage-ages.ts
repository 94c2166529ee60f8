import type { Journal } from './record-journal.ts';
import type { AgeTransition, TakenChanges } from './taken-changes.ts';

/**
 * A new storage generation ("age") begins once the current one exceeds this fraction of the live data. The last batch
 * of a generation may overshoot that size.
 */
const AGE_SHARE = 0.125;
/**
 * Size in bytes above which a generation holds only `LARGE_AGE_SHARE` of the live data. Deleting a generation takes up to
 * its size in free space first, which a nearly full disk must still have.
 */
const AGE_BYTES = 32 * 1024 * 1024;
const LARGE_AGE_SHARE = 1 / 64;
/** Maximum number of storage generations ("ages"). At this limit, the newest generation keeps growing. */
const AGES_MAX = 200;
/** Highest storage generation number; fits into one byte. Numbers then wrap around to 1, as 0 means "never stored". */
const NUMBERS = 255;
/**
 * Space amplification limit: bytes that the storage may contain for each live byte. A higher value takes more space and
 * slows startup; a lower value causes more writes.
 */
const STORED_SHARE = 2;
/**
 * Garbage collection rate: bytes of unchanged records that are rewritten per changed byte, while the storage exceeds
 * its space amplification limit (`STORED_SHARE`).
 */
const RENEWED_SHARE = 0.5;

/** Fraction of the live data that must be deleted before another full collection starts. */
const DELETED_SHARE = 1 / 32;
/** Bytes of unchanged records that one batch of a full collection rewrites. */
const COLLECTED_BYTES = 8 * 1024 * 1024;

/** On a disk with enough space, a full collection starts once most of the data, and at least this many bytes, are deleted. */
const AMPLE_DELETED_BYTES = 64 * 1024 * 1024;
/**
 * Rows that one batch scans for records of the oldest generation: `min` or `collecting`, and `perRecord` for each changed record of
 * average size. One scan of all rows then takes at most half as many changes as fill a generation.
 */
const SCANNED_ROWS = { min: 2 ** 18, collecting: 2 ** 21, perRecord: 2 / LARGE_AGE_SHARE } as const;

/** Free space of the disk that holds the storage. */
export interface StorageSpace {
  /** Whether the disk is so short of space that all garbage must be collected. */
  readonly isLow: boolean;
  /** Bytes that garbage collection may write before it frees any. */
  readonly freeBytes: number;
  /** Minimum number of deleted bytes that justifies another full collection. */
  readonly deletedBytesMin: number;
}

/** State of the garbage collection scan, which searches all rows for live records of the oldest storage generation. */
export interface AgeWalk {
  /** The scan stops after this many more rows. */
  rowsLeft: number;
  /** Number of the storage generation ("age") whose live records the scan collects. */
  age: number;
  /** The scan stops adding records when the batch's size (`TakenChanges.bytesBehind`) reaches this number of bytes. */
  bytesEnd: number;
}

/** Records that can be rewritten to the storage. */
export interface Renewable {
  /** Adds the live records of generation `walk.age` to `changes`, to be rewritten. Returns false if not all of them fit. */
  renew(changes: TakenChanges, walk: AgeWalk): boolean;
}

/**
 * Garbage collection for append-only storage, whose data is grouped into generations called ages. Once the storage
 * contains too much outdated data, the live records of the oldest age are rewritten, a few with each batch. The storage
 * may then delete that age.
 *
 * While disk space is low, or after most of the data was deleted, a full collection rewrites
 * all ages, without waiting for changes.
 *
 * So the storage itself never has to search for live data or compact it. (Rosenblum and Ousterhout, The Design and
 * Implementation of a Log-Structured File System, 3.3.)
 */
export class StorageAges {
  readonly #journal: Journal;
  /** Approximate number of bytes written in each storage generation ("age"), oldest first. */
  #bytes: number[] = [0];
  readonly #walk: AgeWalk = { rowsLeft: 0, age: 1, bytesEnd: 0 };
  /** Index of the space that the garbage collection scan (`#walk`) has reached. */
  #space = 0;
  /** Whether all live records of the oldest generation have been rewritten, so that the storage may delete it. */
  #isFinished = false;
  /** Bytes of the oldest generation that have been rewritten. */
  #renewedBytes = 0;
  /** Number of generations that the full collection has yet to delete; 0 if none is in progress. */
  #agesToCollect = 0;
  /** Largest size of the live data since the start, or since the last full collection began. */
  #peakBytes = 0;
  /** Before the first full collection, the storage may hold any amount of garbage from before the start. */
  #hasCollected = false;
  #freeBytes = Infinity;

  constructor(journal: Journal) {
    this.#journal = journal;
    journal.age = this.#walk.age;
  }

  /** Sets the number of generations ("ages") that the storage contains, before its records are loaded. */
  restore(ages: number): void {
    this.#bytes = Array.from({ length: ages }, () => 0);
  }

  /**
   * Announces the storage size (`bytes`) of the next records to be loaded, and their generation (`position`; 0 is
   * oldest).
   */
  loads(position: number, bytes: number): void {
    this.#bytes[position] = (this.#bytes[position] ?? 0) + bytes;
    this.#journal.age = this.#numberOf(position);
  }

  /** Starts a full collection if enough has been deleted since the last one. Call it regularly. */
  adjust({ isLow, freeBytes, deletedBytesMin }: StorageSpace): void {
    const neededBytes = this.#neededBytes;
    this.#freeBytes = freeBytes;
    this.#peakBytes = Math.max(this.#peakBytes, neededBytes);
    const deletedBytes = this.#peakBytes - neededBytes;
    const garbageBytesMax = Math.min(
      isLow && !this.#hasCollected ? Infinity : deletedBytes,
      this.#storedBytes,
    );
    const garbageBytesMin = isLow
      ? Math.max(deletedBytesMin, DELETED_SHARE * neededBytes)
      : Math.max(AMPLE_DELETED_BYTES, neededBytes);
    if (garbageBytesMax < garbageBytesMin) return;
    this.#hasCollected = true;
    this.#peakBytes = neededBytes;
    this.#agesToCollect = this.#bytes.length;
  }

  /** Whether a full collection is in progress, and the disk has space for its next batch. */
  get isCollecting(): boolean {
    if (this.#agesToCollect === 0) return false;
    const leftBytes = Math.min(this.#bytes[0] ?? 0, this.#neededBytes) - this.#renewedBytes;
    return this.#isFinished || leftBytes <= this.#freeBytes;
  }

  /**
   * Decides whether the next batch of changes begins a new generation, and whether it ends the oldest one. Call this
   * before taking the changes, and pass the result along with them.
   */
  begin(): AgeTransition {
    const endsAge = this.#isFinished;
    if (endsAge) this.#endOldest();
    const neededBytes = this.#neededBytes;
    const bytesMax = Math.min(AGE_SHARE * neededBytes, Math.max(AGE_BYTES, LARGE_AGE_SHARE * neededBytes));
    const isFull = (this.#bytes.at(-1) ?? 0) > bytesMax || this.#agesToCollect === this.#bytes.length;
    const beginsAge = isFull && this.#bytes.length < AGES_MAX;
    if (beginsAge) this.#bytes.push(0);
    this.#journal.age = this.#numberOf(this.#bytes.length - 1);
    return { beginsAge, endsAge };
  }

  /** Adds live records of the oldest generation to `changes`, if the storage exceeds `STORED_SHARE` × the live data. */
  renew(spaces: readonly Renewable[], changes: TakenChanges): void {
    const changedBytes = changes.bytesBehind;
    const storedBytes = this.#storedBytes + changedBytes;
    const isDue = this.#agesToCollect > 0 || storedBytes > STORED_SHARE * this.#neededBytes;
    if (this.#bytes.length > 1 && isDue) {
      this.#walk.bytesEnd = (1 + RENEWED_SHARE) * changedBytes + (this.isCollecting ? COLLECTED_BYTES : 0);
      const changedRecords = (this.#journal.records * changedBytes) / Math.max(1, this.#neededBytes);
      const rowsMin = this.isCollecting ? SCANNED_ROWS.collecting : SCANNED_ROWS.min;
      this.#walk.rowsLeft = rowsMin + SCANNED_ROWS.perRecord * changedRecords;
      this.#isFinished = this.#renewOldest(spaces, changes);
      this.#renewedBytes += changes.bytesBehind - changedBytes;
    }
    this.#bytes.push((this.#bytes.pop() ?? 0) + changes.bytesBehind);
  }

  /** Adds live records of the oldest generation to `changes`. Returns true once all of them have been added. */
  #renewOldest(spaces: readonly Renewable[], changes: TakenChanges): boolean {
    for (; this.#space < spaces.length; this.#space++) {
      if (spaces[this.#space]?.renew(changes, this.#walk) === false) return false;
    }
    return true;
  }

  #endOldest(): void {
    this.#bytes.shift();
    this.#walk.age = this.#numberOf(1);
    this.#space = 0;
    this.#isFinished = false;
    this.#renewedBytes = 0;
    this.#agesToCollect = Math.max(0, this.#agesToCollect - 1);
  }

  #numberOf(position: number): number {
    return ((this.#walk.age - 1 + position) % NUMBERS) + 1;
  }

  get #storedBytes(): number {
    return this.#bytes.reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Encoded size of all live records except the large values, which are stored separately. */
  get #neededBytes(): number {
    return this.#journal.bytes + this.#journal.extraBytes - this.#journal.largeBytes;
  }
}
