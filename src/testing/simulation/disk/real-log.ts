import type { Entry } from '../../../core/raft/entry.ts';
import type { LogWrite } from '../../../core/raft/log-writer.ts';
import { assert } from '../../../lib/base/assert.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { LogContents, LogPurge } from '../../../node/storage/log-storage.ts';
import { SECTOR_BYTES } from '../../../node/storage/log/frame.ts';
import { encodeRecords } from '../../../node/storage/log/log-records.ts';
import { SegmentedLog } from '../../../node/storage/log/segmented-log.ts';
import type { Swarm } from '../swarm.ts';
import { MemoryDisk } from './memory-disk.ts';

const DIRECTORY = '/log';
/** Maximum number of disk calls that still succeed after `failSoon()`, before the injected failure or crash. */
const CALLS_MAX = 4;
const SALT_LIMIT = 2 ** 31;
const USED_SEGMENTS_MAX = 2;
/**
 * Probability that corruption targets a log entry that is still needed. Corruption at a random position usually
 * has no effect, because most bytes in a small log's files are never read again.
 */
const TARGETED_CHANCE = 0.7;
/** Probability of corrupting whole sectors rather than one bit. */
const SECTORS_CHANCE = 0.5;
const SECTORS_MAX = 8;
const NOTHING: Uint8Array = new Uint8Array();

interface FileRange {
  readonly path: string;
  readonly from: number;
  readonly bytes: Uint8Array;
}

/** The production write-ahead log code on an in-memory disk. It must recover from any state that a crash leaves. */
export class RealLog {
  readonly #disk: MemoryDisk;
  readonly #random: Random;
  readonly #segmentBytes: number;
  #log: SegmentedLog | undefined;
  #wasOpened = false;
  /** Number of disk calls that still succeed. All later ones fail. */
  #callsLeft: number = Number.POSITIVE_INFINITY;

  constructor(random: Random, segmentBytes: number, sectorBytes: number) {
    this.#random = random;
    this.#segmentBytes = segmentBytes;
    this.#disk = new MemoryDisk({ sectorBytes, fault: () => (this.#callsLeft-- > 0 ? undefined : 'EIO') });
  }

  /** @throws StoreError LOG_CORRUPT */
  open(): LogContents {
    this.#callsLeft = Number.POSITIVE_INFINITY;
    const log = new SegmentedLog({
      directory: DIRECTORY,
      fileSystem: this.#disk,
      segmentBytes: this.#segmentBytes,
      usedSegmentsMax: USED_SEGMENTS_MAX,
      generateSalt: () => this.#random.integer(0, SALT_LIMIT - 1),
      create: !this.#wasOpened,
    });
    const contents = log.open();
    this.#wasOpened = true;
    this.#log = log;
    return contents;
  }

  /**
   * Makes one write durable.
   *
   * @throws StoreError DISK_FAILED if the disk fails; every later write then throws too
   */
  append(write: LogWrite): void {
    const log = this.#log;
    assert(log !== undefined, 'an open log is written to');
    assert(log.append([encodeRecords(write)]) === 'written', 'the disk has space');
    log.seal();
    log.maintain();
  }

  /** See `SegmentedLog.purge`. @throws StoreError DISK_FAILED */
  purge(index: Index): LogPurge {
    const log = this.#log;
    assert(log !== undefined, 'an open log is purged');
    const progress = log.purge(index);
    log.seal();
    return progress;
  }

  /** Returns the names of the files that hold these bytes. */
  filesWith(data: Uint8Array): readonly string[] {
    const holds = (name: string): boolean =>
      Buffer.from(this.#disk.contents(`${DIRECTORY}/${name}`)).includes(Buffer.from(data));
    return this.#disk.list(DIRECTORY).filter(holds);
  }

  /** Makes one of the next disk calls fail. Data written before the failure may or may not be on the disk. */
  failSoon(): void {
    this.#callsLeft = this.#random.integer(0, CALLS_MAX);
  }

  heal(): void {
    this.#callsLeft = Number.POSITIVE_INFINITY;
  }

  /** Crashes the process during these writes. With `power`, the operating system's unsynced data is lost too. */
  crash(pending: readonly LogWrite[], { power }: { readonly power: boolean }): void {
    const whole = this.#random.integer(0, pending.length);
    try {
      for (const write of pending.slice(0, whole)) this.append(write);
      this.failSoon();
      for (const write of pending.slice(whole)) this.append(write);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
    }
    this.#log = undefined;
    this.#callsLeft = Number.POSITIVE_INFINITY;
    if (power) this.#disk.crash(this.#random);
  }

  /**
   * Corrupts a file of a closed log by flipping one bit or overwriting some sectors, usually within one of the needed
   * entries. Returns false if there is nothing to corrupt.
   */
  rot(needed: readonly Entry[]): boolean {
    const paths = this.#wasOpened ? this.#disk.list(DIRECTORY).map((name) => `${DIRECTORY}/${name}`) : [];
    const files = paths.map((path) => ({ path, from: 0, bytes: this.#disk.contents(path) }));
    const aimed = this.#random.chance(TARGETED_CHANCE) ? this.#rangesOf(needed, files) : [];
    const possible = (aimed.length > 0 ? aimed : files).filter(({ bytes }) => bytes.length > 0);
    if (possible.length === 0) return false;
    const { path, from, bytes } = this.#random.pick(possible);
    const at = from + this.#random.integer(0, bytes.length - 1);
    if (this.#random.chance(SECTORS_CHANCE)) this.#corruptSectors(path, at, files);
    else this.#disk.flipBit(path, 8 * at + this.#random.integer(0, 7));
    return true;
  }

  /** Overwrites sectors with zeros (a lost write) or with bytes from another location (a misdirected write). */
  #corruptSectors(path: string, at: number, files: readonly FileRange[]): void {
    const wrong = new Uint8Array(this.#random.integer(1, SECTORS_MAX) * SECTOR_BYTES);
    if (this.#random.chance(0.5)) {
      const { bytes } = this.#random.pick(files);
      const sector = this.#random.integer(0, Math.floor(bytes.length / SECTOR_BYTES));
      wrong.set(bytes.subarray(sector * SECTOR_BYTES).subarray(0, wrong.length));
    }
    this.#disk.corrupt(path, at - (at % SECTOR_BYTES), wrong);
  }

  #rangesOf(needed: readonly Entry[], files: readonly FileRange[]): readonly FileRange[] {
    const { data } = needed.length > 0 ? this.#random.pick(needed) : { data: NOTHING };
    if (data.length === 0) return [];
    return files.flatMap(({ path, bytes }) => {
      const from = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(data);
      return from < 0 ? [] : [{ path, from, bytes: data }];
    });
  }
}

/** Creates the production log for a node's disk; undefined if the run uses only the model of a log. */
export function realLog(disk: Swarm['disk'], random: SeededRandom): RealLog | undefined {
  return disk.real ? new RealLog(random.fork(), disk.segmentBytes, disk.sectorBytes) : undefined;
}
