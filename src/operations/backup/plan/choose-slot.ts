import { AGE_SUFFIX } from '../age-stream.ts';
import { childPath, isDenial } from '../storage/backup-storage.ts';
import type { BackupNames } from './backup-names.ts';
import type { Inventory } from './inventory.ts';

/** What decides the name of a new backup. Times are in ms since 1970. */
export interface SlotChoice {
  /** Undefined for a backup outside the schedule. */
  readonly dueMs: number | undefined;
  readonly nowMs: number;
  /** The times in the names that the cluster knows. */
  readonly usedMs: ReadonlySet<number | undefined>;
  readonly names: BackupNames;
  /** Undefined if the destination cannot be inspected. */
  readonly inventory: Inventory | undefined;
}

/** A backup that starts more than this many ms late may repeat one that the cluster has lost in a rollback. */
const LATE_MS = 60_000;

/**
 * Returns the time that names a new backup, so that it replaces none: the time at which it was due, or else the current
 * second, or the next free one.
 */
export async function chooseSlot(choice: SlotChoice): Promise<number> {
  const { dueMs, nowMs } = choice;
  if (dueMs !== undefined && !((await isTaken(dueMs, choice)) ?? nowMs - dueMs > LATE_MS)) return dueMs;
  let timeMs = Math.floor(nowMs / 1_000) * 1_000;
  while ((await isTaken(timeMs, choice)) === true) timeMs += 1_000;
  return timeMs;
}

/** Asks for the file itself, since a listing may lag. Returns undefined if the destination does not say. */
async function isTaken(
  timeMs: number,
  { usedMs, names, inventory }: SlotChoice,
): Promise<boolean | undefined> {
  if (usedMs.has(timeMs)) return true;
  if (inventory === undefined) return undefined;
  const { storage, place: directory } = inventory;
  const path = childPath(directory, names.nameAt(timeMs));
  const twin = path.endsWith(AGE_SUFFIX) ? path.slice(0, -AGE_SUFFIX.length) : path + AGE_SUFFIX;
  try {
    return ((await storage.stat(path)) ?? (await storage.stat(twin))) !== undefined;
  } catch (error) {
    if (isDenial(error)) return undefined;
    throw error;
  }
}
