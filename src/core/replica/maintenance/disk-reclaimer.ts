import type { Index } from '../../../lib/base/flavor.ts';
import { HISTORY } from '../../machine/store/history/open-record.ts';
import { tombstoneBytes } from '../../machine/store/history/tombstones.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import {
  type DiskCapacity,
  type FreeSpaceChanged,
  isDiskSpaceLow,
  needsFullCollection,
} from '../shared/input.ts';
import { compactableBytes, historyBytesOnLowDisk } from './space-reclaimer.ts';

/** Fraction of the free disk space that one state write may fill with history, or deleted values on a tight disk. */
const HISTORY_SHARE = 1 / 4;
/** Fraction of the free disk space that garbage collection may fill before it frees any. */
const COLLECTION_SHARE = 3 / 4;
/** Fraction of the disk's reserve for commands that finish or maintain existing work. */
const RESERVE_SHARE = 3 / 4;
/** State writes wait for the leader until the log has grown by these fractions of its limits. */
const LOG_GROWTH_SHARE = { entries: 1 / 2, bytes: 1 / 8 } as const;

/**
 * Ensures that deleting frees space on this node's disk, and takes little space first.
 *
 * A deleted value moves into the history, so storing a deletion would write the value again. If that does not fit on
 * the disk, the node asks the leader to compact the history, and postpones its state writes until then. The log holds
 * the deletion meanwhile, and the deleted values are never written.
 *
 * The storage is append-only, and normally collects garbage at the pace of new writes. Below the disk's reserve there
 * are none, so near it the node collects all garbage at once. Each step needs a log entry, which the same request causes.
 */
export class DiskReclaimer {
  readonly #config: ReplicaConfig;
  readonly #raft: Raft;
  #diskSpace: DiskCapacity = 'ample';
  #freeBytes = Infinity;
  #reserveBytes = 0;
  #ticks = 0;
  /** Size of the log when the state write after `writtenIndex` was first postponed; undefined while the history fits. */
  #postponed:
    | { readonly writtenIndex: Index; readonly lastIndex: Index; readonly logBytes: number }
    | undefined;

  constructor(config: ReplicaConfig, raft: Raft) {
    this.#config = config;
    this.#raft = raft;
  }

  get diskSpace(): DiskCapacity {
    return this.#diskSpace;
  }

  /** Whether existing work has used up its part of the disk's reserve. The rest is for deletions. */
  get isReserveUsed(): boolean {
    return this.#freeBytes < (1 - RESERVE_SHARE) * this.#reserveBytes;
  }

  /** Free disk space beyond the reserve, in bytes. It is negative while the reserve is in use. */
  get unreservedBytes(): number {
    return this.#freeBytes - this.#reserveBytes;
  }

  diskSpaceChanged(diskSpace: DiskCapacity): void {
    this.#diskSpace = diskSpace;
  }

  freeSpaceChanged({ bytes, reserveBytes }: FreeSpaceChanged): void {
    this.#freeBytes = bytes;
    this.#reserveBytes = reserveBytes;
  }

  /** Returns the size to which the leader should compact the history; undefined if this node needs no log entry now. */
  tick(tree: RecordTree): number | undefined {
    const isLow = needsFullCollection(this.#diskSpace, this.#freeBytes, this.#reserveBytes);
    const bytesMin = historyBytesOnLowDisk(this.#config.stateBytesMax);
    tree.ages.adjust({ isLow, freeBytes: COLLECTION_SHARE * this.#freeBytes, deletedBytesMin: bytesMin });
    if (this.#ticks++ % this.#config.raft.heartbeatTicks !== 0) return undefined;
    const deletedBytes =
      this.#diskSpace === 'ample' ? 0 : Math.min(tombstoneBytes(tree), compactableBytes(tree));
    if (isDiskSpaceLow(this.#diskSpace) && deletedBytes > 2 * bytesMin) return bytesMin;
    if (deletedBytes > this.#historyBytesMax || !this.#fits(tree))
      return Math.floor(this.#historyBytesMax / 2 / historyExpansion(tree));
    return tree.ages.isCollecting && tree.changes === 0 ? Number.MAX_SAFE_INTEGER : undefined;
  }

  /** Whether state writes must wait until the history is compacted. */
  postpones(tree: RecordTree, writtenIndex: Index): boolean {
    if (this.#fits(tree)) {
      this.#postponed = undefined;
      return false;
    }
    const { lastIndex, logBytes } = this.#raft;
    if (this.#postponed?.writtenIndex !== writtenIndex)
      this.#postponed = { writtenIndex, lastIndex, logBytes };
    // The leader may not compact the history in time, and the log must not grow for ever.
    return (
      lastIndex - this.#postponed.lastIndex < LOG_GROWTH_SHARE.entries * this.#config.logEntriesMax &&
      logBytes - this.#postponed.logBytes < LOG_GROWTH_SHARE.bytes * this.#config.logBytesMax
    );
  }

  /** Whether the disk has space for the part of the history that is not stored yet. */
  #fits(tree: RecordTree): boolean {
    const bytesMax = this.#historyBytesMax;
    return tree.changedBytes <= bytesMax || historyExpansion(tree) * compactableBytes(tree) <= bytesMax;
  }

  get #historyBytesMax(): number {
    return Math.max(2 * historyBytesOnLowDisk(this.#config.stateBytesMax), HISTORY_SHARE * this.#freeBytes);
  }
}

/** Returns the bytes on disk for each byte at which the history is counted. It exceeds 1 for text that is not ASCII. */
function historyExpansion(tree: RecordTree): number {
  const { settledBytes, extraBytes } = tree.space(HISTORY);
  return 1 + extraBytes / Math.max(1, settledBytes);
}
