import type { Index } from '../../../lib/base/flavor.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import type { DiskCapacity } from '../shared/input.ts';

/** Size of the log, and where it begins. */
export interface LogSize {
  readonly firstIndex: Index;
  readonly entries: number;
  readonly bytes: number;
}

/** Inputs that decide how much of the log must be retained. */
export interface LogNeeds {
  /** The state up to this index is on stable storage. */
  readonly synced: Index;
  /** Followers still need the entries after this index. */
  readonly reached: Index;
  /** Size of the state, see `RecordTree.bytes`. */
  readonly stateBytes: number;
}

/** Factor by which the log may exceed `logEntriesMax` and `logBytesMax` to retain entries for lagging followers. */
const FOLLOWER_RETENTION_FACTOR = 4;
/** A log smaller than this fraction of the state's size is much cheaper to send to a follower than a snapshot. */
const CHEAP_SHARE = 1 / 4;
/** Memory that an entry takes in addition to its data, approximately. */
const ENTRY_BYTES = 32;
/** Minimum fraction of the log's entries that one compaction must remove, because each compaction syncs the state. */
const REMOVED_SHARE = 1 / 8;
/**
 * Fraction of `logBytesMax` that the log may use at each level of free disk space. Compacting the log first requires
 * storing its state changes, which take about as much disk space as the log itself.
 */
const LOG_SHARE_BY_DISK_SPACE: Readonly<Record<DiskCapacity, number>> = {
  ample: 1,
  tight: 1 / 8,
  low: 1 / 64,
  full: 1 / 64,
};

/** Returns the limits for a disk with this much free space. On a full disk, the log retains little for followers. */
export function limitsForDiskSpace(diskSpace: DiskCapacity, config: ReplicaConfig): ReplicaConfig {
  return { ...config, logBytesMax: config.logBytesMax * LOG_SHARE_BY_DISK_SPACE[diskSpace] };
}

/** Whether log compaction is needed, because the log exceeds one of its limits. */
export function needsCompaction(log: LogSize, config: ReplicaConfig): boolean {
  return (
    log.entries > config.logEntriesMax || log.bytes > Math.min(config.logCompactionBytes, config.logBytesMax)
  );
}

/** Whether compaction up to index `to` removes enough entries to justify the state sync that it requires. */
export function isWorthwhile(log: LogSize, to: Index): boolean {
  return to - log.firstIndex + 1 >= Math.max(1, log.entries * REMOVED_SHARE);
}

/**
 * Returns the last index that log compaction may remove.
 *
 * The newest entries always stay; their number is the smaller of `logEntriesKept` and the number that fits in
 * `logBytesMax / 2` and in `logCompactionBytes / 4`. Entries that followers still need also stay, up to `entriesHeldMax` entries.
 */
export function compactionPoint(log: LogSize, needs: LogNeeds, config: ReplicaConfig): Index {
  const retainedBytes = Math.min(config.logBytesMax / 2, config.logCompactionBytes / 4);
  const retained = Math.min(config.logEntriesKept, entriesWithin(log, retainedBytes));
  const lastIndex = log.firstIndex + log.entries - 1;
  const held = lastIndex - entriesHeldMax(log, needs.stateBytes, config);
  return Math.min(needs.synced, lastIndex - retained, Math.max(needs.reached, held));
}

/**
 * Returns the maximum number of entries that the log retains for lagging followers. A follower that lags further gets
 * a snapshot. The result is the larger of 4 × `logEntriesMax` and the number of entries that fit in `stateBytes / 4`,
 * capped at the number that fit in 4 × `logBytesMax`.
 */
export function entriesHeldMax(log: LogSize, stateBytes: number, config: ReplicaConfig): number {
  const cheap = entriesWithin(log, stateBytes * CHEAP_SHARE);
  const fitting = entriesWithin(log, FOLLOWER_RETENTION_FACTOR * config.logBytesMax);
  return Math.min(fitting, Math.max(cheap, FOLLOWER_RETENTION_FACTOR * config.logEntriesMax));
}

/** Returns how many entries of the log's average size fit into this many bytes of memory. */
function entriesWithin(log: LogSize, bytes: number): number {
  return Math.floor(bytes / (ENTRY_BYTES + log.bytes / Math.max(1, log.entries)));
}
