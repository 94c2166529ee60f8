import type { Index } from '../../../lib/base/flavor.ts';
import type { AnyBuiltInMachine, BuiltInMachines } from '../../machine/framework/built-in-machine.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import { type DiskCapacity, isDiskSpaceLow } from '../shared/input.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import {
  compactionPoint,
  entriesHeldMax,
  isWorthwhile,
  type LogSize,
  needsCompaction,
  limitsForDiskSpace,
} from './compaction.ts';

/**
 * While disk space is not `ample`, the state is stored and synced after this many bytes of changes. The step is small
 * because storing the changes takes that much extra disk space until the log can be compacted.
 */
const STEP_BYTES = 8 * 1024 * 1024;
/** Ticks between syncs of a changing state, while disk space is low. */
const SHORT_SYNC_TICKS = 100;

/**
 * Log compaction: removes entries once the state that reflects them is on stable storage.
 *
 * The less free disk space there is, the shorter the log. While space is low, the state is also synced often, since
 * only a sync lets the storage reclaim deleted data.
 */
export class LogCompactor {
  readonly #ample: ReplicaConfig;
  /** The limits for the current free disk space. */
  #config: ReplicaConfig;
  #diskSpace: DiskCapacity = 'ample';
  #ticks = 0;
  /** The state up to this index was on stable storage at the last sync. */
  #synced: Index = 0;
  readonly #raft: Raft;
  readonly #snapshots: Snapshots;
  readonly #tree: () => RecordTree;
  readonly #retaining: readonly AnyBuiltInMachine[];
  #syncing = false;
  #isSyncRequested = false;
  /** The log is compacted at least up to this index. */
  #compactedMin: Index = 0;

  /** @param tree - returns the current state */
  constructor(
    config: ReplicaConfig,
    raft: Raft,
    snapshots: Snapshots,
    tree: () => RecordTree,
    builtIn: BuiltInMachines,
  ) {
    this.#retaining = [...builtIn.values()].filter((machine) => machine.retainsLogAfter !== undefined);
    this.#ample = config;
    this.#config = config;
    this.#raft = raft;
    this.#snapshots = snapshots;
    this.#tree = tree;
  }

  tick(): void {
    this.#ticks++;
  }

  /**
   * Removes the first entry, so that a node without a state gets the leader's snapshot instead of replaying the log.
   * After a divergence, a replay may produce yet another state.
   */
  preventReplay(): void {
    this.compactAtLeast(1);
  }

  /** Puts the state on stable storage as soon as possible. */
  requestSync(): void {
    this.#isSyncRequested = true;
  }

  /** Removes the entries up to `index` as soon as the state that reflects them is on stable storage, whoever needs them. */
  compactAtLeast(index: Index): void {
    this.#compactedMin = Math.max(this.#compactedMin, index);
  }

  /**
   * Index up to which no follower needs the log any more. Continuous backup counts as a follower, so the same limits keep
   * it from filling memory or disk.
   */
  get reachedByFollowers(): Index {
    const reached = this.#raft.reachedByFollowers(this.#config.logEntriesKept);
    return Math.min(this.#snapshots.holdBack, reached, this.retainedAfter);
  }

  /** The free space of this node's disk has changed. */
  diskSpaceChanged(diskSpace: DiskCapacity): void {
    this.#diskSpace = diskSpace;
    this.#config = limitsForDiskSpace(diskSpace, this.#ample);
  }

  /**
   * Whether to sync the state to stable storage now. True in five cases:
   * - `requestSync` or `compactAtLeast` waits for it.
   * - The log exceeds a limit, and compaction would make it clearly shorter.
   * - Disk space is not `ample`, and `changedBytes` has reached `STEP_BYTES`.
   * - Disk space is low, `SHORT_SYNC_TICKS` have passed, and an entry was applied since the last sync.
   * - A full garbage collection of the storage is in progress, and an entry was applied since the last sync.
   */
  startSync(applied: Index, { changedBytes, ages }: RecordTree): boolean {
    const isCollecting = ages.isCollecting && applied > this.#synced;
    const isStep = this.#diskSpace !== 'ample' && changedBytes >= STEP_BYTES;
    const isRequested =
      this.#isSyncRequested || this.#raft.firstIndex <= Math.min(applied, this.#compactedMin);
    const isDue =
      !this.#syncing &&
      (isRequested || isCollecting || this.#isShortSyncDue(applied) || this.#isTooLong(applied));
    if (!isStep && !isDue) return false;
    this.#syncing = true;
    this.#isSyncRequested = false;
    this.#ticks = 0;
    return true;
  }

  /** The state up to `index` is on stable storage, so the log can be compacted. */
  synced(index: Index): void {
    this.#syncing = false;
    this.#synced = index;
    const to = Math.max(this.#compactionPoint(index), Math.min(index, this.#compactedMin));
    if (to >= this.#raft.firstIndex) this.#raft.compact(to);
  }

  /**
   * Whether the log is longer than `entriesHeldMax / 2`. If so, snapshots in progress must finish soon, before the
   * entries that their followers need next are compacted.
   */
  get isHalfFull(): boolean {
    const size = this.#size;
    return 2 * size.entries > entriesHeldMax(size, this.#tree().settledBytes, this.#config);
  }

  /** The index after which a state machine still needs the entries, for example for continuous backup. */
  get retainedAfter(): Index {
    let index = Infinity;
    for (const each of this.#retaining)
      index = Math.min(index, each.retainsLogAfter?.(this.#tree()) ?? index);
    return index;
  }

  #isShortSyncDue(applied: Index): boolean {
    return isDiskSpaceLow(this.#diskSpace) && this.#ticks >= SHORT_SYNC_TICKS && applied > this.#synced;
  }

  #isTooLong(applied: Index): boolean {
    const size = this.#size;
    return needsCompaction(size, this.#config) && isWorthwhile(size, this.#compactionPoint(applied));
  }

  #compactionPoint(synced: Index): Index {
    const reached = this.reachedByFollowers;
    const stateBytes = this.#tree().settledBytes;
    return compactionPoint(this.#size, { synced, reached, stateBytes }, this.#config);
  }

  get #size(): LogSize {
    const { firstIndex, logEntries, logBytes } = this.#raft;
    return { firstIndex, entries: logEntries, bytes: logBytes };
  }
}
