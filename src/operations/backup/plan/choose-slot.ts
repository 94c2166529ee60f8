import { AGE_SUFFIX } from '../../../lib/age/age-stream.ts';
import { childPath, isDenial } from '../storage/backup-storage.ts';
import type { BackupNames } from './backup-names.ts';
import type { Inventory } from './inventory.ts';
import { mayBeSlot } from './slots.ts';

/** What decides the name of a new backup. Times are in ms since 1970. */
export interface SlotChoice {
  /** Time at which the backup was due; undefined for a backup outside the schedule. */
  readonly dueMs: number | undefined;
  readonly nowMs: number;
  /** The interval of the plan's schedule. */
  readonly everyMs: number;
  /** The times in the backup names that the cluster has recorded or reserved. */
  readonly usedMs: ReadonlySet<number | undefined>;
  readonly names: BackupNames;
  /** The files at the destination; undefined if it cannot be inspected. */
  readonly inventory: Inventory | undefined;
}

/**
 * A backup that starts more than this many ms late may repeat a backup whose record was lost in a rollback. If the
 * destination cannot be inspected, it therefore gets a new name.
 */
const LATE_MS = 60_000;

/**
 * Returns the time for a new backup's name, such that no existing backup is overwritten: the time at which it was due,
 * or else the first unused second from the current time on at which the schedule cannot be due.
 */
export async function chooseSlot(choice: SlotChoice): Promise<number> {
  const { dueMs, nowMs, everyMs } = choice;
  if (dueMs !== undefined && !((await isTaken(dueMs, choice)) ?? nowMs - dueMs > LATE_MS)) return dueMs;
  let timeMs = Math.floor(nowMs / 1_000) * 1_000;
  // With an interval such as 61 s, the schedule can be due at any second.
  const isReserved = (): boolean => mayBeSlot(timeMs, everyMs) && !mayBeSlot(1_000, everyMs);
  while (isReserved() || (await isTaken(timeMs, choice)) === true) timeMs += 1_000;
  return timeMs;
}

/**
 * Whether a backup with this time exists, encrypted or not. Requests the file directly, since a listing may lag.
 * Returns undefined if the destination cannot be inspected, or denies the request.
 */
async function isTaken(
  timeMs: number,
  { usedMs, names, inventory }: SlotChoice,
): Promise<boolean | undefined> {
  if (usedMs.has(timeMs)) return true;
  if (inventory === undefined) return undefined;
  const { storage, directory } = inventory;
  const path = childPath(directory, names.nameAt(timeMs));
  const twin = path.endsWith(AGE_SUFFIX) ? path.slice(0, -AGE_SUFFIX.length) : path + AGE_SUFFIX;
  try {
    return ((await storage.stat(path)) ?? (await storage.stat(twin))) !== undefined;
  } catch (error) {
    if (isDenial(error)) return undefined;
    throw error;
  }
}
